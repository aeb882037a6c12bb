//! Keeps `security.admin_token_required` from locking everyone out: a local administrator who can turn it off again must
//! have a token.

use super::roles::store::resulting_policies;
use super::token_requirement::{is_self_enrolled, pending_mode};
use crate::context::Context;
use crate::context::view::View;
use crate::decide::rights::grants::{Grants, local_admins, local_identity};
use crate::decide::usage::limits::{UsageContext, find_unusable_reason};
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::access::WRITE;
use crate::policy::{PolicySet, Subject};
use crate::record::{
    EntryPoint, IndexKey, Key, Record, ResolverKind, TokenType, TokenV1, UNVERIFIED_KEY, UsageV1,
};
use crate::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER, spec};
use crate::settings::security::ADMIN_TOKEN_REQUIRED;
use crate::time::UnixMillis;
use crate::user::Owner;

/// Reads a record as it is before or after the current request.
type Reader = fn(&mut View<'_>, &Key) -> Option<Record>;
const BEFORE: Reader = |view, key| view.read(key).map(|slot| slot.record);
const AFTER: Reader = |view, key| view.get(key);

pub(crate) fn check_writes(cx: &mut Context<'_>) -> Result<(), Stop> {
    let is_deliberate =
        (cx.facts.caller.administrator.is_some() && cx.subjects.is_empty()) || cx.session.is_some();
    let is_relevant =
        |key: &Key| matches!(key, Key::Token(_) | Key::Setting(_) | Key::Admin(_) | Key::Policy(_));
    if !is_deliberate || !cx.view.written_keys().any(is_relevant) {
        return Ok(());
    }
    let configuration = cx.view.configuration();
    let was_on = configuration.settings.admins_need_token();
    if !pending_mode(cx).unwrap_or(was_on) || (was_on && !affects_local_admins(cx)) {
        return Ok(());
    }
    let after = resulting_policies(cx);
    let problem = if owner_has_token(cx, &after, AFTER)? {
        return Ok(());
    } else if !was_on {
        "would lock out every local Owner; enroll a token such as TOTP for one of them first"
    } else if owner_has_token(cx, &configuration.policies, BEFORE)? {
        "is on, and no local Owner with a usable token would remain; enroll another token first"
    } else {
        // The last token has expired, for example. Do not obstruct the repair.
        return Ok(());
    };
    Err(Refusal::Conflict(format!("{ADMIN_TOKEN_REQUIRED} {problem}")).into())
}

fn affects_local_admins(cx: &Context<'_>) -> bool {
    let local = spec(ResolverKind::Sql, LOCAL_ADMIN_RESOLVER);
    cx.view.written_keys().any(|key| matches!(key, Key::Admin(_) | Key::Policy(_)))
        || cx
            .view
            .token_changes()
            .iter()
            .filter_map(|change| change.before.as_ref()?.owner.as_ref())
            .any(|owner| owner.resolver == local)
}

fn owner_has_token(cx: &mut Context<'_>, policies: &PolicySet, read: Reader) -> Result<bool, Stop> {
    let mut writers = Vec::new();
    for login in local_admins(cx) {
        let subject = Subject { user: Some(local_identity(login.as_str())), ..Subject::default() };
        let grants = Grants::for_subject(cx, policies, &subject)?;
        if grants.has(&WRITE) && read(&mut cx.view, &Key::Admin(login.clone())).is_some() {
            writers.push((login, grants.is_complete()));
        }
    }
    // Write access counts as Owner only while there is no Owner.
    let has_owner = writers.iter().any(|(_, is_owner)| *is_owner);
    for (login, _) in writers.iter().filter(|(_, is_owner)| *is_owner == has_owner) {
        let owner =
            Owner { resolver: spec(ResolverKind::Sql, LOCAL_ADMIN_RESOLVER), user_id: login.as_str().into() };
        for key in cx.view.index(&IndexKey::TokensOfOwner(owner.clone())) {
            if let Some(Record::Token(token)) = read(&mut cx.view, &key)
                && token.owner.as_ref() == Some(&owner)
                && matches!(&key, Key::Token(serial) if !is_self_enrolled(cx, serial))
                && works_at_sign_in(&token, cx.facts.now)
            {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// The sign-in takes only codes. Locks are ignored, because they end.
pub(crate) fn works_at_sign_in(token: &TokenV1, now: UnixMillis) -> bool {
    let context = UsageContext { now, realm: Some(&ADMIN_REALM.into()), entry: EntryPoint::Admin };
    !matches!(token.token_type, TokenType::Fido2 | TokenType::U2f | TokenType::Push | TokenType::Qr)
        && !token.info.contains_key(UNVERIFIED_KEY)
        && token.token_type.rules().pending_state(&token.info).is_none()
        && matches!(find_unusable_reason(token, &UsageV1::default(), context), Ok(None))
}
