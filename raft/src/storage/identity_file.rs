//! The identity file, which records a data directory's owner and its admission to a cluster.
//!
//! Every new data directory gets a random *incarnation* ID, which the cluster stores for each member. A wiped node has
//! lost its acknowledged entries and votes, and its new incarnation stops it from posing as the old member. Until the
//! directory is admitted, the node rejects peer requests and does not vote.
//!
//! The random *genesis* ID is generated with the cluster and sent in every message. Two clusters created with the same
//! cluster ID therefore reject each other instead of mixing their logs.

use std::fmt::Write as _;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write as _};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use thiserror::Error;

use crate::format::ids::{WrongOwner, check_owner, parse_cluster_id};
use crate::format::type_config::{ClusterId, NodeId};
use crate::storage::disk::{FileError, io_error};
use crate::storage::wal::sync_dir;

/// Name of the file in the data directory.
const FILE: &str = "identity";
/// Exists in the data directory while a recovery replaces its files.
pub(crate) const UNFINISHED_RECOVERY: &str = "recovery";
const FIRST_LINE: &str = "tessera-identity 1";
const MAX_FILE_BYTES: u64 = 4096;

pub type RandomId = [u8; 16];

#[derive(Debug, Error)]
pub enum IdentityError {
    #[error(transparent)]
    Io(#[from] FileError),
    #[error(
        "{} is corrupt ({problem}), so this node may have lost acknowledged writes; wipe its data directory and \
         rejoin as a new node (`tessera cluster replace`)", path.display()
    )]
    Corrupt { path: PathBuf, problem: &'static str },
    #[error(transparent)]
    WrongOwner(#[from] WrongOwner),
    #[error(
        "{} is incomplete: the `identity` file is missing; if a restore was interrupted, wipe the directory and \
         restore again; otherwise this node has lost state and must not vote, so wipe the directory and rejoin as a \
         new node (`tessera cluster replace {node}`)", path.display()
    )]
    NoIdentity { path: PathBuf, node: NodeId },
    #[error(
        "{} is incomplete: {missing} is missing, so this node has lost acknowledged writes and must not vote; \
         wipe the whole directory and rejoin as a new node (`tessera cluster replace {node}`)", path.display()
    )]
    Incomplete { path: PathBuf, missing: &'static str, node: NodeId },
    #[error("the recovery of {} is not finished; run `tessera cluster recover` again, and delete nothing", .0.display())]
    UnfinishedRecovery(PathBuf),
    #[error("failed to get random bytes from the operating system")]
    NoRandomness,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Admission {
    genesis: RandomId,
    /// Whether this node created the cluster.
    is_founder: bool,
}

/// The identity of a data directory.
#[derive(Debug)]
pub(crate) struct NodeIdentity {
    path: PathBuf,
    cluster: ClusterId,
    node: NodeId,
    incarnation: RandomId,
    admission: OnceLock<Admission>,
    /// Whether another cluster has contacted this node as one of its members.
    claimed: AtomicBool,
}

pub(crate) fn random_id() -> Result<RandomId, IdentityError> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|_| IdentityError::NoRandomness)?;
    Ok(bytes)
}

fn hex(bytes: &RandomId) -> String {
    format!("{:032x}", u128::from_be_bytes(*bytes))
}

fn unhex(text: &str) -> Option<RandomId> {
    parse_cluster_id(text).map(|id| id.0.to_be_bytes())
}

impl NodeIdentity {
    fn new(path: PathBuf, cluster: ClusterId, node: NodeId, incarnation: RandomId) -> Self {
        Self { path, cluster, node, incarnation, admission: OnceLock::new(), claimed: AtomicBool::new(false) }
    }

    /// Marks a restored data directory as belonging to the first node of a new cluster. Until this is called,
    /// [`Self::open`] rejects the directory as incomplete.
    pub(crate) fn create_for_first_node(
        dir: &Path,
        cluster: ClusterId,
        node: NodeId,
    ) -> Result<(), IdentityError> {
        Self::new(dir.join(FILE), cluster, node, random_id()?).admit(random_id()?, true)
    }

