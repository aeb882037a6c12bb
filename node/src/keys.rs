//! The node's keys: the cluster key file and its wrapping, other files with secrets, and the source of random bytes.
//!
//! The cluster key file is the only secret that is never written to the Raft log. It is a text file with a version
//! line, the ID of the active key, and one line per key:
//!
//! ```text
//! tessera-cluster-key 1
//! active 2
//! key 1 <64 hexadecimal digits>
//! key 2 <64 hexadecimal digits>
//! ```
//!
//! Empty lines and lines starting with `#` are ignored. The `active` line names the key a new cluster begins with;
//! afterwards the current key is replicated (`tessera key rotate`). Older keys stay in the file until nothing is sealed
//! under them any more. All nodes of a cluster have the same file. Errors never include any of its content.
//!
//! The file may be wrapped by an HSM or KMS; see [`StoredKeys`].

pub mod entropy;
pub mod jose;
pub mod key_wrap;
pub(crate) mod keyring;
pub mod secret_file;
mod stored;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::path::{Path, PathBuf};

use tessera_core::record::{Key, Record};
use tessera_core::secret::{KeyId, Keyring, Purpose, constant_time_eq};
use tessera_core::state::StateRead;
use zeroize::Zeroizing;

use self::entropy::NoEntropy;
use self::key_wrap::WrapError;
pub use self::stored::{StoredKeys, WrappedKeys};

const FIRST_LINE: &str = "tessera-cluster-key 1";
const KEY_BYTES: usize = 32;
const FILE_BYTES_MAX: u64 = 64 * 1024;
/// The replicated secret used to check that a node has the cluster's key.
const KEY_CHECK: &str = "key-check";

/// Identifies each key without revealing it.
pub type CheckValues = BTreeMap<KeyId, [u8; 8]>;

