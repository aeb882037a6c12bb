//! Renders the confirmation for changing several tokens.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::tokens::consequences::Consequences;

use crate::components::form::dialog_buttons;
use crate::components::token::{last_token_notice, undo_notice};
use crate::components::{Form, field, hidden_input};

/// Deleting this many tokens or more requires typing the count, to prevent accidents.
pub(crate) const CONFIRM_COUNT_THRESHOLD: usize = 10;
const MAX_LISTED: usize = 15;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BulkAction {
    Enable,
    Disable,
    Unassign,
    Remove,
}

impl BulkAction {
    pub(crate) fn parse(name: &str) -> Option<Self> {
        [Self::Enable, Self::Disable, Self::Unassign, Self::Remove]
            .into_iter()
            .find(|action| action.names().0 == name)
    }

    /// Returns the form value, and the English and German verbs.
    const fn names(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Enable => ("enable", "Enable", "Aktivieren"),
            Self::Disable => ("disable", "Disable", "Deaktivieren"),
            Self::Unassign => ("unassign", "Unassign", "Entziehen"),
            Self::Remove => ("remove", "Delete", "Löschen"),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Confirmation<'a> {
    pub(crate) action: BulkAction,
    pub(crate) consequences: &'a Consequences,
    pub(crate) serials: &'a [String],
    /// The query and filter, if all search results are selected.
    pub(crate) search: Option<[&'a str; 2]>,
    pub(crate) count_mismatch: bool,
    pub(crate) undo_days: u32,
    pub(crate) return_url: &'a str,
    pub(crate) csrf: &'a str,
}

impl Confirmation<'_> {
    pub(crate) fn title(&self, language: Language) -> String {
        let (_, english, german) = self.action.names();
        let number = language.number(u64::try_from(self.serials.len()).unwrap_or(u64::MAX));
        let noun = if self.serials.len() == 1 { "token" } else { "tokens" };
        let german = german.to_lowercase();
        say!(language, "{english} {number} {noun}?", "{number} Token {german}?")
    }

    fn effects(&self, language: Language) -> Html {
        let Consequences { dependent_users, open_invitations, kept_disabled } = self.consequences;
        let names: Vec<&str> =
            dependent_users.values().filter_map(Option::as_deref).take(MAX_LISTED).collect();
        html! {
            @if self.action == BulkAction::Enable {
                p { (language.say("These tokens will work again, even if they were disabled to block a user.",
                    "Diese Token funktionieren danach wieder, auch wenn mit ihnen ein Benutzer gesperrt wurde.")) }
                @if !kept_disabled.is_empty() {
                    p { strong { (say!(language, "Lost or unfinished tokens that stay disabled: {0}",
                        "Verlorene oder nicht eingerichtete Token, die deaktiviert bleiben: {0}", kept_disabled.len())) } }
                }
            } @else {
                p {
                    (language.say("Their owners can no longer use these tokens, and are signed out. ",
                        "Die Besitzer können diese Token nicht mehr verwenden und werden abgemeldet. "))
                    @if self.action != BulkAction::Disable { (last_token_notice(language)) " " }
                    (undo_notice(language, self.undo_days))
                }
                @if !dependent_users.is_empty() {
                    p {
                        strong { (say!(language, "Users left without an enabled token: {0}", "Benutzer, denen kein aktives Token bleibt: {0}", dependent_users.len())) }
                        @if !names.is_empty() { " (" (names.join(", ")) @if names.len() < dependent_users.len() { ", …" } ")" }
                    }
                }
                @if *open_invitations > 0 {
                    p {
                        strong { (say!(language, "Open invitations that will be revoked: {open_invitations}.", "Offene Einladungen, die widerrufen werden: {open_invitations}.")) }
                        (language.say(" Undo does not restore them.", " Sie lassen sich nicht wiederherstellen."))
                    }
                }
            }
        }
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        let (count, (action, english, german)) = (self.serials.len(), self.action.names());
        let problem = language.say("The number does not match.", "Die Anzahl stimmt nicht.");
        let input =
            html! { input.input name="number" id="number" inputmode="numeric" autocomplete="off" autofocus; };
        let content = html! {
            (self.effects(language))
            p.soft.code {
                (self.serials.iter().take(MAX_LISTED).map(String::as_str).collect::<Vec<_>>().join(", "))
                @if count > MAX_LISTED { " …" }
            }
            (hidden_input("back", self.return_url))
            @match self.search {
                Some([text, filter]) => { (hidden_input("all", "true")) (hidden_input("q", text)) (hidden_input("show", filter)) }
                None => { @for serial in self.serials { (hidden_input("serial[]", serial)) } }
            }
            @if self.action == BulkAction::Remove && count >= CONFIRM_COUNT_THRESHOLD {
                (field("number", &say!(language, "Type {count} to confirm", "Geben Sie zur Bestätigung {count} ein"), "",
                    self.count_mismatch.then_some(problem), &input))
            }
            (dialog_buttons(language, "stop", action, language.say(english, german), self.return_url))
        };
        html! {
            div.work.person {
                h1 { (self.title(language)) }
                (Form { action: "/manage/tokens", csrf: self.csrf }.wrap("card form-card enroll", &content))
            }
        }
    }
}