    /// Reads the identity of a data directory, or creates one in an empty directory. Call it before opening anything
    /// else there.
    pub(crate) fn open(dir: &Path, cluster: ClusterId, node: NodeId) -> Result<Arc<Self>, IdentityError> {
        fs::create_dir_all(dir).map_err(io_error("create", dir))?;
        let path = dir.join(FILE);
        let has_log = has_log(dir).map_err(io_error("read", dir))?;
        let identity = match Self::read(dir)? {
            Some(identity) => identity,
            None => {
                if has_log {
                    return Err(IdentityError::NoIdentity { path: dir.to_owned(), node });
                }
                let fresh = Self::new(path, cluster, node, random_id()?);
                fresh.write(None)?;
                fresh
            }
        };
        check_owner(&identity.path, (cluster, node), (identity.cluster, identity.node))?;
        if identity.admission.get().is_some() && !has_log {
            let (path, missing) = (dir.to_owned(), "the write-ahead log");
            return Err(IdentityError::Incomplete { path, missing, node });
        }
        Ok(Arc::new(identity))
    }

    /// Reads the identity of a data directory, whoever owns it.
    pub(crate) fn read(dir: &Path) -> Result<Option<Self>, IdentityError> {
        if dir.join(UNFINISHED_RECOVERY).exists() {
            return Err(IdentityError::UnfinishedRecovery(dir.to_owned()));
        }
        let (path, mut text) = (dir.join(FILE), String::new());
        match File::open(&path).and_then(|file| file.take(MAX_FILE_BYTES).read_to_string(&mut text)) {
            Ok(_) => Self::parse(path.clone(), &text)
                .map(Some)
                .map_err(|problem| IdentityError::Corrupt { path, problem }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(io_error("read", &path)(error).into()),
        }
    }

    /// Writes this node's identity after a recovery to `dir`. The new genesis ID shuts out the old nodes. The node is
    /// not a founder, because a lone founder stops when another cluster claims it.
    pub(crate) fn write_recovered(&self, dir: &Path, cluster: ClusterId) -> Result<(), IdentityError> {
        Self::new(dir.join(FILE), cluster, self.node, self.incarnation).admit(random_id()?, false)
    }

    pub(crate) const fn owner(&self) -> (ClusterId, NodeId) {
        (self.cluster, self.node)
    }

    fn file_contents(&self, admission: Option<Admission>) -> String {
        let mut text = format!(
            "{FIRST_LINE}\ncluster {}\nnode {}\nincarnation {}\n",
            self.cluster,
            self.node,
            hex(&self.incarnation)
        );
        if let Some(admission) = admission {
            let role = if admission.is_founder { "founder" } else { "joined" };
            // Writing to a string cannot fail.
            let _ = writeln!(text, "genesis {}\nrole {role}", hex(&admission.genesis));
        }
        let _ = writeln!(text, "check {:08x}", crc32fast::hash(text.as_bytes()));
        text
    }

    fn parse(path: PathBuf, text: &str) -> Result<Self, &'static str> {
        let (body, check) = text.rsplit_once("check ").ok_or("missing checksum line")?;
        if check.trim_end() != format!("{:08x}", crc32fast::hash(body.as_bytes())) {
            return Err("checksum mismatch");
        }
        let mut lines = body.lines();
        if lines.next() != Some(FIRST_LINE) {
            return Err("unsupported format version");
        }
        let mut next = |word: &str| lines.next()?.strip_prefix(word)?.strip_prefix(' ');
        let cluster = next("cluster").and_then(parse_cluster_id).ok_or("missing or invalid cluster id")?;
        let node = next("node").and_then(|text| text.parse().ok()).ok_or("missing or invalid node id")?;
        let incarnation = next("incarnation").and_then(unhex).ok_or("missing or invalid incarnation")?;
        let admission = OnceLock::new();
        if let Some(genesis) = next("genesis") {
            let genesis = unhex(genesis).ok_or("invalid genesis id")?;
            let founder = next("role").ok_or("missing role")? == "founder";
            let _ = admission.set(Admission { genesis, is_founder: founder });
        }
        Ok(Self { admission, ..Self::new(path, cluster, node, incarnation) })
    }

