//! Policies: the list in words, and beside it one of them as sentences whose blanks can be filled in.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use super::action_labels::{self, action_sentence};
use super::{conditions, editor};
use crate::admin::tokens::view::search;
use crate::components::form::encoded;
use crate::components::{Form, Icon, Note, Tone, button, hidden};

/// The address of the list.
pub(crate) const ADDRESS: &str = "/manage/policies";
/// The address of a new one.
pub(crate) const NEW: &str = "/manage/policies/new";
pub(super) const IMPORT: &str = "/manage/policies/import";
/// All policies as a file that can be imported.
const EXPORT: &str = "/system/getPolicy/policy.cfg?export=true&display_inactive=1";

/// Policies that the list shows; a search finds the others.
const SHOWN_MAX: usize = 250;

/// A policy, as far as it can be told in words.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Policy {
    /// Its name.
    pub(crate) name: String,
    /// Whether it is in force.
    pub(crate) active: bool,
    /// The part of the system it is about.
    pub(crate) scope: String,
    /// What it lays down: actions with their values.
    pub(crate) actions: Vec<(String, String)>,
    /// Users, as they are stored.
    pub(crate) user: String,
    /// Realms, as they are stored.
    pub(crate) realm: String,
    /// Addresses, as they are stored.
    pub(crate) client: String,
    /// Times, as they are stored.
    pub(crate) time: String,
}

/// What policies are about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Topic {
    Login,
    Tokens,
    Administrators,
    Selfservice,
    Others,
    Off,
}

impl Topic {
    const ALL: [Self; 6] =
        [Self::Login, Self::Tokens, Self::Administrators, Self::Selfservice, Self::Others, Self::Off];

    fn of(policy: &Policy) -> Self {
        match policy.scope.as_str() {
            _ if !policy.active => Self::Off,
            "authentication" | "authorization" => Self::Login,
            "enrollment" | "gettoken" | "notification" => Self::Tokens,
            "selfservice" => Self::Selfservice,
            scope if conditions::is_about_administrators(scope) => Self::Administrators,
            _ => Self::Others,
        }
    }

    const fn name(self, language: Language) -> &'static str {
        match self {
            Self::Login => language.say("Logging in", "Anmelden"),
            Self::Tokens => language.say("Tokens", "Token"),
            Self::Administrators => language.say("Administrators", "Administratoren"),
            Self::Selfservice => language.say("Self-service", "Self-Service"),
            Self::Others => language.say("Others", "Andere"),
            Self::Off => language.say("Switched off", "Ausgeschaltet"),
        }
    }
}

/// The address of a policy.
pub(crate) fn address(name: &str) -> String {
    match name {
        // Two policies may have the names of other pages, which are never written like this.
        "new" => format!("{ADDRESS}/%6Eew"),
        "import" => format!("{ADDRESS}/%69mport"),
        _ => format!("{ADDRESS}/{}", encoded(name)),
    }
}

impl Policy {
    /// What it lays down, in a few words.
    pub(crate) fn title(&self, language: Language) -> String {
        let Some(((action, value), others)) = self.actions.split_first() else { return self.name.clone() };
        let rights: Vec<String> = self
            .actions
            .iter()
            .filter_map(|(name, _)| action_labels::right(language, &self.scope, name))
            .collect();
        if rights.len() == self.actions.len() {
            let shown = rights.iter().take(2).cloned().collect::<Vec<_>>().join(", ");
            let more = rights.len().saturating_sub(2);
            return match more {
                0 => action_labels::capitalised(&shown),
                1 => action_labels::capitalised(&rights.join(", ")),
                _ => say!(
                    language,
                    "{0} and {more} more",
                    "{0} und {more} weitere",
                    action_labels::capitalised(&shown)
                ),
            };
        }
        let first = action_sentence(language, &self.scope, action, value);
        match others.len() {
            0 => first,
            more => say!(language, "{first}, and {more} more", "{first}, und {more} weitere"),
        }
    }

    /// Whom it is for, from where and when, in a few words.
    pub(crate) fn whom(&self, language: Language) -> String {
        conditions::whom(language, self)
    }

    /// Whether all words of a search are in what is shown or stored.
    pub(crate) fn has(&self, language: Language, query: &str) -> bool {
        let actions = self.actions.iter().flat_map(|(name, value)| {
            [name.clone(), value.clone(), action_sentence(language, &self.scope, name, value)]
        });
        let texts = [&self.name, &self.scope, &self.user, &self.realm, &self.client].map(Clone::clone);
        let text =
            actions.chain(texts).chain([self.whom(language)]).collect::<Vec<_>>().join(" ").to_lowercase();
        query.to_lowercase().split_whitespace().all(|word| text.contains(word))
    }
}

/// The list beside every page about policies.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Policies<'a> {
    /// The policies that fit the search.
    pub(crate) list: &'a [Policy],
    /// What is looked for.
    pub(crate) query: &'a str,
    /// Where the search leads: the page that is open.
    pub(crate) here: &'a str,
    /// The name of the policy that is open.
    pub(crate) open: &'a str,
    /// Whether the administrator may change policies.
    pub(crate) may_write: bool,
}

