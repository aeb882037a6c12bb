//! A person's state on their page, and the dialog that blocks them.

use std::collections::BTreeSet;

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::person::{explanation, match_label};
use tessera_core::decide::person::PersonState;
use tessera_core::resolver::resolver_name::{ADMIN_REALM, name_of};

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
                (StatusStyle::Error, language.say("Departed", "Ausgeschieden"))
            }
            None => (StatusStyle::Warn, language.say("Unknown", "Unbekannt")),
        };
        html! {
            p #state {
                (style.badge(&label)) " · " (explanation(language, person))
                @if let Some(since) = &self.blocked_since { " " span.soft { (since.render_long(language)) } }
            }
            @for (account, matched) in &person.accounts {
                p.soft.small {
                    (say!(language, "Linked account {0} in resolver {1}", "Verknüpftes Konto {0} im Resolver {1}", account.user_id, name_of(&account.resolver)))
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
                (button("", &format!("{}?ask=block-user", self.url()), None, language.say("Block…", "Blockieren…")))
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
                (self.action_button("main", "unblock-user", language.say("Unblock", "Freigeben")))
            } @else if self.permissions.enable {
                @for login in logins {
                    (self.action_button("", &format!("unblock-user {login}"), &say!(language, "Same person as {0}: resume the tokens", "Dieselbe Person wie {0}: Token wieder zulassen", login)))
                }
            }
        }
    }

    /// `other_realms` share a resolver with this one.
    pub(super) fn block_dialog(&self, language: Language, other_realms: &[String]) -> Html {
        let content = html! {
            p { (say!(language, "{0} can no longer log in to realm {1}, with or without a token, or sign in as an administrator. The tokens stay as they are.",
                "{0} kann sich danach weder mit noch ohne Token im Realm {1} oder als Administrator anmelden. Die Token bleiben unverändert.", self.short_name, self.realm)) }
            p { (language.say("Sessions end, and open invitations are revoked for good. Existing VPN or SSH connections stay open.",
                "Sitzungen enden, und offene Einladungen werden endgültig widerrufen. Bestehende VPN- oder SSH-Verbindungen bleiben offen.")) }
            @if !other_realms.is_empty() {
                p { (say!(language, "These realms have the same users, and need their own block: {0}.", "Diese Realms haben dieselben Benutzer und sind einzeln zu blockieren: {0}.", other_realms.join(", "))) }
            }
            (dialog_buttons(language, "stop", "block-user", language.say("Block", "Blockieren"), &self.url()))
        };
        html! {
            div.work.undo {
                h1 { (say!(language, "Block {0}?", "{0} blockieren?", self.name)) }
                (self.form().wrap("card stack", &content))
            }
        }
    }
}
