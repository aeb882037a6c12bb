//! Renders the portal's home page: account status, sign-in methods and troubleshooting links.

use maud::{Markup, html};
use tessera_api_http::say;

use crate::components::token::State;
use crate::components::{Icon, Note, Tone};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};
use crate::selfservice::token::view::TokenCard;
use crate::selfservice::{enroll, recovery};

/// Warn when no more than this many recovery codes remain.
const FEW_CODES: usize = 2;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Home<'a> {
    pub(crate) name: &'a str,
    pub(crate) ways: &'a [TokenCard],
    pub(crate) offers: &'a [&'a str],
    pub(crate) may_block: bool,
    /// The phones that a new one can replace.
    pub(crate) phones: &'a [TokenCard],
    pub(crate) may_mend: bool,
    pub(crate) may_set_pin: bool,
    pub(crate) has_history: bool,
}

impl Home<'_> {
    pub(crate) fn show(&self, reader: Viewer<'_>) -> PortalPage {
        let (title, lead) = self.standing(reader);
        let troubles = self.troubles(reader);
        let body = html! {
            (self.few_codes(reader))
            @if self.ways.is_empty() { (enroll::view::offers(reader, self.offers)) } @else {
                section.block {
                    div.head {
                        h2 { (reader.say("Your sign-in methods", "Ihre Methoden")) }
                        @if !self.offers.is_empty() { a.button.main href="/selfservice/new" { (Icon::Plus) (reader.say("Add another", "Hinzufügen")) } }
                    }
                    ul.card { @for way in self.ways { (way.line(reader, &buttons(reader, way))) } }
                }
            }
            @if !troubles.0.is_empty() { section.block { h2 { (reader.say("Need help?", "Brauchen Sie Hilfe?")) } ul.offers { (troubles) } } }
        };
        PortalPage::new(Layout::Home, &title, lead, body)
    }

    fn standing(&self, reader: Viewer<'_>) -> (String, &'static str) {
        let (language, name) = (reader.language, self.name);
        let helpdesk = reader.say(
            "Your helpdesk can set up a sign-in method for you.",
            "Ihr Helpdesk kann eine Anmeldemethode für Sie einrichten.",
        );
        let unless_closed = |text| if self.offers.is_empty() { helpdesk } else { text };
        match self.ways.iter().filter(|way| way.state == State::Ready).count() {
            0 if self.ways.is_empty() => (
                say!(language, "Protect your account, {name}", "Schützen Sie Ihr Konto"),
                unless_closed(reader.say("Choose how to verify your identity. It only takes a minute.", "Wählen Sie, wie Sie Anmeldungen bestätigen. Das dauert eine Minute.")),
            ),
            0 => (
                say!(language, "You cannot sign in at the moment, {name}", "Sie können sich im Moment nicht anmelden"),
                reader.say("None of your sign-in methods is available. If the options below don’t help, contact your helpdesk.", "Keine Ihrer Anmeldemethoden ist verfügbar. Wenn hier nichts hilft, wenden Sie sich an Ihren Helpdesk."),
            ),
            1 => (
                say!(language, "You have one sign-in method, {name}", "Sie haben eine Methode zur Anmeldung"),
                match self.offers {
                    [] => reader.say("If you lose it, contact your helpdesk.", "Wenn Sie sie verlieren, wenden Sie sich an Ihren Helpdesk."),
                    _ => reader.say("Add a second one, so that a lost phone does not lock you out.", "Fügen Sie eine zweite hinzu, damit ein verlorenes Handy Sie nicht aussperrt."),
                },
            ),
            _ => (
                say!(language, "You are well protected, {name}", "Sie sind gut geschützt"),
                reader.say(
                    "You have more than one sign-in method. If you lose one, you can use another.",
                    "Sie haben mehrere Anmeldemethoden. Wenn Sie eine verlieren, können Sie eine andere verwenden.",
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
            ["Disable it and set up a replacement", "Deaktivieren und ersetzen"],
        );
        let moved = words(
            ["I have a new phone", "Ich habe ein neues Handy"],
            ["Move your codes in a minute", "In einer Minute umziehen"],
        );
        let refused = words(
            ["My codes don’t work", "Meine Codes werden abgelehnt"],
            ["Resync your app or token", "App oder Token synchronisieren"],
        );
        let pin = words(
            ["Change my PIN", "Meine PIN ändern"],
            ["The PIN you enter before the code", "Was Sie vor dem Code eingeben"],
        );
        let history = words(
            ["Recent activity", "Letzte Aktivitäten"],
            ["Review your sign-ins and changes", "Ihre letzten Anmeldungen"],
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
        reader.say("Test", "Testen")
    };
    html! {
        @if way.may_try { (reader.form(&way.trial_address(), "ask", "", &html! { button.button.bare aria-label={ (verb) ": " (name) } { (verb) } })) }
        a.button.round href=(way.address()) aria-label=(say!(reader.language, "Manage {name}", "{name} verwalten")) { (Icon::More) }
    }
}
