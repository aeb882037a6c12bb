//! What a user store said when it was tried, and how it is saved.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use super::diagnosis::view::ResolverProblem;
use super::view::{ResolverType, people};
use crate::components::form::{choice, text};
use crate::components::{Note, Tone, field};

/// Somebody in a user store, as they would appear.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SampleUser {
    /// First and last name.
    pub(crate) name: String,
    /// Login.
    pub(crate) login: String,
    /// E-mail address.
    pub(crate) email: String,
    /// Mobile phone, or else the other one.
    pub(crate) phone: String,
}

/// What a user store said.
#[derive(Clone, Debug)]
pub(crate) enum TestResult {
    /// It answers.
    Works {
        /// The first people.
        first: Vec<SampleUser>,
        /// How many there are.
        count: u64,
        /// What is missing, in the server's words.
        note: String,
        /// Whether what goes there can be read on the way.
        is_open: bool,
    },
    /// It does not, or the definition cannot be right.
    Fails {
        /// Why.
        trouble: ResolverProblem,
        /// In the server's words.
        words: String,
    },
}

/// The name of a store, and where its people belong.
#[derive(Clone, Debug, Default)]
pub(crate) struct Placement {
    /// The name.
    pub(crate) name: String,
    /// Realms to choose from; `None` if the store has its place already.
    pub(crate) realms: Option<Vec<String>>,
    /// The realm that was chosen: [`NEW_REALM`], a name, or empty for none.
    pub(crate) realm: String,
    /// The name of a new realm.
    pub(crate) new_realm: String,
    /// Why name or realm were refused.
    pub(crate) problem: Option<String>,
}

/// Stands for a realm that is made together with the store. No realm can have this name.
pub(crate) const NEW_REALM: &str = ":new";

impl Placement {
    /// The fields for name and realm.
    pub(crate) fn fields(&self, language: Language) -> Markup {
        let made = language.say("A new realm", "Ein neuer Realm");
        let none = language.say("None yet", "Noch keiner");
        html! {
            @if let Some(problem) = &self.problem { p.problem role="alert" { (problem) } }
            @if let Some(realms) = &self.realms {
                @let known = realms.iter().map(|name| (name.as_str(), name.as_str()));
                @let all: Vec<(&str, &str)> = known.chain([(NEW_REALM, made), ("", none)]).collect();
                div.pair.placement {
                    (field("realm", language.say("Which realm are they in?", "In welchem Realm sind sie?"),
                        language.say("Realms are groups of people who log in alike.", "Realms sind Gruppen von Personen, die sich gleich anmelden."),
                        None, &choice("realm", &all, &self.realm)))
                    div.new-realm {
                        (field("new_realm", language.say("Name of the new realm", "Name des neuen Realms"),
                            language.say("Such as office", "Zum Beispiel office"), None, &text("new_realm", "text", &self.new_realm)))
                    }
                }
            }
            (field("name", language.say("What shall the store be called?", "Wie soll die Quelle heißen?"),
                language.say("At least four letters, digits, _ or -", "Mindestens vier Buchstaben, Ziffern, _ oder -"),
                None, &text("name", "text", &self.name)))
        }
    }
}

impl TestResult {
    /// Whether the store can be saved now. Only a directory may be away then.
    pub(crate) const fn may_be_saved(&self, kind: ResolverType) -> bool {
        match self {
            Self::Works { .. } => true,
            Self::Fails { trouble: ResolverProblem::PasswordAgain, .. } => false,
            Self::Fails { .. } => matches!(kind, ResolverType::ActiveDirectory | ResolverType::Directory),
        }
    }

    /// What it said.
    pub(crate) fn show(&self, language: Language) -> Markup {
        match self {
            Self::Fails { trouble, words } => failure(language, trouble, words),
            Self::Works { count: 0, .. } => Note {
                tone: Tone::Warn,
                title: language.say("It answers, but shows nobody", "Es antwortet, zeigt aber niemanden"),
                text: language.say(
                    "Either nobody is in this place, or the account may not see them, or the search is for something else.",
                    "Entweder ist an dieser Stelle niemand, oder das Konto darf sie nicht sehen, oder es wird nach etwas anderem gesucht.",
                ),
                buttons: None,
            }
            .small(),
            Self::Works { first, count, note, is_open } => {
                let found = people(language, *count);
                html! {
                    (Note {
                        tone: Tone::Good,
                        title: &say!(language, "It answers: {found}", "Es antwortet: {found}"),
                        text: language.say("Do these look right?", "Sehen diese richtig aus?"),
                        buttons: None,
                    }.small())
                    (table(language, first))
                    @if !note.is_empty() { (incomplete(language, note)) }
                    @if *is_open { (open(language)) }
                }
            }
        }
    }
}

/// What is wrong, what helps, and what the server said.
pub(crate) fn failure(language: Language, trouble: &ResolverProblem, words: &str) -> Markup {
    let (title, help) = trouble.words(language);
    html! {
        div.note.stop role="alert" {
            (Tone::Warn.icon())
            h3 { (title) }
            p { (help) }
            @if !words.is_empty() { p.soft.small.words lang="en" { (words) } }
        }
    }
}

fn incomplete(language: Language, note: &str) -> Markup {
    html! {
        div.note.warn {
            (Tone::Warn.icon())
            h3 { (language.say("Something is missing", "Etwas fehlt")) }
            p lang="en" { (note) }
        }
    }
}

fn open(language: Language) -> Markup {
    Note {
        tone: Tone::Warn,
        title: language.say("The connection is not encrypted", "Die Verbindung ist nicht verschlüsselt"),
        text: language.say(
            "Passwords of your people can be read on the way.",
            "Passwörter Ihrer Benutzer lassen sich unterwegs mitlesen.",
        ),
        buttons: None,
    }
    .small()
}

/// People as they would appear.
pub(crate) fn table(language: Language, first: &[SampleUser]) -> Markup {
    html! {
        table.table.nodes.sample {
            thead {
                tr {
                    th { (language.say("Name", "Name")) }
                    th { (language.say("Login", "Login")) }
                    th { (language.say("E-mail", "E-Mail")) }
                    th { (language.say("Phone", "Telefon")) }
                }
            }
            tbody {
                @for person in first {
                    tr {
                        td { b { (or_dash(&person.name)) } }
                        td { (person.login) }
                        td { (or_dash(&person.email)) }
                        td { (or_dash(&person.phone)) }
                    }
                }
            }
        }
    }
}

const fn or_dash(text: &str) -> &str {
    if text.is_empty() { "–" } else { text }
}
