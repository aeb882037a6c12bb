//! A person's state on their page, and the dialog that blocks them.

use std::collections::BTreeSet;

use maud::{Html, html};
use tessera_api_ops::person::{explanation, match_label};
use tessera_core::decide::person::PersonState;
use tessera_core::resolver::resolver_name::{ADMIN_REALM, name_of};
use tessera_texts::{Language, msg, say};

use super::view::UserPage;
use crate::admin::user_list::view::status_label;
use crate::components::button;
use crate::components::form::dialog_buttons;
use crate::components::status::StatusStyle;

impl UserPage<'_> {
    pub(super) fn state(&self, language: Language) -> Html {
        let Some(person) = self.person else { return html! {} };
        let (style, label) = match self.status {
            Some(status) => status_label(language, status),
            None if person.state() == PersonState::Departed => {
                (StatusStyle::Error, language.say(msg::user_departed))
            }
            None => (StatusStyle::Warn, language.say(msg::user_unknown)),
        };
        html! {
            p #state {
                (style.badge(&label)) " · " (explanation(language, person))
                @if let Some(since) = &self.blocked_since { " " span.soft { (since.render_long(language)) } }
            }
            @for (account, matched) in &person.accounts {
                p.soft.small {
                    (say!(language, user_linked_account_user_id, user_id = account.user_id, resolver = name_of(&account.resolver)))
                    " (" (match_label(language, *matched)) ")"
                }
            }
        }
    }

    pub(super) fn is_blocked(&self) -> bool {
        self.person.is_some_and(|person| person.state() == PersonState::Blocked)
    }

    pub(super) fn block_button(&self, language: Language) -> Html {
        html! {
            @if !self.is_blocked() && self.realm != ADMIN_REALM {
                (button("", &format!("{}?ask=block-user", self.url()), None, language.say(msg::user_block)))
            }
        }
    }

    /// Offers to lift a block, or to resume the tokens of a user who has returned or was renamed.
    pub(super) fn unblock_button(&self, language: Language) -> Html {
        let suspended = self.person.into_iter().flat_map(|person| &person.suspended);
        let logins: BTreeSet<_> =
            suspended.filter(|(_, found)| found.may_resume).map(|(_, found)| &found.login).collect();
        html! {
            @if self.permissions.enable && self.is_blocked() {
                (self.action_button("main", "unblock-user", language.say(msg::common_unblock)))
            } @else if self.permissions.enable {
                @for login in logins {
                    (self.action_button("", &format!("unblock-user {login}"), &say!(language, user_same_person_as_login, login)))
                }
            }
        }
    }

    /// `other_realms` share a resolver with this one.
    pub(super) fn block_dialog(&self, language: Language, other_realms: &[String]) -> Html {
        let content = html! {
            p { (say!(language, user_short_name_can_no, short_name = self.short_name, realm = self.realm)) }
            p { (language.say(msg::user_sessions_end_and_open)) }
            @if !other_realms.is_empty() {
                p { (say!(language, user_these_realms_same_users, other_realms = other_realms.join(", "))) }
            }
            (dialog_buttons(language, "stop", "block-user", language.say(msg::user_block_label), &self.url()))
        };
        html! {
            div.work.undo {
                h1 { (say!(language, user_block_name, name = self.name)) }
                (self.form().wrap("card stack", &content))
            }
        }
    }
}
