//! Starts and ends the [exceptions](crate::decide::person::administrator) from an administrator's need for a token.

use super::roles::store::resulting_policies;
use super::stored_session::sign_out;
use crate::decide::person::administrator::{condition, exemption, has_token, is_admin_token};
use crate::decide::prelude::*;
use crate::decide::rights::grants::{local_account, local_admins};
use crate::decide::stored::settings::mark_modified;
use crate::policy::Subject;
use crate::policy::catalogue::authentication::MFA_LOGIN;
use crate::record::PolicyV1;
use crate::state::stored_tokens;

const POLICY_PREFIX: &str = "password_only_";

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
    cx.view.put(key::Policy(policies.unused_name(&format!("{POLICY_PREFIX}{name}"))), policy);
    mark_modified(cx);
}

/// Ends both exceptions for a local account. A policy that also does something else stays.
pub(super) fn end_exceptions(cx: &mut Context<'_>, login: &str) {
    cx.view.delete_existing(Key::AdminRecovery(login.into()));
    delete_exemptions(cx, login, "");
}

fn delete_exemptions(cx: &mut Context<'_>, login: &str, prefix: &str) {
    let names = [login.to_owned(), format!("{login}@{ADMIN_REALM}"), condition(login)];
    for policy in cx.view.configuration().policies.iter() {
        if policy.name.as_str().starts_with(prefix)
            && policy.explicit_value(&MFA_LOGIN) == Some(false)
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
    let changes = cx.view.token_changes();
    // A node of the previous release issues a first token without deleting the policy, which must not apply again.
    for token in
        changes.iter().filter_map(|change| change.before.as_ref()).filter(|token| is_admin_token(token))
    {
        if let Some(account) = token.owner.as_ref().filter(|owner| is_local_admin_resolver(&owner.resolver)) {
            delete_exemptions(cx, account.user_id.as_str(), POLICY_PREFIX);
        }
    }
    let tokens = changes.into_iter().filter_map(|change| change.after);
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
