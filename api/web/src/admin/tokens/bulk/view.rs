//! Renders the confirmation for changing several tokens.

use maud::{Html, html};
use tessera_core::decide::tokens::consequences::Consequences;
use tessera_texts::{Label, Language, msg, say};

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

    /// Returns the form value and the verb.
    const fn names(self) -> (&'static str, Label) {
        match self {
            Self::Enable => ("enable", msg::common_enable),
            Self::Disable => ("disable", msg::common_disable),
            Self::Unassign => ("unassign", msg::token_unassign),
            Self::Remove => ("remove", msg::common_delete),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Confirmation<'a> {
    pub(crate) action: BulkAction,
    pub(crate) consequences: &'a Consequences,
    pub(crate) serials: &'a [String],
    pub(crate) shown_owners: &'a Html,
    /// The query and filter, if all search results are selected.
    pub(crate) search: Option<[&'a str; 2]>,
    pub(crate) count_mismatch: bool,
    pub(crate) undo_days: u32,
    pub(crate) return_url: &'a str,
    pub(crate) csrf: &'a str,
}

impl Confirmation<'_> {
    pub(crate) fn title(&self, language: Language) -> String {
        let count = self.serials.len();
        match self.action {
            BulkAction::Enable => say!(language, token_enable_count_tokens, count),
            BulkAction::Disable => say!(language, token_disable_count_tokens, count),
            BulkAction::Unassign => say!(language, token_unassign_count_tokens, count),
            BulkAction::Remove => say!(language, token_delete_count_tokens, count),
        }
    }

    fn effects(&self, language: Language) -> Html {
        let Consequences { dependent_users, open_invitations, kept_disabled } = self.consequences;
        let names: Vec<&str> =
            dependent_users.values().filter_map(Option::as_deref).take(MAX_LISTED).collect();
        html! {
            @if self.action == BulkAction::Enable {
                p { (language.say(msg::token_these_tokens_will_work)) }
                @if !kept_disabled.is_empty() {
                    p { strong { (say!(language, token_lost_or_unfinished_tokens, count = kept_disabled.len())) } }
                }
            } @else {
                p {
                    (language.say(msg::token_their_owners_can_no))
                    @if self.action != BulkAction::Disable { (last_token_notice(language)) " " }
                    (undo_notice(language, self.undo_days))
                }
                @if !dependent_users.is_empty() {
                    p {
                        strong { (say!(language, token_users_left_without_enabled, count = dependent_users.len())) }
                        @if !names.is_empty() { " (" (names.join(", ")) @if names.len() < dependent_users.len() { ", …" } ")" }
                    }
                }
                @if *open_invitations > 0 {
                    p {
                        strong { (say!(language, token_open_invitations_will_revoked, open_invitations)) }
                        (language.say(msg::token_undo_does_not_restore))
                    }
                }
            }
        }
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        let (count, (action, text)) = (self.serials.len(), self.action.names());
        let problem = language.say(msg::token_number_does_not_match);
        let input =
            html! { input.input name="number" id="number" inputmode="numeric" autocomplete="off" autofocus; };
        let content = html! {
            (self.effects(language))
            p.soft.code {
                (self.serials.iter().take(MAX_LISTED).map(String::as_str).collect::<Vec<_>>().join(", "))
                @if count > MAX_LISTED { " …" }
            }
            (hidden_input("back", self.return_url)) (self.shown_owners)
            @match self.search {
                Some([text, filter]) => { (hidden_input("all", "true")) (hidden_input("q", text)) (hidden_input("show", filter)) }
                None => { @for serial in self.serials { (hidden_input("serial[]", serial)) } }
            }
            @if self.action == BulkAction::Remove && count >= CONFIRM_COUNT_THRESHOLD {
                (field("number", &say!(language, token_type_count_confirm, count), "",
                    self.count_mismatch.then_some(problem), &input))
            }
            (dialog_buttons(language, "stop", action, language.say(text), self.return_url))
        };
        html! {
            div.work.person {
                h1 { (self.title(language)) }
                (Form { action: "/manage/tokens", csrf: self.csrf }.wrap("card form-card enroll", &content))
            }
        }
    }
}
