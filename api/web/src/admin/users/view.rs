//! Renders the user page.

use tessera_core::decide::diagnosis::{Diagnosis, DiagnosisReason};
use tessera_core::decide::protection::status::ProtectionStatus;
use tessera_core::decide::system::policy::EffectiveRule;
use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::import::DEFAULT_DESCRIPTION;

use super::access::Access;
use crate::admin::audit::view::user_events_url;
use crate::admin::context::AdminContext;
use crate::admin::policies::action_labels::action_sentence;
use crate::admin::tokens::permissions::TokenPermissions;
use crate::admin::tokens::row::user_url;
use crate::components::audit_event::{self, RecentEvents};
use crate::components::token::{TokenTypeLabel, state_badge, token_url, undo_notice};
use crate::layout::Section;
use crate::prelude::*;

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

pub(super) struct UserPage<'a> {
    pub(super) ctx: &'a AdminContext,
    pub(super) diagnosis: &'a Diagnosis,
    pub(super) name: &'a str,
    pub(super) short_name: &'a str,
    pub(super) realm: &'a str,
    /// Description, phone numbers and email address from the resolver.
    pub(super) contact_details: &'a [String],
    pub(super) last_login: LastLogin,
    pub(super) tokens: &'a [TokenRow],
    pub(super) are_tokens_unknown: bool,
    /// The effective policies; `None` if the caller may not view policies.
    pub(super) rules: Option<&'a [EffectiveRule]>,
    pub(super) access: Access,
    pub(super) events: &'a RecentEvents,
    pub(super) permissions: TokenPermissions<'a>,
}

