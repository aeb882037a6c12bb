//! Which second factor an administrator needs. Only their own tokens count, and the rules for regular users do not apply.

use crate::decide::directory::user::KnownUser;
use crate::decide::person::administrator::find_account;
use crate::decide::person::administrator::{awaits_first_token, exemption, has_token, is_self_enrolled};
use crate::decide::person::enrollment::Enrollment;
use crate::decide::policy_lookup::{PolicyTarget, subject};
use crate::decide::prelude::*;
use crate::decide::rights::grants::lacks_role;

#[derive(Debug)]
pub(crate) enum Requirement {
    Password,
    /// Administrators need a token, and this one has none that counts.
    NoToken,
    OneOf(Vec<Serial>),
}

impl Requirement {
    pub(crate) fn load(cx: &mut Context<'_>, user: &KnownUser) -> Result<Self, Stop> {
        if password_suffices(cx, user)? {
            return Ok(Self::Password);
        }
        let mut tokens = Enrollment::load(cx, user)?.serials_in_realm;
        tokens.retain(|serial| !is_self_enrolled(cx, serial));
        Ok(if tokens.is_empty() { Self::NoToken } else { Self::OneOf(tokens) })
    }

    pub(crate) fn into_tokens(self) -> Vec<Serial> {
        if let Self::OneOf(tokens) = self { tokens } else { Vec::new() }
    }
}

fn password_suffices(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let login = user.owner.user_id.as_str();
    if !is_local_admin_resolver(&user.owner.resolver) || has_token(cx, login) {
        return Ok(false);
    }
    let request = subject(cx, PolicyTarget::user(user))?;
    Ok(awaits_first_token(cx.view.get(&Key::AdminRecovery(login.into())).as_ref(), cx.facts.now)
        || exemption(&cx.view.configuration().policies, login, request).is_some())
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
