//! `migration/policies`: writes all policies or none. A partial set could lock administrators out or drop a restriction.

use serde::Deserialize;

use super::fields::{encode, fingerprint};
use super::outcome::{Outcome, finish_batch};
use super::require_owner;
use crate::audit::AuditRowV1;
use crate::decide::prelude::*;
use crate::decide::stored::settings::mark_modified;
use crate::decide::system::policy::{PolicyWriter, rename_legacy_actions};
use crate::policy::forward_server::{SEAL_CONTEXT, replace_sealed};
use crate::record::{Fingerprint, MigratedItemV1, PolicyV1};
use crate::secret::{KeyId, Keyring, SealError, Sealed};

#[derive(Clone, Deserialize, derive_more::Debug)]
// Omits the other fields, because `action` may contain a secret.
#[debug("SourcePolicy {{ name: {name:?}, .. }}")]
#[serde(deny_unknown_fields)]
pub struct SourcePolicy {
    pub name: String,
    pub scope: String,
    pub action: String,
    pub realm: String,
    #[serde(default)]
    pub user: String,
    #[serde(default)]
    pub client: String,
    #[serde(default)]
    pub time: String,
    pub active: bool,
}

impl SourcePolicy {
    fn record(&self) -> PolicyV1 {
        rename_legacy_actions(PolicyV1 {
            active: if self.active { "True" } else { "False" }.into(),
            scope: self.scope.as_str().into(),
            action: self.action.as_str().into(),
            realm: self.realm.as_str().into(),
            user: self.user.as_str().into(),
            client: self.client.as_str().into(),
            time: self.time.as_str().into(),
        })
    }
}

#[derive(Clone, Debug, Default)]
pub struct MigratePolicies {
    pub policies: Vec<SourcePolicy>,
    /// Reports what would happen without changing anything.
    pub dry_run: bool,
}

impl Request for MigratePolicies {
    /// One outcome for each policy. If any policy has failed, the other outcomes say what would have happened.
    type Reply = Vec<Outcome>;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<Outcome>, Stop> {
        require_owner(cx)?;
        let mut writer = PolicyWriter::new(cx);
        let (mut names, mut outcomes) = (BTreeSet::new(), Vec::with_capacity(self.policies.len()));
        for policy in &self.policies {
            outcomes.push(match names.insert(&policy.name) {
                true => Outcome::catch_refusal(migrate(cx, &mut writer, policy))?,
                false => Outcome::Failed(Refusal::Conflict("two policies have this name".into())),
            });
        }
        let has_failed = outcomes.iter().any(Outcome::is_failed);
        if !has_failed && outcomes.iter().any(Outcome::is_written) {
            check_caller_keeps_access(cx, &writer)?;
            mark_modified(cx);
        }
        finish_batch(cx, &outcomes, self.dry_run || has_failed);
        Ok(outcomes)
    }
}

fn migrate(cx: &mut Context<'_>, writer: &mut PolicyWriter, policy: &SourcePolicy) -> Result<Outcome, Stop> {
    let (keyring, name, record) = (cx.facts.keyring, policy.name.as_str(), policy.record());
    let baseline_key = key::MigratedPolicy(name.into());
    let key = keyring.active();
    let before = stored_fingerprint(cx, key, name)?;
    let outcome = match (before, cx.view.get(&baseline_key)) {
        (None, None) => Outcome::Created,
        (None, Some(_)) => return Ok(Outcome::DeletedInTessera),
        (Some(_), Some(baseline)) => {
            if stored_fingerprint(cx, baseline.key, name)? != Some(baseline.stored) {
                return Ok(Outcome::ChangedInTessera);
            }
            if policy_fingerprint(keyring, baseline.key, name, &record)? == baseline.source {
                return Ok(Outcome::Unchanged);
            }
            Outcome::Updated
        }
        // The policy was created in Tessera. It is treated as migrated only if writing the old server's version changes
        // nothing.
        (Some(_), _) => Outcome::Unchanged,
    };
    let source = policy_fingerprint(keyring, key, name, &record)?;
    // Skip the check that administrators keep their access, because only the complete set of policies can pass it.
    writer.write(cx, name, record, true)?;
    let info = std::mem::take(&mut cx.audit.info);
    let stored = stored_fingerprint(cx, key, name)?.unwrap_or_default();
    if outcome == Outcome::Unchanged && before != Some(stored) {
        let problem = "a different policy in Tessera already has this name; rename or delete it";
        return Err(Refusal::Conflict(problem.into()).into());
    }
    cx.view.put(baseline_key, MigratedItemV1 { key, source, stored });
    cx.rows.push(AuditRowV1 { success: true, info, ..AuditRowV1::default() });
    Ok(outcome)
}

fn check_caller_keeps_access(cx: &mut Context<'_>, writer: &PolicyWriter) -> Result<(), Stop> {
    let current = cx.view.configuration();
    cx.view.override_configuration(Arc::new(writer.resulting_configuration()));
    let access = require_owner(cx);
    cx.view.override_configuration(current);
    match access {
        Err(Stop::Refuse(refusal)) => {
            Err(Refusal::Conflict(format!("these policies would lock you out: {refusal}").into()).into())
        }
        access => access,
    }
}

fn stored_fingerprint(
    cx: &mut Context<'_>,
    key: KeyId,
    name: &str,
) -> Result<Option<Fingerprint>, SealError> {
    let Some(policy) = cx.view.get(&key::Policy(name.into())) else { return Ok(None) };
    policy_fingerprint(cx.facts.keyring, key, name, &policy).map(Some)
}

fn policy_fingerprint(
    keyring: &Keyring,
    key: KeyId,
    name: &str,
    policy: &PolicyV1,
) -> Result<Fingerprint, SealError> {
    // Each encrypted secret is replaced with its fingerprint, because key rotation changes the ciphertext.
    let action = replace_sealed(&policy.action, |sealed| -> Result<_, SealError> {
        let secret = keyring.open(Purpose::Policy, SEAL_CONTEXT, sealed)?;
        Ok(Some(Sealed { key, nonce: [0; 12], ciphertext: fingerprint(keyring, key, name, &secret)?.into() }))
    });
    let action = action.as_deref().unwrap_or(&policy.action);
    let PolicyV1 { active, scope, realm, user, client, time, .. } = policy;
    fingerprint(keyring, key, name, &encode(&(action, [active, scope, realm, user, client, time])))
}
