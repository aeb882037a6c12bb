//! Renders the pages for a lost phone, a new phone and resync.

use maud::html;

use crate::components::field;
use crate::components::form::encoded;
use crate::components::token::State;
use crate::selfservice::layout::{FormError, Layout, PortalPage, Viewer, error_note};
use crate::selfservice::token::view::TokenCard;

pub(crate) fn successor(way: &TokenCard) -> String {
    format!("/selfservice/new/{}?replaces={}", way.token_type, encoded(&way.serial))
}

pub(crate) fn lost(reader: Viewer<'_>, ways: &[TokenCard]) -> PortalPage {
    let (verb, is_alone) = (reader.say("Disable", "Deaktivieren"), ways.len() == 1);
    let block = |way: &TokenCard| {
        let button = html! { button.button.main[is_alone] aria-label={ (verb) ": " (way.name(reader.language)) } { (verb) } };
        reader.form(&way.address(), "block", "", &button)
    };
    let body = html! {
        @if !ways.is_empty() { ul.card.block { @for way in ways { (way.line(reader, &block(way))) } } }
        p.soft.small.after {
            (reader.say("To set up a replacement, use another sign-in method or contact ", "Für den Ersatz brauchen Sie eine andere Anmeldemethode oder "))
            a href="/selfservice/help" { (reader.say("your helpdesk", "Ihren Helpdesk")) } "."
        }
    };
    let lead = reader.say(
        "No one will be able to sign in with it, and you will be signed out of this portal on all other devices.",
        "Danach kann sich niemand mehr damit anmelden, und Sie werden auf allen anderen Geräten von diesen Seiten abgemeldet.",
    );
    PortalPage::new(
        Layout::Task,
        reader.say("Disable a lost device", "Verlorenes Gerät deaktivieren"),
        lead,
        body,
    )
}

pub(crate) fn moved(reader: Viewer<'_>, phones: &[TokenCard]) -> PortalPage {
    let verb = reader.say("Replace", "Ersetzen");
    let replace = |way: &TokenCard| {
        reader.form(
            &successor(way),
            "begin",
            "",
            &html! { button.button aria-label={ (verb) ": " (way.name(reader.language)) } { (verb) } },
        )
    };
    let body = html! { @if !phones.is_empty() { ul.card.block { @for way in phones { (way.line(reader, &replace(way))) } } } };
    let lead =
        reader.say("Your old phone keeps working until the new one is set up.", "Es funktioniert, bis das neue eingerichtet ist.");
    PortalPage::new(
        Layout::Task,
        reader.say("Select your old phone", "Welches ist das alte Handy?"),
        lead,
        body,
    )
}

/// Renders the resync form, and lists tokens that are unusable for another reason.
pub(crate) fn refused(
    reader: Viewer<'_>,
    ways: &[TokenCard],
    digits: u32,
    problem: Option<&FormError>,
) -> PortalPage {
    let content = html! {
        (error_note(reader, problem))
        (field("otp", reader.say("Current code", "Aktueller Code"), "", None,
            &html! { input.input.digits #otp name="otp" inputmode="numeric" autocomplete="off" required autofocus; }))
        (field("second", reader.say("Next code", "Nächster Code"),
            reader.say("Wait until it changes, or press the button again.", "Warten Sie, bis er wechselt, oder drücken Sie den Knopf noch einmal."), None,
            &html! { input.input.digits #second name="second" inputmode="numeric" autocomplete="one-time-code" data-digits=(digits) aria-describedby="second-help" required; }))
        button.button.main.wide { (reader.say("Resync", "Synchronisieren")) }
    };
    let stopped: Vec<&TokenCard> = ways.iter().filter(|way| way.state != State::Ready).collect();
    let body = html! {
        @if !stopped.is_empty() { ul.card.block { @for way in stopped { (way.line(reader, &html! {})) } } }
        (reader.form("/selfservice/refused", "mend", "card door", &content))
        p.else { a href="/selfservice/help" { (reader.say("I still need help", "Ich brauche weitere Hilfe")) } }
    };
    let lead = reader.say(
        "Your app or token may be out of sync. Enter two consecutive codes to fix this.",
        "Ihre App oder Ihr Token ist möglicherweise nicht synchron. Geben Sie zwei Codes nacheinander ein.",
    );
    PortalPage::new(Layout::Narrow, reader.say("Resync your codes", "Codes synchronisieren"), lead, body)
}
