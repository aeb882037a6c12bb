//! Online rotation of the cluster key.
//!
//! The current key is the one that encrypts the replicated key check record. Once [`SwitchKey`] has re-encrypted that
//! record, [`crate::decide::decide`] ensures that any in-flight decision that writes a secret fails with a conflict.
//! [`Reseal`] then re-encrypts the other secrets in batches. Each batch is an ordinary transaction, so it conflicts
//! with concurrent changes. Progress can be determined from the records themselves, so any node can resume after a
//! crash.
//!
//! PIN hashes cannot be recomputed without the PIN. Their key is derived one-way from the cluster key, so on rotation
//! the old PIN key is stored as an encrypted cluster secret. The old cluster key is then no longer needed.

use super::bootstrap::KEY_CHECK;
use crate::decide::prelude::*;
use crate::record::{ClusterSecretV1, TypedKey};
use crate::secret::{KeyId, Keyring, SealError};
use crate::state::txn::Revision;

/// Stored PIN keys are named with this prefix followed by the cluster key ID.
const PIN_KEY_PREFIX: &str = "pin-key-";

pub(crate) fn key_check_record_key() -> key::ClusterSecret {
    key::ClusterSecret(KEY_CHECK.into())
}

/// `cluster/keys/rotate`: switches to a new key for encrypting secrets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SwitchKey {
    /// The caller must check that all nodes have this key.
    pub to: KeyId,
}

impl Request for SwitchKey {
    /// The ID of the previously active key, which equals `to` if nothing changed.
    type Reply = KeyId;

    fn decide(&self, cx: &mut Context<'_>) -> Result<KeyId, Stop> {
        let Some(check) = cx.view.get(&key_check_record_key()) else {
            return Err(Refusal::Unavailable(text!(error_cluster_still_bootstrapping)).into());
        };
        let from = check.secret.key;
        cx.audit.action_detail = format!("key {} -> {}", from.0, self.to.0).into();
        if cx.facts.keyring.check_value(self.to).is_none() {
            return Err(Refusal::NotFound(text!(error_node_does_not_key, to = self.to.0))
                .about("key")
                .into());
        }
        if from != self.to {
            let text = cx.facts.keyring.open(Purpose::Cluster, KEY_CHECK, &check.secret)?;
            self.store(cx, KEY_CHECK, &text)?;
            let name = format!("{PIN_KEY_PREFIX}{}", from.0);
            let stored = cx.view.get(&Key::ClusterSecret(name.as_str().into())).is_some();
            if let Some(bytes) = cx.facts.keyring.pin_key(from).filter(|_| !stored) {
                self.store(cx, &name, bytes)?;
            }
        }
        cx.audit.success = true;
        Ok(from)
    }
}

impl SwitchKey {
    fn store(self, cx: &mut Context<'_>, name: &str, secret: &[u8]) -> Result<(), SealError> {
        let nonce = cx.random.bytes();
        let secret = cx.facts.keyring.seal_with_key(self.to, Purpose::Cluster, name, secret, nonce)?;
        cx.view.put(key::ClusterSecret(name.into()), ClusterSecretV1 { secret });
        Ok(())
    }
}

/// Re-encrypts the secrets in the given records with the current key, skipping any that already use it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reseal {
    pub keys: Vec<Key>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ResealCounts {
    /// Number of secrets re-encrypted.
    pub done: u64,
    /// Number of secrets left unchanged because this node cannot decrypt them.
    pub unreadable: u64,
}

impl Request for Reseal {
    type Reply = ResealCounts;
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ResealCounts, Stop> {
        let Some(check) = cx.view.get(&key_check_record_key()) else {
            return Ok(ResealCounts::default());
        };
        let current = check.secret.key;
        let mut resealed = ResealCounts::default();
        for key in &self.keys {
            let Some(record) = cx.view.get(key) else { continue };
            let (keyring, random) = (cx.facts.keyring, &mut cx.random);
            let fresh = record.reseal(key, &mut |purpose, identity, sealed| {
                if sealed.key == current {
                    return Ok(None);
                }
                let Ok(secret) = keyring.open(purpose, identity, sealed) else {
                    resealed.unreadable += 1;
                    return Ok(None);
                };
                resealed.done += 1;
                keyring.seal_with_key(current, purpose, identity, &secret, random.bytes()).map(Some)
            })?;
            if let Some(fresh) = fresh {
                cx.view.put(key.clone(), fresh);
            }
        }
        Ok(resealed)
    }
}

