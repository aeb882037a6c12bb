//! Home: how well somebody is protected, their ways to log in, and what may be wrong.

use maud::{Markup, html};
use tessera_api_http::say;

use crate::components::token::State;
use crate::components::{Icon, Note, Tone};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};
use crate::selfservice::token::view::TokenCard;
use crate::selfservice::{enroll, recovery};

/// From this many recovery codes on, new ones are due.
const FEW_CODES: usize = 2;

/// What the page shows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Home<'a> {
    /// What the user is called.
    pub(crate) name: &'a str,
    /// Their ways to log in.
    pub(crate) ways: &'a [TokenCard],
    /// The types that can be added.
    pub(crate) offers: &'a [&'a str],
    /// Whether a lost device can be blocked.
    pub(crate) may_block: bool,
    /// The phones that a new one can replace.
    pub(crate) phones: &'a [TokenCard],
    /// Whether codes can be put right.
    pub(crate) may_mend: bool,
    /// Whether the PIN can be changed.
    pub(crate) may_set_pin: bool,
    /// Whether the last logins can be seen.
    pub(crate) has_history: bool,
}

impl Home<'_> {
    /// The page.
    pub(crate) fn show(&self, reader: Viewer<'_>) -> PortalPage {
        let (title, lead) = self.standing(reader);
        let troubles = self.troubles(reader);
        let body = html! {
            (self.few_codes(reader))
            @if self.ways.is_empty() { (enroll::view::offers(reader, self.offers)) } @else {
                section.block {
                    div.head {
                        h2 { (reader.say("Your ways to log in", "Ihre Anmeldewege")) }
                        @if !self.offers.is_empty() { a.button.main href="/selfservice/new" { (Icon::Plus) (reader.say("Add another", "Hinzufügen")) } }
                    }
                    ul.card { @for way in self.ways { (way.line(reader, &buttons(reader, way))) } }
                }
            }
            @if !troubles.0.is_empty() { section.block { h2 { (reader.say("Something wrong?", "Stimmt etwas nicht?")) } ul.offers { (troubles) } } }
        };
        PortalPage::new(Layout::Home, &title, lead, body)
    }

    fn standing(&self, reader: Viewer<'_>) -> (String, &'static str) {
        let (language, name) = (reader.language, self.name);
        let helpdesk = reader.say(
            "Your helpdesk can set up a way to log in for you.",
            "Ihr Helpdesk kann Ihnen einen Anmeldeweg einrichten.",
        );
        let unless_closed = |text| if self.offers.is_empty() { helpdesk } else { text };
        match self.ways.iter().filter(|way| way.state == State::Ready).count() {
            0 if self.ways.is_empty() => (
                say!(language, "Protect your account, {name}", "Schützen Sie Ihr Konto"),
                unless_closed(reader.say("Choose how you confirm that it is you. It takes a minute.", "Wählen Sie, wie Sie Anmeldungen bestätigen. Das dauert eine Minute.")),
            ),
            0 => (
                say!(language, "You cannot log in at the moment, {name}", "Sie können sich im Moment nicht anmelden"),
                reader.say("None of your ways works. If nothing here helps, ask your helpdesk.", "Keiner Ihrer Anmeldewege funktioniert. Wenn hier nichts hilft, fragen Sie Ihren Helpdesk."),
            ),
            1 => (
                say!(language, "You have one way to log in, {name}", "Sie haben einen Anmeldeweg"),
                match self.offers {
                    [] => reader.say("If you lose it, ask your helpdesk.", "Wenn Sie ihn verlieren, fragen Sie Ihren Helpdesk."),
                    _ => reader.say("Add a second one, so that a lost phone does not lock you out.", "Fügen Sie einen zweiten hinzu, damit ein verlorenes Handy Sie nicht aussperrt."),
                },
            ),
            _ => (
                say!(language, "You are well protected, {name}", "Sie sind gut geschützt"),
                reader.say(
                    "You have more than one way to confirm that it is you. If you lose one, another still lets you in.",
                    "Sie haben mehr als einen Anmeldeweg. Wenn Sie einen verlieren, kommen Sie mit einem anderen hinein.",
                ),
            ),
        }
    }

    fn few_codes(&self, reader: Viewer<'_>) -> Markup {
        let are_few =
            self.ways.iter().filter_map(|way| way.codes_left).max().is_some_and(|left| left <= FEW_CODES);
        let renew = html! { a.button href="/selfservice/new/tan" { (reader.say("Get new ones…", "Neue erzeugen…")) } };
        let title = reader.say("Your recovery codes are running out", "Ihre Notfallcodes gehen zur Neige");
        let note = Note {
            tone: Tone::Warn,
            title,
            text: "",
            buttons: self.offers.contains(&"tan").then_some(renew),
        };
        html! { @if are_few { div.block { (note.small()) } } }
    }

    fn troubles(&self, reader: Viewer<'_>) -> Markup {
        let words = |name: [&'static str; 2], hint: [&'static str; 2]| {
            (reader.say(name[0], name[1]), reader.say(hint[0], hint[1]))
        };
        let lost = words(
            ["I lost my phone", "Mein Handy ist weg"],
            ["Block it, get a replacement", "Sperren und ersetzen"],
        );
        let moved = words(
            ["I have a new phone", "Ich habe ein neues Handy"],
            ["Move your codes in a minute", "In einer Minute umziehen"],
        );
        let refused = words(
            ["My codes are refused", "Meine Codes werden abgelehnt"],
            ["We find out why and put it right", "Wir finden den Grund"],
        );
        let pin = words(
            ["I want another PIN", "Ich möchte eine andere PIN"],
            ["What you type before the code", "Was Sie vor dem Code eingeben"],
        );
        let history = words(
            ["Was that me?", "War ich das?"],
            ["Your last logins and changes", "Ihre letzten Anmeldungen"],
        );
        html! {
            @if self.may_block { (reader.offer("/selfservice/lost", None, Icon::Phone, lost)) }
            @match self.phones {
                [] => {}
                [only] => (reader.offer(&recovery::view::successor(only), Some("begin"), Icon::Swap, moved)),
                _ => (reader.offer("/selfservice/moved", None, Icon::Swap, moved)),
            }
            @if self.may_mend { (reader.offer("/selfservice/refused", None, Icon::Warning, refused)) }
            @if self.may_set_pin { (reader.offer("/selfservice/pin", None, Icon::Lock, pin)) }
            @if self.has_history { (reader.offer("/selfservice/history", None, Icon::Lines, history)) }
        }
    }
}

fn buttons(reader: Viewer<'_>, way: &TokenCard) -> Markup {
    let name = way.name(reader.language);
    let verb = if way.state == State::Unconnected {
        reader.say("Finish", "Abschließen")
    } else {
        reader.say("Try it", "Testen")
    };
    html! {
        @if way.may_try { (reader.form(&way.trial_address(), "ask", "", &html! { button.button.bare aria-label={ (verb) ": " (name) } { (verb) } })) }
        a.button.round href=(way.address()) aria-label=(say!(reader.language, "More for: {name}", "Mehr zu: {name}")) { (Icon::More) }
    }
}
