//! `migration/admins`: creates local administrators with their old password hashes.

use serde::{Deserialize, Serialize};

use super::fields::fingerprint;
use super::outcome::{Outcome, finish_batch};
use super::require_owner;
use crate::algo::foreign_hash::ForeignHash;
use crate::audit::AuditRowV1;
use crate::decide::admins::local_accounts::validate_admin_login;
use crate::decide::prelude::*;
use crate::decide::users::realm::SetRealm;
use crate::record::{AdminV1, MigratedItemV1};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SourceAdmin {
    pub username: String,
    pub password: ForeignHash,
}

#[derive(Clone, Debug, Default)]
pub struct MigrateAdmins {
    pub admins: Vec<SourceAdmin>,
    /// The new resolvers of the admin realm, as for [`SetRealm`].
    pub resolvers: Option<String>,
    /// Reports what would happen without changing anything.
    pub dry_run: bool,
}

impl Request for MigrateAdmins {
    /// One outcome for each administrator.
    type Reply = Vec<Outcome>;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<Outcome>, Stop> {
        require_owner(cx)?;
        if self.resolvers.is_some() && !self.dry_run {
            cx.intent = Intent::Migration;
            SetRealm { realm: Some(ADMIN_REALM.to_owned()), resolvers: self.resolvers.clone() }.decide(cx)?;
        }
        let outcomes = self.admins.iter().map(|admin| Outcome::catch_refusal(migrate(cx, admin)));
        let outcomes = outcomes.collect::<Result<Vec<_>, _>>()?;
        finish_batch(cx, &outcomes, self.dry_run);
        Ok(outcomes)
    }
}

fn migrate(cx: &mut Context<'_>, admin: &SourceAdmin) -> Result<Outcome, Stop> {
    let login = validate_admin_login(Some(&admin.username))?;
    admin.password.validate().map_err(|error| Refusal::invalid("password", error.to_string()))?;
    if cx.view.get(&Key::ApiKey(login.into())).is_some() {
        return Err(Refusal::Conflict(format!("'{login}' is the name of an API key").into()).into());
    }
    let (keyring, hash) = (cx.facts.keyring, admin.password.to_stored());
    let hash = hash.expose().as_bytes();
    let (admin_key, baseline_key) = (key::Admin(login.into()), key::MigratedAdmin(login.into()));
    let outcome = match (cx.view.get(&admin_key), cx.view.get(&baseline_key)) {
        (None, None) => Outcome::Created,
        (None, Some(_)) => Outcome::DeletedInTessera,
        (Some(stored), Some(baseline)) => {
            let stored = keyring.open(Purpose::Administrator, login, &stored.password)?;
            if fingerprint(keyring, baseline.key, login, hash)? == baseline.source {
                Outcome::Unchanged
            } else if fingerprint(keyring, baseline.key, login, &stored)? == baseline.stored {
                Outcome::Updated
            } else {
                Outcome::ChangedInTessera
            }
        }
        (Some(_), _) => Outcome::ChangedInTessera,
    };
    if outcome.is_written() {
        let key = keyring.active();
        let source = fingerprint(keyring, key, login, hash)?;
        let password = cx.seal(Purpose::Administrator, login, hash)?;
        cx.view.put(admin_key, AdminV1 { password });
        cx.view.put(baseline_key, MigratedItemV1 { key, source, stored: source });
        let (user, realm, info) = (login.into(), ADMIN_REALM.into(), outcome.name().into());
        cx.rows.push(AuditRowV1 { success: true, user, realm, info, ..AuditRowV1::default() });
    }
    Ok(outcome)
}