/// Returns the current key and the revision of the key check record, or `None` before bootstrap.
#[must_use]
pub fn current_key(state: &dyn StateRead) -> Option<(KeyId, Revision)> {
    let slot = state.record(&key_check_record_key().into())?;
    Some((key::ClusterSecret::value(slot.record)?.secret.key, slot.revision))
}

/// Returns only the revision from [`current_key`], or 0 before bootstrap.
#[must_use]
pub fn key_revision(state: &dyn StateRead) -> Revision {
    state.record_revision(&key_check_record_key().into())
}

/// Syncs a keyring with the state by activating the current key and loading the stored PIN keys.
///
/// Fails if the keyring lacks the current key or a PIN key cannot be decrypted.
pub fn sync_keyring(state: &dyn StateRead, keyring: &mut Keyring) -> Result<(), SealError> {
    let Some((current, _)) = current_key(state) else { return Ok(()) };
    // Activate the current key even if it is missing from this node's keyring, so that nothing is encrypted with a
    // different key.
    keyring.activate(current);
    if keyring.check_value(current).is_none() {
        return Err(SealError::UnknownKey(current));
    }
    for (id, secret) in stored_pin_keys(state) {
        let name = format!("{PIN_KEY_PREFIX}{}", id.0);
        let bytes = keyring.open(Purpose::Cluster, &name, &secret.secret)?;
        let bytes: &[u8; 32] =
            bytes.as_slice().try_into().map_err(|_| SealError::Corrupt(secret.secret.key))?;
        keyring.add_pin_key(id, bytes);
    }
    Ok(())
}

fn stored_pin_keys(state: &dyn StateRead) -> Vec<(KeyId, Arc<ClusterSecretV1>)> {
    let secrets = state.records(key::ClusterSecret(PIN_KEY_PREFIX.into()));
    secrets
        .filter_map(|(key, secret)| Some((KeyId(key.0.strip_prefix(PIN_KEY_PREFIX)?.parse().ok()?), secret)))
        .collect()
}

/// Finds up to `limit` records with a secret that is not encrypted with `current`, and returns their keys in order.
///
/// The scan begins at the key that follows `after`, and reads all remaining records if none match.
#[must_use]
pub fn stale_records(state: &dyn StateRead, after: Option<&Key>, current: KeyId, limit: usize) -> Vec<Key> {
    let records =
        state.records(after.cloned().unwrap_or_else(Key::first)).filter(|(key, _)| after != Some(key));
    let stale = records
        .filter_map(|(key, record)| record.sealing_keys(&key).iter().any(|id| *id != current).then_some(key));
    stale.take(limit).collect()
}

/// Counts how many secrets depend on each key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterKeyUsage {
    /// Number of sealed secrets by key.
    pub sealed: BTreeMap<KeyId, u64>,
    /// Number of PIN hashes by key.
    pub pin_counts_by_key: BTreeMap<KeyId, u64>,
    /// The cluster keys whose derived PIN key is stored. PIN hashes made with such a PIN key no longer depend on the
    /// original cluster key.
    pub pin_keys: Vec<KeyId>,
}

impl ClusterKeyUsage {
    /// Computes key usage with a full scan.
    #[must_use]
    pub fn scan(state: &dyn StateRead) -> Self {
        let mut usage = Self {
            pin_keys: stored_pin_keys(state).into_iter().map(|(id, _)| id).collect(),
            ..Self::default()
        };
        for (key, record) in state.records(Key::first()) {
            if let Some(hash) = record.pin_hash() {
                *usage.pin_counts_by_key.entry(hash.key).or_default() += 1;
            }
            for id in record.sealing_keys(&key) {
                *usage.sealed.entry(id).or_default() += 1;
            }
        }
        usage
    }

    /// Returns the keys that the state still depends on.
    pub fn required_keys(&self) -> impl Iterator<Item = KeyId> {
        let pin_key_ids = self.pin_counts_by_key.keys().filter(|id| !self.pin_keys.contains(id));
        self.sealed.keys().chain(pin_key_ids).copied().collect::<BTreeSet<_>>().into_iter()
    }
}

#[cfg(test)]
mod tests;
