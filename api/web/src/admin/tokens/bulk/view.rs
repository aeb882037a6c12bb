//! Renders the confirmation for changing several tokens.

use maud::{Html, html};
use tessera_core::decide::tokens::consequences::Consequences;
use tessera_core::named_enum;
use tessera_texts::{Label, msg, say};

use crate::admin::context::AdminContext;
use crate::components::token::{last_token_notice, undo_notice};
use crate::components::{dialog_buttons, field, hidden_input};

/// Deleting this many tokens or more requires typing the count, to prevent accidents.
pub(crate) const CONFIRM_COUNT_THRESHOLD: usize = 10;
const MAX_LISTED: usize = 15;

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) enum BulkAction {
        Enable = "enable",
        Disable = "disable",
        Unassign = "unassign",
        Remove = "remove",
    }
}

pub(crate) struct Confirmation<'a> {
    pub(crate) ctx: &'a AdminContext,
    pub(crate) action: BulkAction,
    pub(crate) consequences: &'a Consequences,
    pub(crate) serials: &'a [String],
    pub(crate) shown_owners: &'a Html,
    /// The query and filter, if all search results are selected.
    pub(crate) search: Option<[&'a str; 2]>,
    pub(crate) count_mismatch: bool,
    pub(crate) return_url: &'a str,
}

impl Confirmation<'_> {
    pub(crate) fn title_and_verb(&self) -> (String, Label) {
        let count = self.serials.len();
        match self.action {
            BulkAction::Enable => {
                (say!(self.ctx.language, token_enable_count_tokens, count), msg::common_enable)
            }
            BulkAction::Disable => {
                (say!(self.ctx.language, token_disable_count_tokens, count), msg::common_disable)
            }
            BulkAction::Unassign => {
                (say!(self.ctx.language, token_unassign_count_tokens, count), msg::token_unassign)
            }
            BulkAction::Remove => {
                (say!(self.ctx.language, token_delete_count_tokens, count), msg::common_delete)
            }
        }
    }

    fn effects(&self) -> Html {
        let Consequences { dependent_users, open_invitations, kept_disabled } = self.consequences;
        let names: Vec<&str> =
            dependent_users.values().filter_map(Option::as_deref).take(MAX_LISTED).collect();
        html! {
            @if self.action == BulkAction::Enable {
                p { (self.ctx.say(msg::token_these_tokens_will_work)) }
                @if !kept_disabled.is_empty() {
                    p { strong { (say!(self.ctx.language, token_lost_or_unfinished_tokens, count = kept_disabled.len())) } }
                }
            } @else {
                p {
                    (self.ctx.say(msg::token_their_owners_can_no))
                    @if self.action != BulkAction::Disable { (last_token_notice(self.ctx.language)) " " }
                    (undo_notice(self.ctx.language, self.ctx.undo_days))
                }
                @if !dependent_users.is_empty() {
                    p {
                        strong { (say!(self.ctx.language, token_users_left_without_enabled, count = dependent_users.len())) }
                        @if !names.is_empty() { " (" (names.join(", ")) @if names.len() < dependent_users.len() { ", …" } ")" }
                    }
                }
                @if *open_invitations > 0 {
                    p {
                        strong { (say!(self.ctx.language, token_open_invitations_will_revoked, open_invitations)) }
                        (self.ctx.say(msg::token_undo_does_not_restore))
                    }
                }
            }
        }
    }

    pub(crate) fn render(&self) -> Html {
        let (count, (title, verb)) = (self.serials.len(), self.title_and_verb());
        let problem = self.ctx.say(msg::token_number_does_not_match);
        let input =
            html! { input.input name="number" id="number" inputmode="numeric" autocomplete="off" autofocus; };
        let content = html! {
            (self.effects())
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
                (field("number", &say!(self.ctx.language, token_type_count_confirm, count), "",
                    self.count_mismatch.then_some(problem), &input))
            }
            (dialog_buttons(self.ctx.language, "stop", self.action.name(), self.ctx.say(verb), self.return_url))
        };
        html! {
            div.work.person {
                h1 { (title) }
                (self.ctx.form("/manage/tokens").wrap("card form-card enroll", &content))
            }
        }
    }
}
