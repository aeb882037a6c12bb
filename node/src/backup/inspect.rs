//! Reads a backup's header and contents, and checks that the given keys decrypt every secret.

use std::collections::BTreeMap;
use std::path::Path;

use tessera_core::record::{Key, Record};
use tessera_core::secret::{KeyId, Keyring};
use tessera_raft::recovery::backup_archive::{ArchiveHeader, ArchiveKey};

use super::{BackupError, BackupSecret, archive_error, open};
use crate::keys::key_wrap::WrapMethod;
use crate::keys::{CheckValues, ClusterKeys, StoredKeys, hex};

/// Summary of a backup that has been fully read and verified.
#[derive(Clone, Debug)]
pub struct BackupContents {
    pub header: ArchiveHeader,
    /// Number of records by kind.
    pub counts: BTreeMap<&'static str, u64>,
    /// Ids of the keys in the included cluster key file; `None` if none is included.
    pub included_keys: Option<Vec<KeyId>>,
    /// How the included key file is wrapped, if it is.
    pub wrap_method: Option<WrapMethod>,
    /// Whether decryption of the secrets was attempted. Of wrapped keys, only the check values are compared.
    pub secrets_checked: bool,
    /// The cluster keys that the backup requires.
    pub keys: Vec<KeyReport>,
}

impl BackupContents {
    /// Checks that the given or included keys decrypt every secret in the backup.
    ///
    /// # Errors
    /// [`BackupError::WrongKeys`] names the key that is missing or fails to decrypt a secret.
    pub fn require_keys(&self) -> Result<(), BackupError> {
        for key in self.keys.iter().filter(|key| key.sealed > 0) {
            if !key.is_available {
                return Err(BackupError::WrongKeys(format!(
                    "the cluster key file is missing key {}, which is needed to decrypt secrets in the backup",
                    key.id.0
                )));
            }
            if key.unreadable_count > 0 {
                return Err(BackupError::WrongKeys(format!(
                    "failed to decrypt {} secrets in the backup with key {}",
                    key.unreadable_count, key.id.0
                )));
            }
        }
        Ok(())
    }
}

/// A cluster key that a backup requires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyReport {
    pub id: KeyId,
    /// Number of secrets encrypted with this key.
    pub sealed: u64,
    /// Number of PIN hashes that use this key.
    pub pin_count: u64,
    /// The key's hex check value, as printed by `tessera key status` and `tessera key show`.
    pub check: String,
    /// Whether the key was supplied by the caller or included in the backup.
    pub is_available: bool,
    /// Number of corrupt secrets, which fail to decrypt although the key is available.
    pub unreadable_count: u64,
}

/// Reads a whole backup. Decrypts every secret if `keys` is given or the file includes plain keys.
///
/// # Errors
/// Fails if the secret is wrong, the file is corrupt or truncated, or `keys` belong to another cluster.
pub fn inspect(
    path: &Path,
    secret: &BackupSecret,
    keys: Option<&ClusterKeys>,
) -> Result<BackupContents, BackupError> {
    let mut backup = open(path, secret)?;
    let header = backup.archive.header().clone();
    let included = backup.keys.take();
    let plain = if let Some(StoredKeys::Plain(keys)) = &included { Some(keys) } else { None };
    let ring = keys.or(plain).map(ClusterKeys::keyring);
    let included_checks = included.as_ref().map(StoredKeys::check_values);
    let available =
        keys.map(ClusterKeys::check_values).or_else(|| included_checks.clone()).unwrap_or_default();
    check_keys(&header, &available)?;
    let mut counts = BTreeMap::new();
    let mut unreadable: BTreeMap<KeyId, u64> = BTreeMap::new();
    while let Some((key, slot)) = backup.archive.next_record().map_err(archive_error(path))? {
        *counts.entry(key.label()).or_default() += 1;
        if let Some(ring) = &ring {
            count_unreadable(&key, &slot.record, ring, &mut unreadable);
        }
    }
    let report = |key: &ArchiveKey| {
        let id = KeyId(key.id);
        KeyReport {
            id,
            sealed: key.sealed,
            pin_count: key.pins,
            check: hex(&key.check),
            is_available: available.contains_key(&id),
            unreadable_count: unreadable.get(&id).copied().unwrap_or_default(),
        }
    };
    let included_keys = included_checks.map(|checks| checks.into_keys().collect());
    Ok(BackupContents {
        keys: header.keys.iter().map(report).collect(),
        header,
        counts,
        included_keys,
        wrap_method: included.as_ref().and_then(StoredKeys::wrap_method),
        secrets_checked: ring.is_some(),
    })
}

/// Checks that the given keys match the ones used to write the archive. A missing key is not an error here.
fn check_keys(header: &ArchiveHeader, available: &CheckValues) -> Result<(), BackupError> {
    for key in &header.keys {
        if let Some(check_value) = available.get(&KeyId(key.id))
            && !key.check.is_empty()
            && check_value.as_slice() != key.check
        {
            return Err(BackupError::WrongKeys(format!(
                "key {} in the cluster key file does not match the backup: its check value is {}, expected {}",
                key.id,
                hex(check_value),
                hex(&key.check)
            )));
        }
    }
    Ok(())
}

fn count_unreadable(key: &Key, record: &Record, ring: &Keyring, unreadable: &mut BTreeMap<KeyId, u64>) {
    // The callback only reads each secret, so the call cannot fail.
    let _ = record.reseal(key, &mut |purpose, identity, sealed| {
        if ring.check_value(sealed.key).is_some() && ring.open(purpose, identity, sealed).is_err() {
            *unreadable.entry(sealed.key).or_default() += 1;
        }
        Ok::<_, std::convert::Infallible>(None)
    });
}
