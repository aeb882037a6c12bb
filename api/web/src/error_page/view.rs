//! What a page says when something did not work.

use maud::{Markup, html};
use tessera_api_http::language::Language;

use crate::components::{Note, Tone, button};

/// Something that did not work.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ErrorPage<'a> {
    /// What it was.
    pub(crate) kind: ErrorKind,
    /// What the server says about it; may be empty.
    pub(crate) detail: &'a str,
    /// The number that LinOTP's manuals have for it; 0 if it has none.
    pub(crate) number: i32,
    /// Finds the request in the logs.
    pub(crate) request: &'a str,
    /// The page to go back to.
    pub(crate) back: &'a str,
}

/// What kind of failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorKind {
    /// The server understood and says no.
    Refused,
    /// A right is missing.
    Forbidden,
    /// No policy lets a user do this.
    NotOffered,
    /// There is nothing under the address.
    Missing,
    /// The cluster did not answer in time. What was asked for may have been done.
    Unknown,
    /// A defect.
    Defect,
}

impl ErrorPage<'_> {
    /// The content of a page that has nothing else to say.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let (title, text) = self.words(language);
        let note = Note {
            tone: if self.kind == ErrorKind::Unknown { Tone::Warn } else { Tone::Stop },
            title,
            text,
            buttons: Some(button("main", self.back, None, self.button(language))),
        };
        html! {
            div.work.person {
                h1.hidden { (title) }
                (note.answer())
                @if !self.detail.is_empty() {
                    p { (self.detail) @if self.number != 0 { " " span.code.soft { "ERR" (self.number) } } }
                }
                p.soft.small { (language.say("Request ", "Anfrage ")) span.code { (self.request) } }
            }
        }
    }

    fn button(&self, language: Language) -> &'static str {
        if self.kind == ErrorKind::Unknown {
            language.say("Look", "Nachsehen")
        } else {
            language.say("Back", "Zurück")
        }
    }

    /// The title, and what it means.
    pub(crate) const fn words(&self, language: Language) -> (&'static str, &'static str) {
        match self.kind {
            ErrorKind::Refused => (language.say("That did not work", "Das ging nicht"), ""),
            ErrorKind::Forbidden => (
                language.say("You may not do this", "Das dürfen Sie nicht"),
                language.say(
                    "A policy of scope admin or system has to give you the right.",
                    "Eine Richtlinie im Bereich admin oder system muss Ihnen das Recht geben.",
                ),
            ),
            ErrorKind::NotOffered => (language.say("You cannot do this yourself", "Das können Sie nicht selbst tun"), language.say("Your helpdesk can help.", "Ihr Helpdesk hilft weiter.")),
ErrorKind::Missing => (language.say("There is nothing here", "Hier ist nichts"), ""),
            ErrorKind::Unknown => (
                language.say("The cluster did not answer in time", "Der Cluster hat nicht rechtzeitig geantwortet"),
                language.say(
                    "What you asked for may have been done. Look before you try again.",
                    "Vielleicht ist es trotzdem geschehen. Sehen Sie nach, bevor Sie es noch einmal versuchen.",
                ),
            ),
            ErrorKind::Defect => (
                language.say("Something is broken", "Etwas ist kaputt"),
                language.say("The log of the node says more.", "Das Log des Knotens weiß mehr."),
            ),
        }
    }
}
