//! A phone that is lost, one that is new, and codes that are refused.

use maud::html;

use crate::components::field;
use crate::components::form::encoded;
use crate::components::token::State;
use crate::selfservice::layout::{FormError, Layout, PortalPage, Viewer, error_note};
use crate::selfservice::token::view::TokenCard;

/// Where a token is begun that replaces this one.
pub(crate) fn successor(way: &TokenCard) -> String {
    format!("/selfservice/new/{}?replaces={}", way.token_type, encoded(&way.serial))
}

/// Which of these is to be blocked?
pub(crate) fn lost(reader: Viewer<'_>, ways: &[TokenCard]) -> PortalPage {
    let (verb, is_alone) = (reader.say("Block it", "Sperren"), ways.len() == 1);
    let block = |way: &TokenCard| {
        let button = html! { button.button.main[is_alone] aria-label={ (verb) ": " (way.name(reader.language)) } { (verb) } };
        reader.form(&way.address(), "block", "", &button)
    };
    let body = html! {
        @if !ways.is_empty() { ul.card.block { @for way in ways { (way.line(reader, &block(way))) } } }
        p.soft.small.after {
            (reader.say("To set up a replacement you need another way to log in, or ", "Für den Ersatz brauchen Sie einen anderen Anmeldeweg oder "))
            a href="/selfservice/help" { (reader.say("your helpdesk", "Ihren Helpdesk")) } "."
        }
    };
    let lead = reader.say(
        "Nobody can log in with it from then on, and you are signed out of these pages everywhere else.",
        "Danach kann sich niemand mehr damit anmelden, und Sie werden auf allen anderen Geräten von diesen Seiten abgemeldet.",
    );
    PortalPage::new(
        Layout::Task,
        reader.say("Block what you have lost", "Sperren Sie, was verloren ist"),
        lead,
        body,
    )
}

/// Which of several phones does the new one replace?
pub(crate) fn moved(reader: Viewer<'_>, phones: &[TokenCard]) -> PortalPage {
    let verb = reader.say("Replace it", "Ersetzen");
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
        reader.say("It works until the new one does.", "Es funktioniert, bis das neue eingerichtet ist.");
    PortalPage::new(
        Layout::Task,
        reader.say("Which one is the old phone?", "Welches ist das alte Handy?"),
        lead,
        body,
    )
}

/// What is known to be wrong with the ways that show codes, and the fields for two of them.
pub(crate) fn refused(
    reader: Viewer<'_>,
    ways: &[TokenCard],
    digits: u32,
    problem: Option<&FormError>,
) -> PortalPage {
    let content = html! {
        (error_note(reader, problem))
        (field("otp", reader.say("The code it shows now", "Der aktuelle Code"), "", None,
            &html! { input.input.digits #otp name="otp" inputmode="numeric" autocomplete="off" required autofocus; }))
        (field("second", reader.say("The next code", "Der nächste Code"),
            reader.say("Wait until it changes, or press the button again.", "Warten Sie, bis er wechselt, oder drücken Sie den Knopf noch einmal."), None,
            &html! { input.input.digits #second name="second" inputmode="numeric" autocomplete="one-time-code" data-digits=(digits) aria-describedby="second-help" required; }))
        button.button.main.wide { (reader.say("Put it right", "Nachstellen")) }
    };
    let stopped: Vec<&TokenCard> = ways.iter().filter(|way| way.state != State::Ready).collect();
    let body = html! {
        @if !stopped.is_empty() { ul.card.block { @for way in stopped { (way.line(reader, &html! {})) } } }
        (reader.form("/selfservice/refused", "mend", "card door", &content))
        p.else { a href="/selfservice/help" { (reader.say("That does not help", "Das hilft nicht")) } }
    };
    let lead = reader.say(
        "Mostly a clock or a counter has drifted. Two codes in a row tell us by how much.",
        "Meist geht eine Uhr oder ein Zähler falsch. Zwei Codes hintereinander zeigen uns, um wie viel.",
    );
    PortalPage::new(Layout::Narrow, reader.say("Put your codes right", "Codes nachstellen"), lead, body)
}