impl UserPage<'_> {
    pub(super) fn url(&self) -> String {
        user_url(self.realm, &self.diagnosis.login)
    }

    pub(super) fn may_set_pin(&self) -> bool {
        self.permissions.may_set_pin() && self.diagnosis.uses_token_pin
    }

    pub(super) fn action_button(&self, class: &str, action: &str, text: &str) -> Html {
        self.ctx.form("").button(class, "action", action, text)
    }

    pub(super) fn token_action_button(&self, class: &str, item: &TokenRow, action: &str, text: &str) -> Html {
        let content = html! {
            (hidden_input("back", &self.url()))
            button.button.(class) name="action" value=(action) { (text) }
        };
        self.ctx.form(&token_url(item.serial.as_str())).wrap("", &content)
    }

    /// Links to a token dialog that returns to this page.
    pub(super) fn dialog_link(&self, class: &str, item: &TokenRow, dialog_name: &str, text: &str) -> Html {
        let url =
            format!("{}?ask={dialog_name}&back={}", token_url(item.serial.as_str()), url_encode(&self.url()));
        button(class, &url, None, text)
    }

    pub(super) fn new_token_button(&self, class: &str) -> Html {
        let url = format!(
            "/manage/tokens/new?user={}",
            url_encode(&format!("{}@{}", self.diagnosis.login, self.realm))
        );
        button(class, &url, Some(Icon::PLUS), self.ctx.say(msg::common_new_token))
    }

    pub(crate) fn render(&self) -> Html {
        let events = user_events_url(&self.diagnosis.login, self.realm);
        html! {
            div.work.person {
                (breadcrumbs(&[("/manage/users", Section::Users.name(self.ctx.language))], self.realm))
                (self.header())
                p.soft { (self.diagnosis.login) "@" (self.realm) @for detail in self.contact_details { " · " (detail) } }
                (self.banner())
                (self.state())
                (self.permissions.remark())
                div.halves {
                    (self.tokens())
                    (self.access.render_applications(self.ctx.language))
                }
                (self.access.render_groups(self.ctx.language))
                section {
                    div.head {
                        h2 { (self.ctx.say(msg::common_recent_logins)) }
                        @if self.events.may_view_log { a.small href=(events) { (self.ctx.say(msg::common_all_events)) } }
                    }
                    (self.events.render(self.ctx.language, audit_event::table))
                }
                (networks(self.ctx, &self.diagnosis.protection))
                (self.render_rules())
            }
        }
    }

    /// Asks before disabling all of the user's tokens.
    pub(crate) fn disable_dialog(&self) -> Html {
        let content = html! {
            p {
                (say!(self.ctx.language, user_short_name_can_no_longer, short_name = self.short_name))
                (undo_notice(self.ctx.language, self.ctx.undo_days))
            }
            p { (self.ctx.say(msg::user_open_invitations_revoked_for)) }
            p { (self.ctx.say(msg::user_keep_user_out_even)) }
            ul { @for item in self.tokens { li { (TokenTypeLabel::of(item).name(self.ctx.language)) " " span.soft { (item.serial) } } } }
            (dialog_buttons(self.ctx.language, "stop", "block", self.ctx.say(msg::common_disable), &self.url()))
        };
        html! {
            div.work.undo {
                h1 { (say!(self.ctx.language, user_disable_all_tokens_name, name = self.name)) }
                (self.ctx.form("").wrap("card stack", &content))
            }
        }
    }

    fn header(&self) -> Html {
        let show_enroll = self.diagnosis.reason != DiagnosisReason::NoToken;
        let is_known =
            !matches!(self.diagnosis.reason, DiagnosisReason::UnknownUser | DiagnosisReason::AmbiguousUser);
        html! {
            header.head {
                h1 { (self.name) }
                @if let [only] = self.tokens {
                    @if self.may_set_pin() { (self.dialog_link("", only, "pin", self.ctx.say(msg::common_set_pin))) }
                }
                @if self.permissions.has("admin/losttoken") && self.tokens.iter().any(|item| item.state != TokenState::Pending) {
                    (button("", &format!("{}?ask=lost", self.url()), None, self.ctx.say(msg::user_lost_phone)))
                }
                // Offer this action even if the user has no active tokens, since the user may still have sessions or
                // enrollment links.
                @if self.permissions.has("admin/disable") && is_known {
                    (self.action_button("", "sign-out", self.ctx.say(msg::user_end_sessions)))
                    (button("", &format!("{}?ask=block", self.url()), None, self.ctx.say(msg::user_disable_all_tokens)))
                    (self.block_button())
                }
                @if self.permissions.may_enroll() && show_enroll { (self.new_token_button(if self.diagnosis.reason == DiagnosisReason::Ready { "main" } else { "" })) }
            }
        }
    }

    fn tokens(&self) -> Html {
        html! {
            section {
                div.head { h2 { (self.ctx.say(msg::common_tokens)) } }
                @if self.are_tokens_unknown {
                    p.problem { (self.ctx.say(msg::user_unknown_while_resolver_unreachable)) }
                } @else if self.tokens.is_empty() {
                    p.soft { (self.ctx.say(msg::user_none)) }
                } @else {
                    ul.card.items { @for item in self.tokens { (self.token(item)) } }
                }
            }
        }
    }

    fn token(&self, item: &TokenRow) -> Html {
        let is_unnamed = item.description.is_empty() || item.description == DEFAULT_DESCRIPTION;
        let name =
            if is_unnamed { TokenTypeLabel::of(item).name(self.ctx.language) } else { &item.description };
        let url = format!("{}?back={}", token_url(item.serial.as_str()), url_encode(&self.url()));
        let found = self.diagnosis.tokens.iter().find(|found| found.serial == item.serial);
        // A policy or the token's scope rules out the user's logins with it.
        let is_forbidden = found.is_some_and(|found| {
            matches!(found.reason, DiagnosisReason::TokenForbidden | DiagnosisReason::OutOfScope)
        });
        html! {
            li {
                (TokenTypeLabel::of(item).icon)
                div {
                    h3 { a href=(url) { (name) } }
                    p.soft { (TokenTypeLabel::of(item).name(self.ctx.language)) ", " (item.serial) }
                    @if is_forbidden { p.problem { (self.ctx.say(msg::user_not_allowed_for_users)) } }
                }
                (state_badge(self.ctx.language, item.state))
                @if item.state == TokenState::Locked && self.permissions.has("admin/reset") {
                    (self.token_action_button("", item, "unlock", self.ctx.say(msg::common_unlock)))
                } @else if item.state == TokenState::Disabled && self.permissions.has("admin/enable") {
                    (self.token_action_button("", item, "enable", self.ctx.say(msg::common_enable)))
                }
                a.button.round href=(url) aria-label=(say!(self.ctx.language, user_details_for_serial, serial = item.serial)) { (Icon::MORE) }
            }
        }
    }

    fn render_rules(&self) -> Html {
        let Some(rules) = self.rules else { return html! {} };
        let section = html! {
            section {
                div.head {
                    h2 { (say!(self.ctx.language, user_effective_policies_for_short, short_name = self.short_name)) }
                    a.small href="/manage/policies" { (self.ctx.say(msg::common_policies)) }
                }
                @if rules.is_empty() {
                    p.soft { (self.ctx.say(msg::user_no_policies_apply_outside)) }
                } @else {
                    ul.card.lines {
                        @for rule in rules {
                            li { (action_sentence(self.ctx.language, rule.scope.name(), &rule.action, &rule.value)) " " a.code.soft href={ "/manage/policies/" (url_encode(rule.policy.as_str())) } { (rule.policy) } }
                        }
                    }
                }
            }
        };
        // On a site without LinOTP's rules, policies rarely matter.
        if !self.ctx.uses_token_pins {
            html! { details { summary.soft { (self.ctx.say(msg::common_advanced)) } (section) } }
        } else {
            section
        }
    }
}

/// Renders the familiar networks, and the failures from elsewhere.
fn networks(ctx: &AdminContext, status: &ProtectionStatus) -> Html {
    let networks: Vec<String> = status.familiar_networks.iter().map(ToString::to_string).collect();
    html! {
        @if !networks.is_empty() {
            section {
                div.head { h2 { (ctx.say(msg::user_familiar_networks)) } }
                p { (networks.join(", ")) }
                @for token in &status.tokens {
                    p.soft {
                        (say!(ctx.language, user_failed_attempts_on_serial, serial = token.serial, attempts = token.attempts))
                        @if let Some(end) = token.locked_until {
                            (ctx.say(msg::user_locked_there_until)) (ctx.local_time(end).render_inline(ctx.language)) "."
                        } @else if token.is_locked {
                            (ctx.say(msg::user_locked_there_until_unlock))
                        }
                    }
                }
            }
        }
    }
}
