//! Renders the pages for a lost phone, a new phone and resync.

use maud::html;

use crate::components::field;
use crate::components::form::url_encode;
use crate::components::token::State;
use crate::selfservice::layout::{FormError, Layout, PortalPage, Viewer, error_note};
use crate::selfservice::token::view::TokenCard;

pub(crate) fn replacement_url(method: &TokenCard) -> String {
    format!("/selfservice/new/{}?replaces={}", method.token_type, url_encode(&method.serial))
}

pub(crate) fn lost_phone_page(viewer: Viewer<'_>, methods: &[TokenCard]) -> PortalPage {
    let (verb, is_single) = (viewer.say("Disable", "Deaktivieren"), methods.len() == 1);
    let block = |method: &TokenCard| {
        let button = html! { button.button.main[is_single] aria-label={ (verb) ": " (method.name(viewer.language)) } { (verb) } };
        viewer.form(&method.url(), "block", "", &button)
    };
    let body = html! {
        @if !methods.is_empty() { ul.card.block { @for method in methods { (method.list_item(viewer, &block(method))) } } }
        p.soft.small.after {
            (viewer.say("To set up a replacement, use another sign-in method or contact ", "Um einen Ersatz einzurichten, nutzen Sie eine andere Anmeldemethode oder kontaktieren Sie "))
            a href="/selfservice/help" { (viewer.say("your help desk", "Ihren Helpdesk")) } "."
        }
    };
    let lead = viewer.say(
        "No one will be able to sign in with it, and you will be signed out of this portal on all other devices.",
        "Danach kann sich niemand mehr damit anmelden, und Sie werden auf allen anderen Geräten vom Portal abgemeldet.",
    );
    PortalPage::new(
        Layout::Task,
        viewer.say("Disable a lost device", "Verlorenes Gerät deaktivieren"),
        lead,
        body,
    )
}

pub(crate) fn new_phone_page(viewer: Viewer<'_>, phones: &[TokenCard]) -> PortalPage {
    let verb = viewer.say("Replace", "Ersetzen");
    let replace = |method: &TokenCard| {
        viewer.form(
            &replacement_url(method),
            "begin",
            "",
            &html! { button.button aria-label={ (verb) ": " (method.name(viewer.language)) } { (verb) } },
        )
    };
    let body = html! { @if !phones.is_empty() { ul.card.block { @for method in phones { (method.list_item(viewer, &replace(method))) } } } };
    let lead = viewer.say(
        "Your old phone keeps working until the new one is set up.",
        "Ihr altes Handy funktioniert, bis das neue eingerichtet ist.",
    );
    PortalPage::new(
        Layout::Task,
        viewer.say("Select your old phone", "Welches ist das alte Handy?"),
        lead,
        body,
    )
}

/// Renders the resync form, and lists the unusable tokens that a resync would not fix.
pub(crate) fn resync(
    viewer: Viewer<'_>,
    methods: &[TokenCard],
    digits: u32,
    problem: Option<&FormError>,
) -> PortalPage {
    let content = html! {
        (error_note(viewer, problem))
        (field("otp", viewer.say("Current code", "Aktueller Code"), "", None,
            &html! { input.input.digits #otp name="otp" inputmode="numeric" autocomplete="off" required autofocus; }))
        (field("second", viewer.say("Next code", "Nächster Code"),
            viewer.say("Wait for the code to change, or press the button on your token again.", "Warten Sie auf den nächsten Code oder drücken Sie erneut die Taste am Token."), None,
            &html! { input.input.digits #second name="second" inputmode="numeric" autocomplete="one-time-code" data-digits=(digits) aria-describedby="second-help" required; }))
        button.button.main.wide { (viewer.say("Resync", "Synchronisieren")) }
    };
    let unusable: Vec<&TokenCard> = methods.iter().filter(|method| method.state != State::Ready).collect();
    let body = html! {
        @if !unusable.is_empty() { ul.card.block { @for method in unusable { (method.list_item(viewer, &html! {})) } } }
        (viewer.form("/selfservice/refused", "resync", "card form-card", &content))
        p.else { a href="/selfservice/help" { (viewer.say("I still need help", "Ich brauche weitere Hilfe")) } }
    };
    let lead = viewer.say(
        "Your app or token may be out of sync. Enter two consecutive codes to fix this.",
        "Ihre App oder Ihr Token ist möglicherweise nicht synchron. Geben Sie zwei aufeinanderfolgende \
         Codes ein.",
    );
    PortalPage::new(Layout::Narrow, viewer.say("Resync your codes", "Codes synchronisieren"), lead, body)
}
