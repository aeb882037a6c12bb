//! The policies `detail_on_success` and `detail_on_fail`.

use super::authorize::LoginUser;
pub use super::verdict::{LoginDetail, SuccessDetail};
use super::verdict::{UsedToken, Verdict};
use crate::context::Context;
use crate::decide::directory::user::{KnownUser, UserResolution};
use crate::decide::policy_lookup::{PolicyTarget, is_set, resolve_owner};
use crate::decision::Stop;
use crate::policy::Scope;
use crate::policy::catalogue::authorization::{DETAIL_ON_FAIL, DETAIL_ON_SUCCESS};

/// Adds the details that policies allow the client to see. If the request has no user, the token's owner is used.
pub(crate) fn add_detail(
    cx: &mut Context<'_>,
    login_user: &LoginUser,
    mut verdict: Verdict,
) -> Result<Verdict, Stop> {
    let used = verdict.token.take();
    let configuration = cx.view.configuration();
    // Details from an upstream server are passed through unchanged.
    if verdict.detail.is_some() || !configuration.policies.has_active_policy(Scope::Authorization) {
        return Ok(verdict);
    }
    let owner = match (&login_user.resolution, &used) {
        (UserResolution::NoUser, Some(used)) => match cx.view.token(&used.serial) {
            Some(token) => resolve_owner(cx, &token)?,
            None => None,
        },
        _ => None,
    };
    let target = owner.as_ref().map_or_else(|| login_user.policy_subject(), PolicyTarget::user);
    if verdict.accepted() && is_set(cx, &DETAIL_ON_SUCCESS, target)? {
        let user = owner.as_ref().or_else(|| login_user.as_known_user());
        verdict.detail = Some(LoginDetail::Success(success_detail(user, used)));
    } else if !verdict.accepted() && is_set(cx, &DETAIL_ON_FAIL, target)? {
        verdict.detail = Some(LoginDetail::Failure(cx.audit.action_detail.to_string()));
    }
    Ok(verdict)
}

fn success_detail(user: Option<&KnownUser>, used: Option<UsedToken>) -> SuccessDetail {
    let non_empty = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
    let realm = |user: &KnownUser| {
        user.realm_in_login.as_ref().filter(|_| used.is_none()).unwrap_or(&user.display_realm).clone()
    };
    SuccessDetail {
        realm: user.map(realm),
        user: user.map(|user| {
            let attributes = user.entry.attributes.iter();
            attributes.map(|(name, value)| (name.clone(), non_empty(value))).collect()
        }),
        is_admin: user.map(KnownUser::is_administrator),
        token_type: used.as_ref().map(|used| used.token_type.stored_name().to_owned()),
        serial: used.map(|used| used.serial.to_string()),
    }
}
