//! The mode in which administrators cannot sign in without a token (`security.admin_token_required`).

use super::end_all_sessions::sign_out_all;
use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::policy_lookup::{PolicyTarget, subject};
use crate::decision::Stop;
use crate::policy::catalogue::authentication::MFA_LOGIN;
use crate::policy::condition::Specificity;
use crate::policy::query::{Lookup, Match};
use crate::record::{Key, Record};
use crate::resolver::resolver_name::is_local_admin_resolver;
use crate::settings::Settings;
use crate::settings::security::ADMIN_TOKEN_REQUIRED;
use crate::user::Serial;

/// Returns true if this administrator needs a token, even without `mfa_login` and even if they own none.
pub(crate) fn needs_token(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let configuration = cx.view.configuration();
    if !configuration.settings.admins_need_token() {
        return Ok(false);
    }
    if !is_local_admin_resolver(&user.owner.resolver) {
        return Ok(true);
    }
    let subject = subject(cx, PolicyTarget::user(user))?;
    let lookup = Lookup::strict(MFA_LOGIN.scope, MFA_LOGIN.name);
    let matches = configuration.policies.select(&lookup, &subject, cx)?;
    Ok(matches.is_empty() || !matches.iter().all(is_exemption))
}

/// Returns true for `mfa_login=false` in a policy that names both the account and the realm. The service accounts of
/// plugins need this, because they can send only a password.
pub(crate) fn is_exemption(found: &Match<'_>) -> bool {
    [found.user, found.realm] == [Some(Specificity::Exact); 2] && !found.policy.grants(MFA_LOGIN.name)
}

/// Returns true for a token that does not count in this mode. A stolen password may have enrolled it, or the token that
/// confirmed its enrollment.
pub(crate) fn is_self_enrolled(cx: &Context<'_>, serial: &Serial) -> bool {
    cx.view.stored_trust(serial).is_some_and(|trust| trust.issuer.is_owner())
}

/// Returns the value that the current request gives the setting, or `None` if it does not write it.
pub(super) fn pending_mode(cx: &mut Context<'_>) -> Option<bool> {
    let is_mode = |key: &&Key| matches!(key, Key::Setting(name) if name.as_str() == ADMIN_TOKEN_REQUIRED);
    let key = cx.view.written_keys().find(is_mode)?.clone();
    let mut settings = Settings::default();
    if let Some(Record::Setting(setting)) = cx.view.get(&key) {
        settings.insert(ADMIN_TOKEN_REQUIRED.into(), setting);
    }
    Some(settings.admins_need_token())
}

/// Ends the other administrators' sessions when the mode is turned on, because a password may have opened them.
pub(crate) fn end_earlier_sessions(cx: &mut Context<'_>) {
    if pending_mode(cx) == Some(true) && !cx.view.configuration().settings.admins_need_token() {
        sign_out_all(cx);
    }
}
