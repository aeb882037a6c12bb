//! Keeps the last local Owner who can sign in from losing their token or their exemption.

use super::roles::store::resulting_policies;
use crate::context::view::View;
use crate::decide::person::administrator::{
    NoDirectory, awaits_first_token, exemption, is_admin_token, is_self_enrolled,
};
use crate::decide::prelude::*;
use crate::decide::rights::grants::{local_account, local_admins, local_identity};
use crate::decide::usage::limits::{UsageContext, find_unusable_reason};
use crate::policy::catalogue::access::WRITE;
use crate::policy::{PolicySet, Subject};
use crate::user::AdminLogin;

/// Reads a record as it is before or after the current request.
type Reader = fn(&mut View<'_>, &Key) -> Option<Record>;
pub(crate) const BEFORE: Reader = |view, key| view.read(key).map(|slot| slot.record);
const AFTER: Reader = |view, key| view.get(key);

/// How the local Owners can sign in.
#[derive(Default)]
pub(crate) struct OwnerAccess {
    has_owner: bool,
    pub(crate) by_password: bool,
    /// The owner of each usable token.
    pub(crate) by_token: Vec<AdminLogin>,
}

pub(crate) fn check_writes(cx: &mut Context<'_>) -> Result<(), Stop> {
    let is_deliberate =
        (cx.facts.caller.administrator.is_some() && cx.subjects.is_empty()) || cx.session.is_some();
    if !is_deliberate || !affects_local_admins(cx) {
        return Ok(());
    }
    let (before, after) = (cx.view.configuration(), resulting_policies(cx));
    // If the last token has expired, for example, the repair must not be obstructed.
    if OwnerAccess::load(cx, &after, AFTER).is_locked_out()
        && !OwnerAccess::load(cx, &before.policies, BEFORE).is_locked_out()
    {
        let problem = text!(error_no_local_owner_could);
        return Err(Refusal::Conflict(problem).into());
    }
    Ok(())
}

fn affects_local_admins(cx: &Context<'_>) -> bool {
    let tokens = cx.view.token_changes().into_iter().flat_map(|change| [change.before, change.after]);
    cx.view.written_keys().any(|key| matches!(key, Key::Admin(_) | Key::Policy(_)))
        || tokens
            .filter_map(|token| token?.owner.clone())
            .any(|owner| is_local_admin_resolver(&owner.resolver))
}

/// Write access to the configuration stands in for the role.
pub(crate) fn is_owner(policies: &PolicySet, login: &str) -> bool {
    let subject = Subject { user: Some(local_identity(login)), ..Subject::default() };
    !policies.has_active_policy(WRITE.scope)
        || policies.is_set(WRITE.scope, WRITE.name, &subject, &mut NoDirectory).unwrap_or(false)
}

impl OwnerAccess {
    pub(crate) fn load(cx: &mut Context<'_>, policies: &PolicySet, read: Reader) -> Self {
        let (mut access, now) = (Self::default(), cx.facts.now);
        // Locks are ignored, because they end.
        let context = UsageContext { now, realm: Some(&ADMIN_REALM.into()), entry: EntryPoint::Admin };
        for login in local_admins(cx).into_iter().filter(|login| is_owner(policies, login.as_str())) {
            if read(&mut cx.view, &Key::Admin(login.clone())).is_none() {
                continue;
            }
            let (account, mut has_token) = (local_account(login.as_str()), false);
            let mut keys = BTreeSet::from_iter(cx.view.index(&IndexKey::TokensOfOwner(account.clone())));
            keys.extend(cx.view.written_keys().filter(|key| matches!(key, Key::Token(_))).cloned());
            for key in keys {
                if let Some(Record::Token(token)) = read(&mut cx.view, &key)
                    && token.owner.as_ref() == Some(&account)
                    && is_admin_token(&token)
                {
                    has_token = true;
                    if matches!(find_unusable_reason(&token, &UsageV1::default(), context), Ok(None))
                        && matches!(&key, Key::Token(serial) if !is_self_enrolled(cx, serial))
                    {
                        access.by_token.push(login.clone());
                    }
                }
            }
            access.has_owner = true;
            access.by_password |= !has_token
                && (awaits_first_token(read(&mut cx.view, &Key::AdminRecovery(login.clone())).as_ref(), now)
                    || exemption(policies, login.as_str(), Subject::default()).is_some());
        }
        access
    }

    /// Other guards ask whether an Owner remains at all.
    const fn is_locked_out(&self) -> bool {
        self.has_owner && !self.by_password && self.by_token.is_empty()
    }
}
