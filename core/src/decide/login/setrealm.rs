//! The `setrealm` policy, which moves a login to another realm.

use crate::context::Context;
use crate::decide::directory::user::{UserParams, UserResolution, identify_user};
use crate::decide::policy_lookup::{PolicyTarget, has_explicit_realm, value};
use crate::decision::Stop;
use crate::policy::Identity;
use crate::policy::catalogue::authorization::SETREALM;
use crate::user::RealmName;
use crate::user::user_input::to_nfc;

/// Applies the `setrealm` policy when the domain part of a login name is not a known realm. LinOTP installations use
/// such policies instead of realm aliases.
///
/// If the default realm has a user whose login is the full name including the domain, the realm is changed only by a
/// policy that lists that domain explicitly.
pub(super) fn map_unknown_domain(
    cx: &mut Context<'_>,
    params: &UserParams,
    in_default_realm: &UserResolution,
) -> Result<Option<UserResolution>, Stop> {
    let Some((login, domain)) = params.split_unknown_domain(&cx.view.configuration()) else {
        return Ok(None);
    };
    let (login, domain) = (to_nfc(login), RealmName::normalized(domain));
    let identity = Identity { login: &login, realm: Some(domain.as_str()), ..Identity::default() };
    let target = PolicyTarget { user: Some(identity), realm: Some(&domain) };
    if !in_default_realm.is_unmatched() && !has_explicit_realm(cx, &SETREALM, target)? {
        return Ok(None);
    }
    map_user(cx, params, target, &[params.user.trim(), &login])
}

/// Looks up each variant of the login name in the realm that a policy selects for `target`. Returns `None` if the realm
/// does not change.
pub(super) fn map_user(
    cx: &mut Context<'_>,
    params: &UserParams,
    target: PolicyTarget<'_>,
    spellings: &[&str],
) -> Result<Option<UserResolution>, Stop> {
    let Some(realm) = value(cx, &SETREALM, target)?.filter(|realm| !realm.trim().is_empty()) else {
        return Ok(None);
    };
    if target.realm == Some(&cx.view.configuration().canonical_realm(&realm)) {
        return Ok(None);
    }
    let mut resolution = None;
    // Try the first spelling again at the end, so that an unknown user is reported and audited under that spelling.
    let spellings = spellings.iter().filter(|spelling| !spelling.is_empty());
    for spelling in spellings.clone().chain(spellings.take(1)) {
        let mapped = UserParams {
            user: (*spelling).to_owned(),
            realm: Some(String::from(&*realm)),
            res_conf: params.res_conf.clone(),
        };
        resolution = Some(identify_user(cx, &mapped)?);
        if !resolution.as_ref().is_some_and(UserResolution::is_unmatched) {
            break;
        }
    }
    Ok(resolution)
}
