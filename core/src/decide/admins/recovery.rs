//! `tessera admin recover`: gets a local Owner back in. The node has checked that the caller holds the cluster key.
//!
//! The policies and blocks that may have caused the lockout stay as they are. A grace period exempts the one account
//! from them until it has a token, so that its holder can repair them.

use super::local_accounts::{put_admin, release_credentials, validate_admin_login, validate_password};
use super::roles;
use super::set_audit_user;
use crate::decide::prelude::*;
use crate::decide::stored::settings::mark_modified;
use crate::policy::role::{Assignment, Holder, Role};
use crate::record::{PolicyV1, RealmV1};
use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, spec};

const GRACE_SECONDS: u64 = 3600;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoverAdmin {
    pub login: String,
    pub password: SecretText,
}

#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct RecoveredAdmin {
    pub is_new: bool,
    pub disabled_tokens: Vec<Serial>,
    pub grace_ends_at: UnixMillis,
}

impl Request for RecoverAdmin {
    type Reply = RecoveredAdmin;

    fn decide(&self, cx: &mut Context<'_>) -> Result<RecoveredAdmin, Stop> {
        let login = validate_admin_login(Some(&self.login))?;
        set_audit_user(cx, login);
        let password = validate_password("password", Some(&self.password))?;
        let is_new = cx.view.get(&Key::Admin(login.into())).is_none();
        if is_new && cx.view.get(&Key::ApiKey(login.into())).is_some() {
            return Err(Refusal::Conflict(text!(error_login_api_key_choose, login)).into());
        }
        cx.note(if is_new { "account created" } else { "password replaced" });
        put_admin(cx, login, password)?;
        release_credentials(cx, login);
        admit_local_accounts(cx);
        make_owner(cx, login)?;
        let grace_ends_at = cx.facts.now.plus_seconds(GRACE_SECONDS);
        cx.view.put(key::AdminRecovery(login.into()), grace_ends_at);
        cx.audit.success = true;
        let disabled_tokens = cx.view.token_changes().into_iter().map(|change| change.serial).collect();
        Ok(RecoveredAdmin { is_new, disabled_tokens, grace_ends_at })
    }
}

fn admit_local_accounts(cx: &mut Context<'_>) {
    let mut resolvers = cx.view.configuration().admin_resolvers().to_vec();
    if !resolvers.iter().any(is_local_admin_resolver) {
        resolvers.insert(0, spec(ResolverKind::Sql, LOCAL_ADMIN_RESOLVER));
        cx.view.put(key::Realm(ADMIN_REALM.into()), RealmV1 { resolvers });
        cx.note(&format!("local administrators added to realm {ADMIN_REALM}"));
        mark_modified(cx);
    }
}

fn make_owner(cx: &mut Context<'_>, login: &str) -> Result<(), Stop> {
    let configuration = cx.view.configuration();
    if !configuration.policies.limits_administrators() {
        return Ok(());
    }
    // A stored policy that cannot be parsed denies its actions to everyone.
    for policy in
        configuration.policies.iter().filter(|policy| policy.fields.active && policy.first_error().is_some())
    {
        if policy.scope.is_some_and(Scope::applies_to_administrators) {
            let record = PolicyV1 { active: "False".into(), ..PolicyV1::clone(&policy.record) };
            cx.view.put(key::Policy(policy.name.clone()), record);
            cx.note(&format!("invalid policy {} deactivated", policy.name));
        }
    }
    roles::store::assign(
        cx,
        &Assignment { holder: Holder::Local(login.to_owned()), role: Role::Owner },
        None,
        &[],
    )
}