impl Policies<'_> {
    /// The list with what is open beside it; without anything it comes first.
    pub(crate) fn around(&self, language: Language, content: &Markup) -> Markup {
        html! {
            div.rules { (self.index(language, true)) div.rule-page { (content) } }
        }
    }

    /// The list, with what can be begun beside it on wide screens.
    pub(crate) fn alone(&self, language: Language, content: &Markup) -> Markup {
        html! {
            div.rules.alone { (self.index(language, false)) div.rule-page { (content) } }
        }
    }

    fn index(&self, language: Language, has_title: bool) -> Markup {
        let title = language.say("Policies", "Richtlinien");
        html! {
            nav.index aria-label=(title) {
                div.head {
                    @if has_title { h2 { a href=(ADDRESS) { (title) } } } @else { h1 { (title) } }
                    @if self.may_write {
                        a.button.round href=(NEW) aria-label=(language.say("New policy", "Neue Richtlinie")) { (Icon::Plus) }
                    }
                }
                (search(language, self.here, (self.query, !has_title), language.say("What, who or where", "Was, wer oder wo")))
                div.groups #found { (self.groups(language)) }
                footer.soft.small {
                    @if self.may_write { a href=(IMPORT) { (language.say("Import…", "Importieren…")) } }
                    @if !self.list.is_empty() { a href=(EXPORT) download { (language.say("Export all", "Alle exportieren")) } }
                }
            }
        }
    }

    fn groups(&self, language: Language) -> Markup {
        let shown = self.list.get(..SHOWN_MAX).unwrap_or(self.list);
        let about = |topic| shown.iter().filter(move |policy| Topic::of(policy) == topic).collect::<Vec<_>>();
        let groups = Topic::ALL.map(|topic| (topic, about(topic)));
        let hidden = self.list.len() - shown.len();
        html! {
            @for (topic, group) in groups.iter().filter(|(_, group)| !group.is_empty()) {
                h3 { (topic.name(language)) }
                ul { @for policy in group { li { (self.row(language, policy)) } } }
            }
            @if hidden > 0 { p.soft { (say!(language, "{hidden} more: look for them above.",
                "{hidden} weitere: Suchen Sie oben danach.")) } }
            @if shown.is_empty() {
                p.soft {
                    @if self.query.is_empty() { (language.say("Nothing is laid down yet.", "Noch ist nichts festgelegt.")) }
                    @else { (language.say("No policy fits.", "Keine Richtlinie passt.")) }
                }
            }
        }
    }

    fn row(&self, language: Language, policy: &Policy) -> Markup {
        html! {
            a href=(address(&policy.name)) aria-current=[(policy.name == self.open).then_some("true")] {
                b { (policy.title(language)) }
                span.soft { (policy.whom(language)) " · " span.code { (policy.name) } }
            }
        }
    }
}

/// A policy for those who may not change it.
pub(crate) fn shown(language: Language, policy: &Policy) -> Markup {
    let fact = |name: &str, value: &str| html! { dt { (name) } dd.code { (value) } };
    html! {
        article.rule {
            header.head {
                h1 { (policy.title(language)) " " span.code.soft { (policy.name) } }
                (editor::state(language, policy.active))
            }
            p { (action_labels::capitalised(&policy.whom(language))) ":" }
            ul.told { @for (action, value) in &policy.actions { li { (action_sentence(language, &policy.scope, action, value)) "." } } }
            dl.facts {
                (fact("scope", &policy.scope))
                (fact("user", &policy.user))
                (fact("realm", &policy.realm))
                (fact("client", &policy.client))
                (fact("time", &policy.time))
            }
        }
    }
}

/// Asks whether to delete a policy. `seen` is the policy as it is shown here.
pub(crate) fn ask_remove(language: Language, policy: &Policy, seen: &str, csrf: &str) -> Markup {
    let address = address(&policy.name);
    let whom = policy.whom(language);
    let buttons = html! {
        (Form { action: &address, csrf }.around("", &html! {
            (hidden("seen", seen))
            button.button.stop name="action" value="remove" { (language.say("Delete", "Löschen")) }
        }))
        (button("", &address, None, language.say("Cancel", "Abbrechen")))
    };
    let note = Note {
        tone: Tone::Stop,
        title: &say!(language, "Delete {0}?", "{0} löschen?", policy.name),
        text: &say!(
            language,
            "“{0}” no longer holds then ({whom}). This cannot be undone; switching it off can.",
            "„{0}“ gilt dann nicht mehr ({whom}). Das lässt sich nicht rückgängig machen; Ausschalten schon.",
            policy.title(language)
        ),
        buttons: Some(buttons),
    };
    html! { div.rule { (note.answer()) } }
}

/// The button that switches a policy on or off again. `seen` is the policy as it is now: if somebody else changes it before the
/// button is pressed, nothing is done.
pub(crate) fn undo(language: Language, name: &str, seen: &str, action: &str, csrf: &str) -> Markup {
    let address = address(name);
    let button = html! {
        (hidden("seen", seen))
        button.button.bare name="action" value=(action) { (language.say("Undo", "Rückgängig")) }
    };
    Form { action: &address, csrf }.around("", &button)
}
