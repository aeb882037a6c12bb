//! Administrators need a token. Only a local account that has none may use its password alone, in two cases:
//!
//! * It is the first Owner, or has just been [recovered](super::recovery). That is a record of the account, so no change
//!   to the configuration brings it back.
//! * A policy names it and its realm with `mfa_login=false`, because a plugin can send only a password.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::roles::store::resulting_policies;
use super::stored_session::sign_out;
use crate::context::Context;
use crate::decide::person::factor::{confirmed_tokens, is_factor};
use crate::decide::rights::grants::{local_account, local_admins, local_identity};
use crate::decide::stored::settings::mark_modified;
use crate::decision::Stop;
use crate::policy::catalogue::authentication::MFA_LOGIN;
use crate::policy::condition::Specificity;
use crate::policy::query::{Lookup, Match, Precedence};
use crate::policy::role::Holder;
use crate::policy::{Directory, Identity, PolicySet, Subject};
use crate::record::{GroupV1, IndexKey, Key, PolicyV1, Record, TokenV1, key};
use crate::resolver::resolver_name::{ADMIN_REALM, is_local_admin_resolver};
use crate::state::stored_tokens;
use crate::time::UnixMillis;
use crate::user::group::MatchEffect;
use crate::user::{Owner, PolicyName, Serial, UserEntry};

/// The first Owner's [`Key::AdminRecovery`], which never expires.
pub(crate) const FIRST_OWNER: Record = Record::AdminRecovery(UnixMillis(u64::MAX));

/// Matches policies for a local account without waiting for a directory.
pub(crate) struct NoDirectory;

impl Directory for NoDirectory {
    fn is_in_group(&mut self, _: &Identity<'_>, _: &GroupV1, _: MatchEffect) -> Result<bool, Stop> {
        Ok(false)
    }

    fn find(&mut self, _: &str, _: &str) -> Result<Option<Arc<UserEntry>>, Stop> {
        Ok(None)
    }
}

pub(crate) fn is_admin_token(token: &TokenV1) -> bool {
    is_factor(token) && token.realms.iter().any(|realm| realm.as_str() == ADMIN_REALM)
}

/// Returns true for a token that proves no administrator. A stolen password may have enrolled it, or the token that
/// confirmed its enrollment.
pub(crate) fn is_self_enrolled(cx: &Context<'_>, serial: &Serial) -> bool {
    cx.view.stored_trust(serial).is_some_and(|trust| trust.issuer.is_owner())
}

/// Disabled and locked tokens count, or a password would be enough to get rid of them.
pub(crate) fn has_token(cx: &mut Context<'_>, login: &str) -> bool {
    confirmed_tokens(cx, &local_account(login)).iter().any(|(_, token)| is_admin_token(token))
}

/// Returns true if the record of [`Key::AdminRecovery`] still lets its account use the password alone.
pub(crate) fn awaits_first_token(record: Option<&Record>, now: UnixMillis) -> bool {
    matches!(record, Some(Record::AdminRecovery(end)) if now < *end)
}

/// Returns the policy that exempts a local account. `request` has the client and the time, if they matter.
pub(crate) fn exemption(policies: &PolicySet, login: &str, request: Subject<'_>) -> Option<PolicyName> {
    let subject = Subject { user: Some(local_identity(login)), realm: Some(ADMIN_REALM), ..request };
    let lookup = Lookup { precedence: Precedence::Lazy, ..Lookup::strict(MFA_LOGIN.scope, MFA_LOGIN.name) };
    let is_exemption = |found: &Match<'_>| {
        (found.user == Some(Specificity::Exact) || *found.policy.fields.user == condition(login))
            && found.realm == Some(Specificity::Exact)
            && found.policy.explicit_value(&MFA_LOGIN) == Some(false)
    };
    let matches = policies.select(&lookup, &subject, &mut NoDirectory).ok()?;
    matches.into_iter().find(is_exemption).map(|found| found.policy.name.clone())
}

fn condition(login: &str) -> String {
    Holder::Local(login.to_owned()).condition()
}

/// Writes the policy that exempts a local account.
pub(crate) fn exempt(cx: &mut Context<'_>, login: &str) {
    let name: String = login.chars().filter(char::is_ascii_alphanumeric).take(40).collect();
    let policies = resulting_policies(cx);
    let policy = PolicyV1 {
        active: "True".into(),
        scope: MFA_LOGIN.scope.name().into(),
        action: format!("{}=false", MFA_LOGIN.name).into(),
        realm: ADMIN_REALM.into(),
        user: condition(login).into(),
        client: "*".into(),
        time: "".into(),
    };
    cx.view.put(key::Policy(policies.unused_name(&format!("password_only_{name}"))), policy);
    mark_modified(cx);
}

/// Ends both exceptions for a local account. A policy that also does something else stays.
pub(super) fn end_exceptions(cx: &mut Context<'_>, login: &str) {
    cx.view.delete_existing(Key::AdminRecovery(login.into()));
    let names = [login.to_owned(), format!("{login}@{ADMIN_REALM}"), condition(login)];
    for policy in cx.view.configuration().policies.iter() {
        if policy.explicit_value(&MFA_LOGIN) == Some(false)
            && policy.parsed_actions().is_ok_and(|actions| actions.iter().count() == 1)
            && names.iter().any(|name| name == policy.fields.user.trim())
        {
            cx.view.delete(Key::Policy(policy.name.clone()));
            cx.note(&format!("policy {} deleted", policy.name));
            mark_modified(cx);
        }
    }
}

/// An account's first token ends its exceptions. The other sessions that its password alone has opened end with them.
pub(crate) fn follow_writes(cx: &mut Context<'_>) {
    let tokens = cx.view.token_changes().into_iter().filter_map(|change| change.after);
    let owners = tokens.filter(|token| is_admin_token(token)).filter_map(|token| token.owner.clone());
    let mut accounts: BTreeSet<Owner> =
        owners.filter(|owner| is_local_admin_resolver(&owner.resolver)).collect();
    let state = cx.view.untracked_state();
    accounts.retain(|account| {
        let stored = state.index(&IndexKey::TokensOfOwner(account.clone())).1;
        !stored_tokens(state, stored).any(|(_, token)| is_admin_token(&token))
    });
    for account in &accounts {
        end_exceptions(cx, account.user_id.as_str());
    }
    accounts.extend(with_changed_exemption(cx));
    sign_out(cx, &accounts);
}

/// Returns the accounts whose exemption this request ends or changes. A session does not record what it was issued under.
fn with_changed_exemption(cx: &mut Context<'_>) -> Vec<Owner> {
    if !cx.view.written_keys().any(|key| matches!(key, Key::Policy(_))) {
        return Vec::new();
    }
    let before = &cx.view.configuration().policies;
    if !before.iter().any(|policy| policy.explicit_value(&MFA_LOGIN) == Some(false)) {
        return Vec::new();
    }
    let (after, mut logins) = (resulting_policies(cx), local_admins(cx));
    logins.retain(|login| {
        let [old, new] = [before, &after].map(|policies| {
            let policy = policies.get(&exemption(policies, login.as_str(), Subject::default())?)?;
            Some((policy.fields.client.clone(), policy.fields.time.clone()))
        });
        old.is_some() && old != new && !has_token(cx, login.as_str())
    });
    logins.iter().map(|login| local_account(login.as_str())).collect()
}
