//! Renders the user page.

use maud::{Html, html};
use tessera_core::decide::login::diagnosis::{DiagnosisReason, OpenInvitation};
use tessera_core::decide::person::PersonStatus;
use tessera_core::decide::protection::status::ProtectionStatus;
use tessera_core::decide::system::policy::EffectiveRule;
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::decide::user_status::UserStatus;
use tessera_core::import::DEFAULT_DESCRIPTION;
use tessera_texts::{Language, msg, say};

use super::access::Access;
use super::networks;
use crate::admin::audit::view::user_events_url;
use crate::admin::policies::action_labels::action_sentence;
use crate::admin::tokens::row::user_url;
use crate::admin::tokens::view::TokenPermissions;
use crate::components::audit_event::{self, RecentEvents};
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::form::{dialog_buttons, url_encode};
use crate::components::token::{TokenTypeLabel, state_badge, undo_notice};
use crate::components::{Form, Icon, Timestamp, button, hidden_input};
use crate::layout::Section;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum LastLogin {
    /// The audit log was not read, or the last login may be someone else's.
    #[default]
    Unknown,
    NotRecorded,
    Accepted,
    WrongCode,
    WrongPin,
    /// The code is checked first, so the password may not have been checked at all.
    WrongCodeOrPassword,
    /// Rejected for another reason, or still pending.
    Other,
}

#[derive(Clone, Debug)]
pub(crate) struct UserToken {
    pub(crate) serial: String,
    pub(crate) address: String,
    pub(crate) description: String,
    pub(crate) kind: TokenTypeLabel,
    pub(crate) state: TokenState,
    /// Whether a policy or the token's scope rules out the user's logins with it.
    pub(crate) is_forbidden: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct UserPage<'a> {
    pub(crate) name: &'a str,
    pub(crate) short_name: &'a str,
    pub(crate) login: &'a str,
    pub(crate) realm: &'a str,
    /// Description, phone numbers and email address from the resolver.
    pub(crate) contact_details: &'a [String],
    pub(crate) reason: DiagnosisReason,
    /// Why the directory rejects the user's password.
    pub(crate) password_problem: Option<DiagnosisReason>,
    /// Settings and policies that allow logging in without a token.
    pub(crate) bypass_rules: &'a [&'static str],
    pub(crate) has_former_factor: bool,
    /// An open invitation, and its expiry as the viewer reads it.
    pub(crate) invitation: Option<(OpenInvitation, String)>,
    pub(crate) linked_resolver: Option<String>,
    pub(crate) person: Option<&'a PersonStatus>,
    pub(crate) status: Option<UserStatus>,
    pub(crate) blocked_since: Option<Timestamp>,
    pub(crate) last_login: LastLogin,
    pub(crate) protection: &'a ProtectionStatus,
    /// When the lock on each of `protection.tokens` ends.
    pub(crate) lock_ends: Vec<Option<Timestamp>>,
    pub(crate) tokens: &'a [UserToken],
    pub(crate) are_tokens_unknown: bool,
    /// The effective policies; `None` if the caller may not view policies.
    pub(crate) rules: Option<&'a [EffectiveRule]>,
    /// True on a site without LinOTP's rules, whose policies rarely matter.
    pub(crate) folds_rules: bool,
    pub(super) access: Access,
    pub(crate) events: &'a RecentEvents,
    pub(crate) permissions: TokenPermissions,
    pub(crate) csrf: &'a str,
}

