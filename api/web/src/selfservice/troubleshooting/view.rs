//! Renders the pages for a lost phone, a new phone and resync.

use maud::html;
use tessera_core::record::TokenType;

use crate::components::field;
use crate::components::form::url_encode;
use crate::components::token::State;
use crate::selfservice::form_error::{FormError, error_note};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};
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

pub(super) fn checkbox_name(method: &TokenCard) -> String {
    format!("old-{}", method.serial)
}

pub(super) fn new_phone_page(
    viewer: Viewer<'_>,
    methods: &[TokenCard],
    error: Option<&FormError>,
) -> PortalPage {
    let is_passkey = |method: &&TokenCard| method.token_type == TokenType::Fido2.name();
    let apps = methods.iter().filter(|method| !is_passkey(method)).count();
    let checkbox = |method: &TokenCard| {
        let is_checked = error.is_none() && apps == 1 && !is_passkey(&method);
        html! { label.tick { input.toggle type="checkbox" name=(checkbox_name(method)) value="true" checked[is_checked] aria-label=(method.name(viewer.language)); } }
    };
    let content = html! {
        (error_note(viewer, error))
        ul.card { @for method in methods { (method.list_item(viewer, &checkbox(method))) } }
        @if apps < methods.len() {
            p.soft.small { (viewer.say(
                "Select a passkey unless it is on another device. You can add a new one afterwards.",
                "Wählen Sie einen Passkey aus, sofern er nicht auf einem anderen Gerät liegt. Danach können Sie einen neuen anlegen.",
            )) }
        }
        div.buttons { button.button.main { (viewer.say("Set up the new phone", "Neues Handy einrichten")) } }
    };
    let lead = viewer.say(
        "What you select keeps working until the new phone is set up, and is then deleted.",
        "Was Sie auswählen, funktioniert, bis das neue Handy eingerichtet ist, und wird dann gelöscht.",
    );
    PortalPage::new(
        Layout::Task,
        viewer.say("What was on your old phone?", "Was war auf Ihrem alten Handy?"),
        lead,
        viewer.form("/selfservice/moved", "begin", "block question", &content),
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
    PortalPage::narrow(viewer.say("Resync your codes", "Codes synchronisieren"), lead, body)
}