    /// Replaces the file atomically and durably.
    fn write(&self, admission: Option<Admission>) -> Result<(), IdentityError> {
        let temp_path = self.path.with_extension("new");
        let attempt = || {
            let mut file =
                OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&temp_path)?;
            file.write_all(self.file_contents(admission).as_bytes())?;
            file.sync_all()?;
            fs::rename(&temp_path, &self.path)?;
            self.path.parent().map_or(Ok(()), sync_dir)
        };
        Ok(attempt().map_err(io_error("write", &self.path))?)
    }

    /// Durably records admission to a cluster. Later calls have no effect.
    pub(crate) fn admit(&self, genesis: RandomId, founder: bool) -> Result<(), IdentityError> {
        if self.admission.get().is_some() {
            return Ok(());
        }
        let admission = Admission { genesis, is_founder: founder };
        self.write(Some(admission))?;
        // Only one task calls this, and a concurrent call would set the same value.
        let _ = self.admission.set(admission);
        Ok(())
    }

    pub(crate) fn incarnation(&self) -> RandomId {
        self.incarnation
    }

    /// Returns the cluster's genesis ID, or `None` before admission.
    pub(crate) fn genesis(&self) -> Option<RandomId> {
        self.admission.get().map(|admission| admission.genesis)
    }

    /// Records that a member of another cluster has contacted this node.
    pub(crate) fn mark_claimed(&self) {
        self.claimed.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_claimed(&self) -> bool {
        self.claimed.load(Ordering::Relaxed)
    }

    pub(crate) fn is_founder(&self) -> bool {
        self.admission.get().is_some_and(|admission| admission.is_founder)
    }
}

/// Returns true if `dir` contains a write-ahead log or a snapshot.
fn has_log(dir: &Path) -> io::Result<bool> {
    let is_non_empty = |name: &str| match fs::read_dir(dir.join(name)) {
        Ok(mut entries) => Ok(entries.next().is_some()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    };
    Ok(dir.join("wal.mark").exists() || is_non_empty("wal")? || is_non_empty("snapshots")?)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: ClusterId = ClusterId(7);

    fn open(dir: &Path) -> Result<Arc<NodeIdentity>, IdentityError> {
        NodeIdentity::open(dir, CLUSTER, 4)
    }

    #[test]
    fn identity_persists_and_is_admitted_once() {
        let dir = tempfile::tempdir().unwrap();
        let fresh = open(dir.path()).unwrap();
        assert_eq!((fresh.genesis(), fresh.is_founder()), (None, false));
        let reopened = open(dir.path()).unwrap();
        assert_eq!(reopened.incarnation(), fresh.incarnation());
        reopened.admit([3; 16], true).unwrap();
        reopened.admit([4; 16], false).unwrap();
        fs::write(dir.path().join("wal.mark"), "").unwrap();
        let later = open(dir.path()).unwrap();
        assert_eq!((later.genesis(), later.is_founder()), (Some([3; 16]), true));
        assert_eq!(later.incarnation(), fresh.incarnation());
    }

    #[test]
    fn incarnations_are_unique() {
        let (one, two) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        assert_ne!(open(one.path()).unwrap().incarnation(), open(two.path()).unwrap().incarnation());
    }

    #[test]
    fn partially_wiped_directory_is_rejected() {
        let dir = tempfile::tempdir().unwrap();
        open(dir.path()).unwrap().admit([3; 16], false).unwrap();
        let error = open(dir.path()).unwrap_err();
        assert!(matches!(error, IdentityError::Incomplete { .. }), "{error}");
        assert!(error.to_string().contains("tessera cluster replace 4"), "{error}");
        fs::remove_file(dir.path().join("identity")).unwrap();
        fs::create_dir_all(dir.path().join("snapshots/x")).unwrap();
        assert!(matches!(open(dir.path()), Err(IdentityError::NoIdentity { .. })));
    }

    #[test]
    fn wrong_owner_and_corruption_are_rejected() {
        let dir = tempfile::tempdir().unwrap();
        open(dir.path()).unwrap();
        for (cluster, node) in [(ClusterId(8), 4), (CLUSTER, 5)] {
            let error = NodeIdentity::open(dir.path(), cluster, node).unwrap_err();
            assert!(matches!(error, IdentityError::WrongOwner(WrongOwner { found_node: 4, .. })), "{error}");
        }
        let path = dir.path().join("identity");
        let good = fs::read(&path).unwrap();
        // Skip the trailing newline, which the checksum does not cover.
        for at in 0..good.len() - 1 {
            let mut bad = good.clone();
            bad[at] ^= 1;
            fs::write(&path, bad).unwrap();
            assert!(open(dir.path()).is_err(), "byte {at}");
        }
    }
}