impl UserPage<'_> {
    pub(super) fn url(&self) -> String {
        user_url(self.realm, self.login)
    }

    pub(super) fn form(&self) -> Form<'_> {
        // A form with an empty action posts to the current page.
        Form { action: "", csrf: self.csrf }
    }

    pub(super) fn action_button(&self, class: &str, action: &str, text: &str) -> Html {
        self.form().button(class, "action", action, text)
    }

    pub(super) fn token_action_button(
        &self,
        class: &str,
        item: &UserToken,
        action: &str,
        text: &str,
    ) -> Html {
        let content = html! {
            (hidden_input("back", &self.url()))
            button.button.(class) name="action" value=(action) { (text) }
        };
        Form { action: &item.address, csrf: self.csrf }.wrap("", &content)
    }

    /// Links to a token dialog that returns to this page.
    pub(super) fn dialog_link(&self, class: &str, item: &UserToken, dialog_name: &str, text: &str) -> Html {
        button(
            class,
            &format!("{}?ask={dialog_name}&back={}", item.address, url_encode(&self.url())),
            None,
            text,
        )
    }

    pub(super) fn new_token_button(&self, class: &str, language: Language) -> Html {
        let user = url_encode(&format!("{}@{}", self.login, self.realm));
        button(
            class,
            &format!("/manage/tokens/new?user={user}"),
            Some(Icon::Plus),
            language.say(msg::common_new_token),
        )
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        let events = user_events_url(self.login, self.realm);
        html! {
            div.work.person {
                (breadcrumbs(&[("/manage/users", Section::Users.name(language))], self.realm))
                (self.header(language))
                p.soft { (self.login) "@" (self.realm) @for detail in self.contact_details { " · " (detail) } }
                (self.diagnosis(language))
                (self.state(language))
                (self.permissions.remark(language))
                div.halves {
                    (self.tokens(language))
                    (self.access.render_applications(language))
                }
                (self.access.render_groups(language))
                section {
                    div.head {
                        h2 { (language.say(msg::common_recent_logins)) }
                        @if self.events.may_view_log { a.small href=(events) { (language.say(msg::common_all_events)) } }
                    }
                    (self.events.render(language, audit_event::table))
                }
                (networks::render(language, self.protection, &self.lock_ends))
                (self.render_rules(language))
            }
        }
    }

    /// Asks before disabling all of the user's tokens.
    pub(crate) fn disable_dialog(&self, language: Language, undo_days: u32) -> Html {
        let content = html! {
            p {
                (say!(language, user_short_name_can_no_longer, short_name = self.short_name))
                (undo_notice(language, undo_days))
            }
            p { (language.say(msg::user_open_invitations_revoked_for)) }
            p { (language.say(msg::user_keep_user_out_even)) }
            ul { @for item in self.tokens { li { (item.kind.name(language)) " " span.soft { (item.serial) } } } }
            (dialog_buttons(language, "stop", "block", language.say(msg::common_disable), &self.url()))
        };
        html! {
            div.work.undo {
                h1 { (say!(language, user_disable_all_tokens_name, name = self.name)) }
                (self.form().wrap("card stack", &content))
            }
        }
    }

    fn header(&self, language: Language) -> Html {
        let TokenPermissions { enroll, disable, report_lost: lost, set_pin, .. } = self.permissions;
        let show_enroll = self.reason != DiagnosisReason::NoToken;
        let is_known = !matches!(self.reason, DiagnosisReason::UnknownUser | DiagnosisReason::AmbiguousUser);
        html! {
            header.head {
                h1 { (self.name) }
                @if let [only] = self.tokens {
                    @if set_pin { (self.dialog_link("", only, "pin", language.say(msg::common_set_pin))) }
                }
                @if lost && self.tokens.iter().any(|item| item.state != TokenState::Pending) {
                    (button("", &format!("{}?ask=lost", self.url()), None, language.say(msg::user_lost_phone)))
                }
                // Offer this action even if the user has no active tokens, since the user may still have sessions or
                // enrollment links.
                @if disable && is_known {
                    (self.action_button("", "sign-out", language.say(msg::user_end_sessions)))
                    (button("", &format!("{}?ask=block", self.url()), None, language.say(msg::user_disable_all_tokens)))
                    (self.block_button(language))
                }
                @if enroll && show_enroll { (self.new_token_button(if self.reason == DiagnosisReason::Ready { "main" } else { "" }, language)) }
            }
        }
    }

    fn tokens(&self, language: Language) -> Html {
        html! {
            section {
                div.head { h2 { (language.say(msg::common_tokens)) } }
                @if self.are_tokens_unknown {
                    p.problem { (language.say(msg::user_unknown_while_resolver_unreachable)) }
                } @else if self.tokens.is_empty() {
                    p.soft { (language.say(msg::user_none)) }
                } @else {
                    ul.card.items { @for item in self.tokens { (self.token(language, item)) } }
                }
            }
        }
    }

    fn token(&self, language: Language, item: &UserToken) -> Html {
        let is_unnamed = item.description.is_empty() || item.description == DEFAULT_DESCRIPTION;
        let name = if is_unnamed { item.kind.name(language) } else { &item.description };
        let back = url_encode(&self.url());
        html! {
            li {
                (item.kind.icon)
                div {
                    h3 { a href={ (item.address) "?back=" (back) } { (name) } }
                    p.soft { (item.kind.name(language)) ", " (item.serial) }
                    @if item.is_forbidden { p.problem { (language.say(msg::user_not_allowed_for_users)) } }
                }
                (state_badge(language, item.state))
                @if item.state == TokenState::Locked && self.permissions.may_reset {
                    (self.token_action_button("", item, "unlock", language.say(msg::common_unlock)))
                } @else if item.state == TokenState::Disabled && self.permissions.enable {
                    (self.token_action_button("", item, "enable", language.say(msg::common_enable)))
                }
                a.button.round href={ (item.address) "?back=" (back) } aria-label=(say!(language, user_details_for_serial, serial = item.serial)) { (Icon::More) }
            }
        }
    }

    fn render_rules(&self, language: Language) -> Html {
        let Some(rules) = self.rules else { return html! {} };
        let section = html! {
            section {
                div.head {
                    h2 { (say!(language, user_effective_policies_for_short, short_name = self.short_name)) }
                    a.small href="/manage/policies" { (language.say(msg::common_policies)) }
                }
                @if rules.is_empty() {
                    p.soft { (language.say(msg::user_no_policies_apply_outside)) }
                } @else {
                    ul.card.lines {
                        @for rule in rules {
                            li { (action_sentence(language, rule.scope.name(), &rule.action, &rule.value)) " " a.code.soft href={ "/manage/policies/" (url_encode(rule.policy.as_str())) } { (rule.policy) } }
                        }
                    }
                }
            }
        };
        if self.folds_rules {
            html! { details { summary.soft { (language.say(msg::common_advanced)) } (section) } }
        } else {
            section
        }
    }
}