/// The keys in a cluster key file.
#[derive(Clone, derive_more::Debug)]
#[debug("ClusterKeys({} keys, active {})", keys.len(), active.0)]
pub struct ClusterKeys {
    keys: BTreeMap<KeyId, Zeroizing<[u8; KEY_BYTES]>>,
    active: KeyId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyLineProblem {
    #[error("the first line must be 'tessera-cluster-key 1'")]
    Version,
    #[error("expected a line starting with 'active' or 'key'")]
    UnknownKeyword,
    #[error("the key id must be a positive number")]
    InvalidKeyId,
    #[error("the key must be 64 hexadecimal digits")]
    Key,
    /// A second key with the same id, or a second `active` line.
    #[error("duplicate entry")]
    Duplicate,
    /// The key file has no `active` line, or no key has the ID given in that line.
    #[error("the 'active' line is missing or invalid")]
    NoActiveKey,
    #[error("the wrapped keys that start here are corrupt or incomplete")]
    CorruptWrapping,
}

#[derive(Debug, thiserror::Error)]
pub enum KeyFileError {
    /// The file cannot be read or written, or other users can access it.
    #[error(transparent)]
    File(#[from] secret_file::FileError),
    #[error("key file {path}, line {line}: {problem}")]
    InvalidLine {
        path: PathBuf,
        /// 1-based line number.
        line: usize,
        problem: KeyLineProblem,
    },
    /// There is no `active` line, or the key that it names is not in the file.
    #[error("key file {path}: no usable 'active' line")]
    NoActiveKey { path: PathBuf },
    #[error("failed to wrap the cluster key file")]
    Wrap(#[source] WrapError),
    #[error("failed to unwrap the cluster key file")]
    Unwrap(#[source] WrapError),
    #[error(transparent)]
    NoEntropy(#[from] NoEntropy),
}

/// Whether a node's keys match the cluster's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyCheck {
    Match,
    /// The cluster key does not match, so the node must not serve requests.
    Mismatch,
    /// There is no key check record yet: the cluster is not bootstrapped, or this node has not caught up.
    Unknown,
}

impl ClusterKeys {
    /// Generates a single random key with ID 1.
    pub fn generate() -> Result<Self, NoEntropy> {
        let mut keys = Self { keys: BTreeMap::new(), active: KeyId(0) };
        keys.active = keys.add()?;
        Ok(keys)
    }

    /// Adds a new random key without changing which key is active.
    pub fn add(&mut self) -> Result<KeyId, NoEntropy> {
        let newest = self.keys.last_key_value().map_or(0, |(id, _)| id.0);
        let id = KeyId(newest.saturating_add(1));
        self.keys.insert(id, Zeroizing::new(entropy::bytes()?));
        Ok(id)
    }

    /// Removes a key. If it was active, the newest remaining key becomes active.
    ///
    /// # Errors
    /// Fails if there is no such key or it is the only one.
    pub fn remove(&mut self, id: KeyId) -> Result<(), &'static str> {
        if !self.keys.contains_key(&id) {
            return Err("is not in this file");
        }
        let Some(newest) = self.keys.keys().rev().find(|other| **other != id).copied() else {
            return Err("is the only key in this file");
        };
        self.keys.remove(&id);
        if self.active == id {
            self.active = newest;
        }
        Ok(())
    }

    pub fn ids(&self) -> impl Iterator<Item = KeyId> {
        self.keys.keys().copied()
    }

    /// Adds the keys from `other`, keeping existing ones. Returns false if the two sets contain different keys under
    /// the same ID.
    pub(crate) fn merge(&mut self, other: &Self) -> bool {
        let mut same = true;
        for (id, key) in &other.keys {
            let known = self.keys.entry(*id).or_insert_with(|| key.clone());
            same &= constant_time_eq(known.as_slice(), key.as_slice());
        }
        same
    }

    /// Returns the ID of the key that encrypts new secrets.
    #[must_use]
    pub const fn active(&self) -> KeyId {
        self.active
    }

    /// Parses a key file. The error includes the line number.
    pub(crate) fn parse(text: &str) -> Result<Self, (usize, KeyLineProblem)> {
        let mut lines = significant_lines(text);
        match lines.next() {
            Some((_, FIRST_LINE)) => {}
            other => return Err((other.map_or(1, |(line, _)| line), KeyLineProblem::Version)),
        }
        let mut found = Self { keys: BTreeMap::new(), active: KeyId(0) };
        for (line, text) in lines {
            found.add_line(text).map_err(|problem| (line, problem))?;
        }
        if found.keys.contains_key(&found.active) { Ok(found) } else { Err((1, KeyLineProblem::NoActiveKey)) }
    }

    fn add_line(&mut self, text: &str) -> Result<(), KeyLineProblem> {
        let mut words = text.split_ascii_whitespace();
        let word = words.next().unwrap_or_default();
        let id = |words: &mut std::str::SplitAsciiWhitespace<'_>| {
            let id = words.next().and_then(|id| id.parse().ok()).filter(|id| *id > 0);
            id.map(KeyId).ok_or(KeyLineProblem::InvalidKeyId)
        };
        match word {
            "active" => {
                if self.active != KeyId(0) {
                    return Err(KeyLineProblem::Duplicate);
                }
                self.active = id(&mut words)?;
            }
            "key" => {
                let id = id(&mut words)?;
                let key = words.next().and_then(from_hex).ok_or(KeyLineProblem::Key)?;
                if self.keys.insert(id, key).is_some() {
                    return Err(KeyLineProblem::Duplicate);
                }
            }
            _ => return Err(KeyLineProblem::UnknownKeyword),
        }
        if words.next().is_some() { Err(KeyLineProblem::Key) } else { Ok(()) }
    }

    /// Writes a new plain key file; see [`StoredKeys::create`].
    pub fn create(&self, path: &Path) -> Result<(), KeyFileError> {
        StoredKeys::Plain(self.clone()).create(path)
    }

    #[must_use]
    pub fn check_values(&self) -> CheckValues {
        self.keyring().key_check_values().collect()
    }

    /// Serializes the keys in key file format.
    #[must_use]
    pub fn text(&self) -> Zeroizing<String> {
        let mut text = Zeroizing::new(String::with_capacity(4096));
        text.push_str(
            "# Tessera cluster key file: the same on every node. Anyone with this file and a data directory\n",
        );
        text.push_str(
            "# can read every seed; without it, the seeds are lost. Keep a copy in a safe place.\n",
        );
        text.push_str(FIRST_LINE);
        // Writing to a string does not fail.
        let _ = writeln!(text, "\nactive {}", self.active.0);
        for (id, key) in &self.keys {
            let _ = write!(text, "key {} ", id.0);
            data_encoding::HEXLOWER.encode_append(key.as_slice(), &mut text);
            text.push('\n');
        }
        text
    }

    #[must_use]
    pub fn keyring(&self) -> Keyring {
        let mut ring = Keyring::empty(self.active);
        for (id, key) in &self.keys {
            ring.add(*id, key);
        }
        ring
    }
}

/// Returns the lines that are neither empty nor comments, with their 1-based numbers.
pub(crate) fn significant_lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
    (1..).zip(lines).filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
}

/// Checks the keyring against the replicated key check record.
#[must_use]
pub fn check(state: &dyn StateRead, keyring: &Keyring) -> KeyCheck {
    let Some(slot) = state.record(&Key::ClusterSecret(KEY_CHECK.into())) else { return KeyCheck::Unknown };
    let Record::ClusterSecret(secret) = slot.record else { return KeyCheck::Mismatch };
    // The encryption is authenticated, so only the right key can decrypt the record.
    match keyring.open(Purpose::Cluster, KEY_CHECK, &secret.secret) {
        Ok(_) => KeyCheck::Match,
        Err(_) => KeyCheck::Mismatch,
    }
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    data_encoding::HEXLOWER.encode(bytes)
}

pub(crate) fn from_hex(text: &str) -> Option<Zeroizing<[u8; KEY_BYTES]>> {
    let digits = text.as_bytes();
    if digits.len() != 2 * KEY_BYTES {
        return None;
    }
    let mut key = Zeroizing::new([0; KEY_BYTES]);
    data_encoding::HEXLOWER_PERMISSIVE.decode_mut(digits, &mut *key).ok()?;
    Some(key)
}

/// Returns true if the key file does not exist.
#[must_use]
pub fn is_missing(error: &KeyFileError) -> bool {
    matches!(error, KeyFileError::File(file) if file.kind() == io::ErrorKind::NotFound)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn load(path: &Path) -> Result<ClusterKeys, KeyFileError> {
        StoredKeys::read(path)?.open(None)
    }

    const KEY_1_HEX: &str = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
    const SECOND_KEY_HEX: &str = "FFEEDDCCBBAA99887766554433221100ffeeddccbbaa99887766554433221100";

    fn write(text: &str, mode: u32) -> (tempfile::TempDir, PathBuf) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("cluster.key");
        std::fs::write(&path, text).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode)).unwrap();
        (dir, path)
    }

    #[test]
    fn key_file_round_trips() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("cluster.key");
        let mut keys = ClusterKeys::generate().unwrap();
        assert_eq!(keys.add().unwrap(), KeyId(2));
        keys.create(&path).unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        let loaded = load(&path).unwrap();
        assert_eq!(loaded.active(), KeyId(1), "a new key must not be active before rotation");
        for id in [KeyId(1), KeyId(2)] {
            assert_eq!(loaded.keyring().check_value(id), keys.keyring().check_value(id));
        }
        assert_ne!(keys.keyring().check_value(KeyId(1)), keys.keyring().check_value(KeyId(2)));
        assert!(keys.create(&path).is_err(), "an existing key file must never be overwritten");
    }

    #[test]
    fn last_remaining_key_cannot_be_removed() {
        let mut keys = ClusterKeys::generate().unwrap();
        assert!(keys.remove(KeyId(1)).is_err(), "the only key must not be removable");
        keys.add().unwrap();
        keys.add().unwrap();
        assert!(keys.remove(KeyId(9)).is_err());
        keys.remove(KeyId(1)).unwrap();
        assert_eq!((keys.active(), keys.ids().collect::<Vec<_>>()), (KeyId(3), vec![KeyId(2), KeyId(3)]));
        assert_eq!(keys.add().unwrap(), KeyId(4), "key IDs should keep increasing");
    }

    #[test]
    fn merge_adds_new_keys_and_detects_changed_ones() {
        let mut keys = ClusterKeys::generate().unwrap();
        let before = keys.keyring().check_value(KeyId(1));
        let mut file = ClusterKeys { keys: keys.keys.clone(), active: KeyId(1) };
        file.add().unwrap();
        assert!(keys.merge(&file));
        assert_eq!(keys.ids().count(), 2);
        let mut other = ClusterKeys::generate().unwrap();
        other.add().unwrap();
        assert!(!keys.merge(&other), "key 1 differs between the files");
        assert_eq!(keys.keyring().check_value(KeyId(1)), before);
    }

    #[test]
    fn parses_the_documented_format() {
        let text =
            format!("# note\n\ntessera-cluster-key 1\nactive 2\nkey 1 {KEY_1_HEX}\nkey 2 {SECOND_KEY_HEX}\n");
        let (_dir, path) = write(&text, 0o400);
        let keys = load(&path).unwrap();
        let expected: [u8; 32] = std::array::from_fn(|index| u8::try_from(index).unwrap());
        let same = Keyring::new(KeyId(1), &expected);
        assert_eq!(keys.keyring().check_value(KeyId(1)), same.check_value(KeyId(1)));
        assert_eq!(keys.keyring().active(), KeyId(2));
    }

    #[test]
    fn key_file_with_loose_permissions_is_rejected() {
        for mode in [0o620, 0o604, 0o660, 0o644] {
            let (_dir, path) = write(&format!("tessera-cluster-key 1\nactive 1\nkey 1 {KEY_1_HEX}\n"), mode);
            let error = load(&path).unwrap_err();
            assert!(error.to_string().contains("chmod 600"), "{mode:o}: {error}");
        }
    }

    #[test]
    fn errors_name_the_line_and_never_the_content() {
        let short = &KEY_1_HEX[..62];
        let cases = [
            (format!("key 1 {KEY_1_HEX}\n"), 1, KeyLineProblem::Version),
            (String::new(), 1, KeyLineProblem::Version),
            (format!("tessera-cluster-key 2\nkey 1 {KEY_1_HEX}\n"), 1, KeyLineProblem::Version),
            (format!("tessera-cluster-key 1\nactive 1\nkey 1 {short}\n"), 3, KeyLineProblem::Key),
            (format!("tessera-cluster-key 1\nactive 1\nkey 1 {short}zz\n"), 3, KeyLineProblem::Key),
            (format!("tessera-cluster-key 1\nactive 1\nkey 1 {KEY_1_HEX} x\n"), 3, KeyLineProblem::Key),
            (
                format!("tessera-cluster-key 1\nactive 1\nkey 0 {KEY_1_HEX}\n"),
                3,
                KeyLineProblem::InvalidKeyId,
            ),
            (
                format!("tessera-cluster-key 1\nactive one\nkey 1 {KEY_1_HEX}\n"),
                2,
                KeyLineProblem::InvalidKeyId,
            ),
            (
                format!("tessera-cluster-key 1\nactive 1\nkee 1 {KEY_1_HEX}\n"),
                3,
                KeyLineProblem::UnknownKeyword,
            ),
            (
                format!("tessera-cluster-key 1\nactive 1\nkey 1 {KEY_1_HEX}\nkey 1 {SECOND_KEY_HEX}\n"),
                4,
                KeyLineProblem::Duplicate,
            ),
        ];
        for (text, expected_line, expected) in cases {
            let (_dir, path) = write(&text, 0o600);
            let error = load(&path).unwrap_err();
            assert!(!format!("{error} {error:?}").contains("000102"), "{error:?}");
            let KeyFileError::InvalidLine { line, problem, .. } = error else { panic!("{error}") };
            assert_eq!((line, problem), (expected_line, expected));
        }
        let (_dir, path) = write(&format!("tessera-cluster-key 1\nactive 3\nkey 1 {KEY_1_HEX}\n"), 0o600);
        assert!(matches!(load(&path), Err(KeyFileError::NoActiveKey { .. })));
        assert!(is_missing(&load(Path::new("/nonexistent/cluster.key")).unwrap_err()));
    }
}
