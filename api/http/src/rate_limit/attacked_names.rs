//! Remembers whose name is being guessed at. A name is throttled before it is looked up, so this is the only way to let
//! its owner through without a directory lookup for each of the attacker's requests.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tessera_core::user::Owner;

/// When the map is full it is cleared. The next failure that is not throttled restores a name.
const NAMES_MAX: usize = 10_000;

/// Maps the hash of a submitted name to its user.
#[derive(Debug, Default)]
pub(crate) struct AttackedNames(Mutex<BTreeMap<[u8; 16], Owner>>);

impl AttackedNames {
    pub(crate) fn insert(&self, name: [u8; 16], owner: Owner) {
        let mut owners = self.0.lock();
        if owners.len() >= NAMES_MAX {
            owners.clear();
        }
        owners.insert(name, owner);
    }

    pub(crate) fn owner(&self, name: [u8; 16]) -> Option<Owner> {
        self.0.lock().get(&name).cloned()
    }
}
