//! The page about one user store.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use super::view::{ResolverType, answers, crumbs, links, people, realm_address, resolver_address};
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::form::{self, choice};
use crate::components::{Form, Icon, button, field};
use crate::layout::Section;

/// What the page asks before it does something.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Dialog {
    /// Nothing.
    #[default]
    Nothing,
    /// Where tokens are moved to.
    Move,
    /// Whether to delete it.
    Remove,
}

impl Dialog {
    /// The question with this name in an address.
    pub(crate) fn of(name: &str) -> Self {
        match name {
            "move" => Self::Move,
            "remove" => Self::Remove,
            _ => Self::Nothing,
        }
    }
}

/// A user store that exists.
#[derive(Clone, Debug)]
pub(crate) struct ResolverPage<'a> {
    /// Its name.
    pub(crate) name: &'a str,
    /// What it is.
    pub(crate) kind: ResolverType,
    /// The realms that use it.
    pub(crate) realms: &'a [String],
    /// How many people it has, if that is known without asking it.
    pub(crate) count: Option<u64>,
    /// What is said about it first: why it does not answer, or why something was refused.
    pub(crate) problem: Option<Markup>,
    /// Whether it answers.
    pub(crate) answers: bool,
    /// Whether the administrator may change it.
    pub(crate) may_change: bool,
    /// Other stores, if the administrator may move tokens there.
    pub(crate) targets: &'a [String],
    /// What is asked.
    pub(crate) ask: Dialog,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl ResolverPage<'_> {
    /// The page around the form, if there is one.
    pub(crate) fn show(&self, language: Language, form: Option<&Markup>) -> Markup {
        html! {
            div.work.person {
                div.head {
                    div.named { (crumbs(language)) h1 { (self.name) } }
                    @if self.may_change && self.ask == Dialog::Nothing && self.kind != ResolverType::Administrators { (self.buttons(language)) }
                }
                p.soft {
                    (self.kind.name(language)) " · "
                    @if let Some(count) = self.count { (people(language, count)) " · " }
                    @if self.realms.is_empty() { (language.say("in no realm", "in keinem Realm")) }
                    @else { (language.say("in ", "in ")) (links(self.realms, realm_address)) }
                    " · " (answers(language, self.answers))
                }
                @if let Some(problem) = &self.problem { (problem) }
                @match self.ask {
                    Dialog::Nothing => { @if let Some(form) = form { (form) } }
                    Dialog::Move => { (self.movement(language)) }
                    Dialog::Remove => { (self.removal(language)) }
                }
            }
        }
    }

    fn buttons(&self, language: Language) -> Markup {
        let own = resolver_address(self.name);
        let copy = format!("/manage/stores/new?from={}", form::encoded(self.name));
        html! {
            @if self.kind != ResolverType::People { (button("", &copy, None, language.say("Duplicate", "Duplizieren"))) }
            @if !self.targets.is_empty() {
                (button("", &format!("{own}?ask=move"), Some(Icon::Swap), language.say("Move tokens…", "Token umziehen…")))
            }
            (button("stop", &format!("{own}?ask=remove"), None, language.say("Delete…", "Löschen…")))
        }
    }

    fn question(&self, title: &str, text: &str, content: &Markup) -> Markup {
        let whole = html! { h2 { (title) } p.soft { (text) } (content) };
        Form { action: &resolver_address(self.name), csrf: self.csrf }.around("card question boxed", &whole)
    }

    fn cancel(&self, language: Language) -> Markup {
        button("", &resolver_address(self.name), None, language.say("Cancel", "Abbrechen"))
    }

    fn movement(&self, language: Language) -> Markup {
        let options: Vec<(&str, &str)> =
            self.targets.iter().map(|name| (name.as_str(), name.as_str())).collect();
        let label = language.say("To the same people in", "Zu denselben Personen in");
        self.question(
            language.say("Move tokens to another store", "Token in eine andere Quelle umziehen"),
            language.say(
                "People are the same if their logins are. Whoever is not there keeps the tokens here.",
                "Dieselbe Person ist, wer dasselbe Login hat. Wer dort fehlt, behält die Token hier.",
            ),
            &html! {
                (field("to", label, "", None, &choice("to", &options, "")))
                div.buttons {
                    button.button.main name="action" value="move" { (language.say("Move tokens", "Token umziehen")) }
                    (self.cancel(language))
                }
            },
        )
    }

    fn removal(&self, language: Language) -> Markup {
        let name = self.name;
        if !self.realms.is_empty() {
            return html! {
                div.card.question.boxed {
                    h2 { (say!(language, "{name} is still in use", "{name} wird noch verwendet")) }
                    p { (language.say("Take it out of these realms first: ", "Nehmen Sie sie zuerst aus diesen Realms: ")) (links(self.realms, realm_address)) }
                    div.buttons { (self.cancel(language)) }
                }
            };
        }
        let text = if self.kind == ResolverType::People {
            language.say(
                "Its people are only here and go with it. This cannot be undone.",
                "Ihre Personen sind nur hier und gehen mit. Das lässt sich nicht rückgängig machen.",
            )
        } else {
            language.say(
                "The people stay where they are. Only the way to them is forgotten, and its password.",
                "Die Personen bleiben, wo sie sind. Nur der Weg zu ihnen wird vergessen, und sein Passwort.",
            )
        };
        self.question(
            &say!(language, "Delete {name}?", "{name} löschen?"),
            text,
            &html! {
                div.buttons {
                    button.button.stop name="action" value="remove" { (language.say("Delete", "Löschen")) }
                    (self.cancel(language))
                }
            },
        )
    }
}

/// The page around the form of a new store.
pub(crate) fn new(language: Language, kind: ResolverType, form: &Markup) -> Markup {
    html! {
        div.work.person {
            div {
                (breadcrumbs(&[("/manage/stores", Section::Stores.name(language)), ("/manage/stores/new", language.say("New store", "Neue Quelle"))], ""))
                h1 { (kind.name(language)) }
            }
            (form)
        }
    }
}

/// A store that is saved, while the realm did not take it.
pub(crate) fn half_done(language: Language, name: &str, problem: &Markup) -> Markup {
    html! {
        div.work.person {
            h1 { (say!(language, "{name} is saved, but in no realm", "{name} ist gespeichert, aber in keinem Realm")) }
            (problem)
            div.buttons { (button("main", "/manage/stores", None, language.say("To the user stores", "Zu den Benutzerquellen"))) }
        }
    }
}
