//! A person's state on their page, and the dialog that blocks them.

use std::collections::BTreeSet;

use tessera_api_ops::person::{explanation, match_label};
use tessera_core::decide::person::PersonState;
use tessera_core::resolver::resolver_name::{ADMIN_REALM, name_of};

use super::view::UserPage;
use crate::admin::user_list::status_label;
use crate::prelude::*;

impl UserPage<'_> {
    pub(super) fn state(&self) -> Html {
        let Some(person) = &self.diagnosis.person else { return html! {} };
        let (style, label) = match self.diagnosis.status {
            Some(status) => status_label(self.ctx.language, status),
            None if person.state() == PersonState::Departed => {
                (StatusStyle::Error, self.ctx.say(msg::user_departed))
            }
            None => (StatusStyle::Warn, self.ctx.say(msg::user_unknown)),
        };
        html! {
            p #state {
                (style.badge(&label)) " · " (explanation(self.ctx.language, person))
                @if let Some(block) = &person.block { " " span.soft { (self.ctx.time(block.at)) } }
            }
            @for (account, matched) in &person.accounts {
                p.soft.small {
                    (say!(self.ctx.language, user_linked_account_user_id, user_id = account.user_id, resolver = name_of(&account.resolver)))
                    " (" (match_label(self.ctx.language, *matched)) ")"
                }
            }
        }
    }

    pub(super) fn is_blocked(&self) -> bool {
        self.diagnosis.person.as_ref().is_some_and(|person| person.state() == PersonState::Blocked)
    }

    pub(super) fn block_button(&self) -> Html {
        html! {
            @if !self.is_blocked() && self.realm != ADMIN_REALM {
                (button("", &format!("{}?ask=block-user", self.url()), None, self.ctx.say(msg::user_block)))
            }
        }
    }

    /// Offers to lift a block, or to resume the tokens of a user who has returned or was renamed.
    pub(super) fn unblock_button(&self) -> Html {
        let suspended = self.diagnosis.person.iter().flat_map(|person| &person.suspended);
        let logins: BTreeSet<_> =
            suspended.filter(|(_, found)| found.may_resume).map(|(_, found)| &found.login).collect();
        html! {
            @if self.permissions.has("admin/enable") && self.is_blocked() {
                (self.action_button("main", "unblock-user", self.ctx.say(msg::common_unblock)))
            } @else if self.permissions.has("admin/enable") {
                @for login in logins {
                    (self.action_button("", &format!("unblock-user {login}"), &say!(self.ctx.language, user_same_person_as_login, login)))
                }
            }
        }
    }

    /// `other_realms` share a resolver with this one.
    pub(super) fn block_dialog(&self, other_realms: &[String]) -> Html {
        let content = html! {
            p { (say!(self.ctx.language, user_short_name_can_no, short_name = self.short_name, realm = self.realm)) }
            p { (self.ctx.say(msg::user_sessions_end_and_open)) }
            @if !other_realms.is_empty() {
                p { (say!(self.ctx.language, user_these_realms_same_users, other_realms = other_realms.join(", "))) }
            }
            (dialog_buttons(self.ctx.language, "stop", "block-user", self.ctx.say(msg::user_block_label), &self.url()))
        };
        html! {
            div.work.undo {
                h1 { (say!(self.ctx.language, user_block_name, name = self.name)) }
                (self.ctx.form("").wrap("card stack", &content))
            }
        }
    }
}
