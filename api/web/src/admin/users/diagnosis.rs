//! The banner on a user's page that says whether the user can log in and, if not, why and how to fix it.

use tessera_core::context::assumption::TokenlessRule;
use tessera_core::decide::diagnosis::DiagnosisReason;
use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::decide::user_status::UserStatus;
use tessera_core::resolver::resolver_name::ADMIN_REALM;

use super::view::{LastLogin, UserPage};
use crate::components::timestamp::format_absolute;
use crate::components::token::TokenTypeLabel;
use crate::prelude::*;

impl UserPage<'_> {
    pub(crate) fn banner(&self) -> Html {
        if self.diagnosis.reason != DiagnosisReason::Ready
            || self.diagnosis.password_problem.is_some()
            || !self.diagnosis.protection.tokens.iter().any(|token| token.is_locked)
        {
            return self.reason_banner();
        }
        let user_name = self.short_name;
        let unlock = || self.action_button("main", "unlock", self.ctx.say(msg::common_unlock));
        Note {
            tone: Tone::Warn,
            title: &say!(self.ctx.language, user_user_name_can_log, user_name),
            text: self.ctx.say(msg::user_elsewhere_token_locked_after),
            buttons: self.permissions.has("admin/reset").then(unlock),
        }
        .banner()
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "every other reason prevents logins")]
    fn headline(&self) -> (Tone, String) {
        let user_name = self.short_name;
        match self.diagnosis.reason {
            DiagnosisReason::Ready => {
                let tone = match (self.last_login, self.diagnosis.password_problem) {
                    (LastLogin::Accepted | LastLogin::NotRecorded, None) => Tone::Success,
                    (LastLogin::Unknown, None) => Tone::Info,
                    _ => Tone::Warn,
                };
                (tone, say!(self.ctx.language, user_user_name_can_log_in, user_name))
            }
            DiagnosisReason::NoToken | DiagnosisReason::Unconfirmed | DiagnosisReason::Unpaired
                if !self.diagnosis.rules.is_empty() || self.realm == ADMIN_REALM =>
            {
                (Tone::Warn, self.tokenless_title())
            }
            DiagnosisReason::Forwarded => {
                let title = say!(self.ctx.language, user_logins_for_user_name, user_name);
                (Tone::Info, title)
            }
            _ => (Tone::Error, say!(self.ctx.language, user_user_name_cannot_log, user_name)),
        }
    }

    fn tokenless_title(&self) -> String {
        let user_name = self.short_name;
        // The diagnosis simulates `/validate`, so it cannot tell whether an administrator may sign in without a token.
        if self.realm == ADMIN_REALM {
            say!(self.ctx.language, user_user_name_no_second, user_name)
        } else {
            say!(self.ctx.language, user_user_name_logs_in, user_name)
        }
    }

    fn reason_banner(&self) -> Html {
        let (tone, title) = self.headline();
        let headline = self.access.headline(self.ctx.language, self.short_name, tone != Tone::Error);
        let is_pending =
            matches!(self.diagnosis.reason, DiagnosisReason::Unconfirmed | DiagnosisReason::Unpaired);
        let invitation = self.diagnosis.invitation.as_ref().filter(|_| {
            is_pending
                || (self.diagnosis.reason <= DiagnosisReason::Disabled
                    && self.diagnosis.status == Some(UserStatus::Invited))
        });
        let text = match (&headline, invitation) {
            (_, Some(open)) => {
                let end = format_absolute(self.ctx.language, &self.ctx.zone, open.expires_at);
                say!(self.ctx.language, user_invitation_not_been_accepted, end)
            }
            (Some(_), _) if tone == Tone::Success => {
                self.ctx.say(msg::user_token_works_see_applications).to_owned()
            }
            _ => self.banner_text(),
        };
        let (tone, title) = match headline {
            Some((Tone::Info, title)) if tone == Tone::Warn => (tone, title),
            other => other.unwrap_or((tone, title)),
        };
        let repeatable = invitation.filter(|open| self.permissions.may_enroll() && !open.has_pin);
        let buttons = html! {
            @if let Some(open) = repeatable { (self.resend_button(open.token_type)) }
            @else { (self.suggested_fix()) }
        };
        Note { tone, title: &title, text: &text, buttons: Some(buttons) }.banner()
    }

    fn resend_button(&self, kind: TokenType) -> Html {
        let content = html! {
            (hidden_input("user", &self.diagnosis.login)) (hidden_input("realm", self.realm)) (hidden_input("type", kind.name()))
            button.button.main name="action" value="invite" { (self.ctx.say(msg::user_send_new_link)) }
        };
        self.ctx.form("/manage/tokens/new").wrap("", &content)
    }

    fn banner_text(&self) -> String {
        let explanation = self.explanation(self.diagnosis.reason);
        let Some(problem) =
            self.diagnosis.password_problem.filter(|problem| *problem != self.diagnosis.reason)
        else {
            return explanation;
        };
        let consequence = self.ctx.say(msg::user_password_logins_including_portal);
        let warning = format!("{} {consequence}", self.explanation(problem));
        if self.diagnosis.reason == DiagnosisReason::Ready {
            warning
        } else {
            format!("{explanation} {warning}")
        }
    }

    fn explanation(&self, reason: DiagnosisReason) -> String {
        let multiple_tokens = self.tokens.len() > 1;
        let text = match reason {
            DiagnosisReason::Ready => return self.last_login(),
            DiagnosisReason::Locked if multiple_tokens => msg::user_no_token_usable_one,
            DiagnosisReason::Locked => msg::user_only_token_locked_after,
            DiagnosisReason::NoRecipient => msg::user_phone_number_or_address,
            DiagnosisReason::UsedUp => msg::user_token_reached_usage_limit,
            DiagnosisReason::Expired => msg::user_token_expired,
            DiagnosisReason::NotYetValid => msg::user_token_not_valid_yet,
            DiagnosisReason::Disabled if self.has_nothing_to_enable() => msg::user_device_reported_lost_and,
            DiagnosisReason::Disabled if multiple_tokens => msg::user_no_token_enabled,
            DiagnosisReason::Disabled => msg::user_only_token_disabled,
            DiagnosisReason::Unconfirmed => msg::user_new_token_not_been,
            DiagnosisReason::Unpaired => msg::user_phone_or_security_key,
            DiagnosisReason::TokenForbidden => msg::user_token_type_blocked_by,
            DiagnosisReason::OutOfScope => msg::user_tokens_scope_does_not,
            DiagnosisReason::Corrupt => msg::user_tokens_limits_corrupt_or,
            DiagnosisReason::NoToken => return self.no_token_text(),
            DiagnosisReason::UserForbidden => msg::user_policies_do_not_allow,
            DiagnosisReason::Forwarded => msg::user_credentials_checked_by_server,
            DiagnosisReason::UnknownUser => msg::user_username_not_found_in,
            DiagnosisReason::AmbiguousUser => msg::user_several_users_in_realm,
            DiagnosisReason::ResolverUnavailable => msg::user_resolver_unreachable,
            DiagnosisReason::SourceBlocked => msg::user_address_blocked,
            DiagnosisReason::UserBlocked => msg::user_user_blocked_in_realm,
            DiagnosisReason::Suspended => msg::user_tokens_belong_user_who,
            DiagnosisReason::AccountDisabled => msg::user_directory_account_disabled,
            DiagnosisReason::GuestAccount => msg::user_resolver_leaves_guests_out,
            DiagnosisReason::AccountExpired => msg::user_directory_account_expired,
            DiagnosisReason::AccountLocked => msg::user_directory_account_locked,
            DiagnosisReason::PasswordExpired => msg::user_directory_password_expired,
            DiagnosisReason::UnverifiablePassword => msg::user_resolver_password_hash_cannot,
            DiagnosisReason::PasswordMustChange => msg::user_directory_password_must_changed,
        };
        self.ctx.say(text).to_owned()
    }

    /// Returns true if the only disabled tokens are lost ones.
    fn has_nothing_to_enable(&self) -> bool {
        let has = |state| self.tokens.iter().any(|item| item.state == state);
        has(TokenState::Lost) && !has(TokenState::Disabled)
    }

    fn no_token_text(&self) -> String {
        let (language, rules) = (self.ctx.language, &self.diagnosis.rules);
        match &self.diagnosis.linked_resolver {
            _ if *rules == [TokenlessRule::Forwarding.name()] => {
                self.ctx.say(msg::user_no_token_here_forwarded).to_owned()
            }
            _ if !rules.is_empty() => {
                say!(language, user_logging_in_without_token, bypass_rules = rules.join(", "))
            }
            Some(resolver) => say!(language, user_linked_account_in_resolver, resolver),
            None if self.diagnosis.has_former_factor => {
                self.ctx.say(msg::user_user_had_second_factor).to_owned()
            }
            None => self.ctx.say(msg::user_user_no_token_yet).to_owned(),
        }
    }

    fn last_login(&self) -> String {
        let text = match self.last_login {
            LastLogin::Unknown => msg::user_whether_recent_logins_failed,
            LastLogin::NotRecorded => msg::user_no_problems_found,
            LastLogin::Accepted => msg::user_last_login_succeeded_if,
            LastLogin::WrongCode => msg::user_however_last_code_wrong,
            LastLogin::WrongPin => msg::user_however_last_pin_or,
            LastLogin::WrongCodeOrPassword => msg::user_however_last_code_or,
            LastLogin::Other => msg::user_however_last_login_rejected,
        };
        self.ctx.say(text).to_owned()
    }

    /// Several tokens may be disabled for different reasons, so each of them has its own button in the list.
    fn enable_button(&self) -> Html {
        let label = self.ctx.say(msg::common_enable);
        match self.tokens_in(|item| item.state == TokenState::Disabled).as_slice() {
            [only] => self.token_action_button("main", only, "enable", label),
            // This user's token is on another server.
            [] if self.tokens.is_empty() => self.action_button("main", "enable", label),
            _ => html! {},
        }
    }

    fn tokens_in(&self, is_selected: impl Fn(&TokenRow) -> bool) -> Vec<&TokenRow> {
        self.tokens.iter().filter(|item| is_selected(item)).collect()
    }

    /// Links to a dialog once for each of these tokens, and names them if there are several.
    fn dialog_links(&self, class: &str, tokens: &[&TokenRow], dialog_name: &str, label: &str) -> Html {
        html! {
            @for item in tokens {
                @let name = if tokens.len() > 1 { format!(" ({})", item.serial) } else { String::new() };
                (self.dialog_link(class, item, dialog_name, &format!("{label}{name}")))
            }
        }
    }

    fn suggested_fix(&self) -> Html {
        let limited = self.tokens_in(|item| {
            matches!(
                item.state,
                TokenState::UsedUp | TokenState::Expired | TokenState::NotYetValid | TokenState::Corrupt
            )
        });
        let usable = self.tokens_in(|item| item.state.is_usable());
        let with_codes =
            self.tokens_in(|item| item.state.is_usable() && TokenTypeLabel::of(item).shows_codes);
        html! {
            @match self.diagnosis.reason {
                DiagnosisReason::UserBlocked | DiagnosisReason::Suspended => { (self.unblock_button()) }
                DiagnosisReason::Locked => { @if self.permissions.has("admin/reset") { (self.action_button("main", "unlock", self.ctx.say(msg::common_unlock))) } }
                DiagnosisReason::Disabled => { @if self.permissions.has("admin/enable") { (self.enable_button()) } }
                DiagnosisReason::UsedUp | DiagnosisReason::Expired | DiagnosisReason::NotYetValid | DiagnosisReason::Corrupt => {
                    @if self.permissions.has("admin/set") { (self.dialog_links("main", &limited, "edit", self.ctx.say(msg::common_edit_limits))) }
                }
                DiagnosisReason::NoToken | DiagnosisReason::Unconfirmed | DiagnosisReason::Unpaired => { @if self.permissions.may_enroll() { (self.new_token_button("main")) } }
                DiagnosisReason::Ready => {
                    @if self.permissions.has("admin/getserial") { (self.dialog_links("", &with_codes, "try", self.ctx.say(msg::common_test_code))) }
                    @if self.last_login != LastLogin::Accepted && self.permissions.has("admin/resync") { (self.dialog_links("", &with_codes, "resync", self.ctx.say(msg::common_resync))) }
                    @if self.last_login == LastLogin::WrongPin && self.may_set_pin() { (self.dialog_links("", &usable, "pin", self.ctx.say(msg::common_set_pin))) }
                }
                DiagnosisReason::TokenForbidden | DiagnosisReason::UserForbidden | DiagnosisReason::Forwarded => {
                    @if self.rules.is_some() { (button("", "/manage/policies", None, self.ctx.say(msg::common_policies))) }
                }
                DiagnosisReason::NoRecipient | DiagnosisReason::OutOfScope | DiagnosisReason::UnknownUser | DiagnosisReason::AmbiguousUser | DiagnosisReason::ResolverUnavailable => {}
                DiagnosisReason::AccountDisabled | DiagnosisReason::GuestAccount | DiagnosisReason::AccountExpired | DiagnosisReason::SourceBlocked => {}
                DiagnosisReason::AccountLocked | DiagnosisReason::PasswordExpired | DiagnosisReason::PasswordMustChange | DiagnosisReason::UnverifiablePassword => {}
            }
        }
    }
}
