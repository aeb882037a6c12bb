//! Which second factor an administrator needs. Only their own tokens count, and the rules for regular users do not apply.

use crate::context::Context;
use crate::decide::admins::recovery::is_in_grace_period;
use crate::decide::admins::session::find_account;
use crate::decide::admins::token_requirement::{is_self_enrolled, needs_token};
use crate::decide::directory::user::{KnownUser, tokens_of};
use crate::decide::person::enrollment::{Enrollment, TokenOwnership};
use crate::decide::person::factor::is_factor;
use crate::decide::policy_lookup::{PolicyTarget, is_on};
use crate::decide::rights::grants::lacks_role;
use crate::decide::tokens::trust::proving_tokens;
use crate::decision::Stop;
use crate::policy::catalogue::authentication::MFA_LOGIN;
use crate::user::Serial;

#[derive(Debug)]
pub(crate) enum Requirement {
    Password,
    /// Administrators need a token, and this one has none that counts.
    NoToken,
    OneOf(Vec<Serial>),
}

impl Requirement {
    pub(crate) fn load(cx: &mut Context<'_>, user: &KnownUser) -> Result<Self, Stop> {
        if is_in_grace_period(cx, &user.owner) && !has_own_factor(cx, user) {
            return Ok(Self::Password);
        }
        // Fail closed: a policy whose condition could not be evaluated might apply.
        let is_required = cx.view.configuration().policies.mentions(MFA_LOGIN.scope, MFA_LOGIN.name)
            && (is_on(cx, &MFA_LOGIN, PolicyTarget::user(user))? || cx.resolver_unavailable);
        let needs_token = needs_token(cx, user)?;
        if !is_required && !needs_token {
            return Ok(Self::Password);
        }
        let enrollment = Enrollment::load(cx, user)?;
        let mut tokens = proving_tokens(cx, &enrollment);
        tokens.retain(|serial| !needs_token || !is_self_enrolled(cx, serial));
        Ok(match enrollment.any {
            _ if needs_token && tokens.is_empty() => Self::NoToken,
            TokenOwnership::NoTokens => Self::Password,
            TokenOwnership::OtherRealms | TokenOwnership::Unknown | TokenOwnership::ThisRealm => {
                Self::OneOf(tokens)
            }
        })
    }

    pub(crate) fn into_tokens(self) -> Vec<Serial> {
        if let Self::OneOf(tokens) = self { tokens } else { Vec::new() }
    }
}

fn has_own_factor(cx: &mut Context<'_>, user: &KnownUser) -> bool {
    tokens_of(cx, user).iter().filter_map(|serial| cx.view.token(serial)).any(|token| is_factor(&token))
}

/// Returns the administrator of this name for whom the token is a second factor.
pub(super) fn account_with_token(
    cx: &mut Context<'_>,
    login: &str,
    serial: &Serial,
) -> Result<Option<KnownUser>, Stop> {
    for resolver in cx.view.configuration().admin_resolvers() {
        if let Some(user) = find_account(cx, resolver, login)?
            && !lacks_role(cx, user.identity())?
            && Requirement::load(cx, &user)?.into_tokens().contains(serial)
        {
            return Ok(Some(user));
        }
    }
    Ok(None)
}
