//! Builds the keyring for a given state from this node's keys.
//!
//! The key file lists the keys that the node has. The replicated state says which one is current and which former PIN
//! keys are kept. The keyring is rebuilt when either changes. The file is reloaded periodically, so a running node
//! picks up new keys. A key that is removed from the file stays in memory for as long as it is needed.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tessera_core::decide::cluster::key_rotation;
use tessera_core::secret::{KeyId, Keyring};
use tessera_core::state::StateRead;
use tessera_core::state::txn::Revision;

use crate::keys::{ClusterKeys, hex};

#[derive(Debug)]
pub(crate) struct NodeKeys {
    loaded_keys: Mutex<ClusterKeys>,
    /// Incremented whenever `loaded` changes.
    generation: AtomicU64,
    /// The most recently built keyring.
    cached: ArcSwap<CachedKeyring>,
}

#[derive(Debug)]
struct CachedKeyring {
    generation: u64,
    /// Revision of the key check record; 0 until the cluster is bootstrapped.
    revision: Revision,
    ring: Arc<Keyring>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct KeyFileChanges {
    /// The IDs of the keys that were newly added to the key file.
    pub(crate) added: Vec<KeyId>,
    /// Keys that have been removed from the file but are still in memory.
    pub(crate) removed: Vec<KeyId>,
    /// Whether a key's value in the file has changed. Such changes are ignored.
    pub(crate) has_changed_key: bool,
}

impl NodeKeys {
    pub(crate) fn new(keys: ClusterKeys) -> Self {
        let ring = Arc::new(keys.keyring());
        let ready = CachedKeyring { generation: 0, revision: Revision(0), ring };
        Self {
            loaded_keys: Mutex::new(keys),
            generation: AtomicU64::new(0),
            cached: ArcSwap::from_pointee(ready),
        }
    }

    /// Returns the keyring for a state. If a key is missing, only the operations that need it fail. Use
    /// [`crate::keys::check`] to detect that case.
    pub(crate) fn keyring_for(&self, state: &dyn StateRead) -> Arc<Keyring> {
        let revision = key_rotation::key_revision(state);
        let ready = self.cached.load();
        let generation = self.generation.load(Ordering::Acquire);
        if ready.revision == revision && ready.generation == generation {
            return ready.ring.clone();
        }
        // A concurrent key change is harmless: the cached generation is then stale, so the next call rebuilds the
        // keyring.
        let mut ring = self.loaded_keys.lock().keyring();
        if let Err(error) = key_rotation::sync_keyring(state, &mut ring) {
            tracing::error!(error = %error, "this node's keys do not match the cluster");
        }
        let ring = Arc::new(ring);
        // A request that is running against an older state must not replace the cached keyring of a newer state.
        if revision >= ready.revision {
            self.cached.store(Arc::new(CachedKeyring { generation, revision, ring: ring.clone() }));
        }
        ring
    }

    /// Adds the new keys of a reloaded key file.
    pub(crate) fn update(&self, file: &ClusterKeys) -> KeyFileChanges {
        let mut loaded = self.loaded_keys.lock();
        let before: BTreeSet<KeyId> = loaded.ids().collect();
        let file_ids: BTreeSet<KeyId> = file.ids().collect();
        let has_changed_key = !loaded.merge(file);
        let added: Vec<KeyId> = file_ids.difference(&before).copied().collect();
        self.generation.fetch_add(u64::from(!added.is_empty()), Ordering::Release);
        KeyFileChanges { added, removed: before.difference(&file_ids).copied().collect(), has_changed_key }
    }

    /// Forgets keys that are no longer needed.
    pub(crate) fn forget(&self, ids: &[KeyId]) {
        let mut held = self.loaded_keys.lock();
        for id in ids {
            // Ignore the error returned for the last remaining key, which cannot be removed.
            let _ = held.remove(*id);
        }
        self.generation.fetch_add(1, Ordering::Release);
    }

    /// Returns the key list that this node announces to other nodes: `keys=1:<check value>,2:<check value>`.
    pub(crate) fn announcement(&self) -> String {
        let ring = self.loaded_keys.lock().keyring();
        let keys: Vec<String> =
            ring.key_check_values().map(|(id, check)| format!("{}:{}", id.0, hex(&check))).collect();
        format!("keys={}", keys.join(","))
    }
}

/// Parses key IDs and hex check values from an announcement. Empty for versions that do not announce keys.
pub(crate) fn parse_announcement(text: &str) -> Vec<(KeyId, String)> {
    let keys = text.split_whitespace().find_map(|word| word.strip_prefix("keys="));
    let key = |text: &str| {
        let (id, check) = text.split_once(':')?;
        Some((KeyId(id.parse().ok()?), check.to_owned()))
    };
    keys.unwrap_or_default().split(',').filter_map(key).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_announcement_round_trips() {
        let mut keys = ClusterKeys::generate().unwrap();
        keys.add().unwrap();
        let ring = keys.keyring();
        let expected: Vec<(KeyId, String)> =
            ring.key_check_values().map(|(id, check)| (id, hex(&check))).collect();
        assert_eq!(parse_announcement(&NodeKeys::new(keys).announcement()), expected);
        assert_eq!(parse_announcement(""), []);
        assert_eq!(parse_announcement("keys="), []);
        assert_eq!(
            parse_announcement("level=3 keys=1:ab,x,2:cd"),
            [(KeyId(1), "ab".into()), (KeyId(2), "cd".into())]
        );
    }

    #[test]
    fn key_removed_from_file_stays_until_forgotten() {
        let mut file = ClusterKeys::generate().unwrap();
        let keys = NodeKeys::new(file.clone());
        assert_eq!(keys.update(&file), KeyFileChanges::default());
        file.add().unwrap();
        assert_eq!(keys.update(&file).added, [KeyId(2)]);
        file.remove(KeyId(1)).unwrap();
        assert_eq!(keys.update(&file).removed, [KeyId(1)]);
        assert_eq!(parse_announcement(&keys.announcement()).len(), 2);
        keys.forget(&[KeyId(1)]);
        assert_eq!(parse_announcement(&keys.announcement()).len(), 1);
        assert_eq!(keys.update(&file), KeyFileChanges::default());
    }
}
