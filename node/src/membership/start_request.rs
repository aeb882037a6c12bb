//! An operator's instruction to a node with an empty data directory: create a cluster or join one.
//!
//! `tessera cluster init` and `tessera cluster join` write a small file to the data directory, where the waiting node
//! finds it. Anyone who can write to that directory already controls the node, so no further authentication is needed.
//! Using a file also means that a node without a cluster, and thus without administrators, does not have to accept
//! commands over the network.

use std::io;
use std::path::{Path, PathBuf};

use tessera_core::secret::SecretText;

use crate::keys::secret_file::{self, FileError, io_error};

const FIRST_LINE: &str = "tessera-start 1";
const REFUSAL_FILE: &str = "start-refused";
const REMOVAL_MARKER: &str = "removed";
const BYTES_MAX: u64 = 16 * 1024;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StartRequest {
    /// Create a new cluster.
    Init,
    Join {
        /// `host:port` addresses of cluster members.
        peers: Vec<String>,
        /// The join token issued for this node's ID.
        token: SecretText,
    },
}

fn path(data_dir: &Path) -> PathBuf {
    data_dir.join("start-request")
}

impl StartRequest {
    /// Writes the request to a data directory, replacing any earlier request and clearing any saved refusal reason.
    pub fn write(&self, data_dir: &Path) -> Result<(), FileError> {
        secret_file::create_private_dir(data_dir).map_err(io_error("write", data_dir))?;
        record_refusal(data_dir, None)?;
        let mut text = format!("{FIRST_LINE}\n");
        match self {
            Self::Init => text.push_str("init\n"),
            Self::Join { peers, token } => {
                text.push_str(&format!("join {}\n", token.expose()));
                text.extend(peers.iter().map(|peer| format!("peer {peer}\n")));
            }
        }
        secret_file::replace_secret(&path(data_dir), text.as_bytes())
    }

    /// Reads the start request from the data directory. Returns `None` if there is no request.
    pub fn read(data_dir: &Path) -> Result<Option<Self>, FileError> {
        let path = path(data_dir);
        let content = match secret_file::read_secret(&path, BYTES_MAX) {
            Ok(content) => content,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };
        let request = std::str::from_utf8(&content).ok().and_then(Self::parse);
        let problem = "the file was not written by `tessera cluster`";
        request
            .map(Some)
            .ok_or_else(|| io_error("read", &path)(io::Error::new(io::ErrorKind::InvalidData, problem)))
    }

    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines();
        if lines.next()? != FIRST_LINE {
            return None;
        }
        let command = lines.next()?;
        if command == "init" {
            return Some(Self::Init);
        }
        let token = SecretText::from(command.strip_prefix("join ")?);
        let peers = lines.map(|line| line.strip_prefix("peer ").map(str::to_owned));
        Some(Self::Join { peers: peers.collect::<Option<_>>()?, token })
    }

    /// Removes a completed request.
    pub fn remove(data_dir: &Path) -> Result<(), FileError> {
        remove_if_present(path(data_dir))
    }
}

fn remove_if_present(path: PathBuf) -> Result<(), FileError> {
    secret_file::remove_if_present(&path).map_err(|source| FileError::Io { action: "remove", path, source })
}

/// Returns true if the data directory already belongs to a cluster.
#[must_use]
pub fn is_admitted(data_dir: &Path) -> bool {
    let identity = std::fs::read_to_string(data_dir.join("identity")).unwrap_or_default();
    identity.lines().any(|line| line.starts_with("genesis "))
        || tessera_raft::recovery::recover::is_unfinished(data_dir)
}

/// Returns the saved rejection reason, if any. Used by the CLI on the same machine.
#[must_use]
pub fn read_refusal(data_dir: &Path) -> Option<String> {
    let content = secret_file::read_secret(&data_dir.join(REFUSAL_FILE), BYTES_MAX).ok()?;
    String::from_utf8(content.to_vec()).ok()
}

/// Saves or clears the rejection reason.
pub(crate) fn record_refusal(data_dir: &Path, reason: Option<&str>) -> Result<(), FileError> {
    let path = data_dir.join(REFUSAL_FILE);
    let Some(reason) = reason else { return remove_if_present(path) };
    secret_file::replace_secret(&path, reason.as_bytes())
}

/// Returns true if the directory is marked as removed from its cluster, and is therefore unusable. A node that was
/// down during its removal has no such mark.
#[must_use]
pub fn was_removed(data_dir: &Path) -> bool {
    data_dir.join(REMOVAL_MARKER).exists()
}

/// Marks the node as removed, so that it can be replaced even when no other node is reachable.
pub(crate) fn record_removal(data_dir: &Path) -> Result<(), FileError> {
    secret_file::replace_secret(&data_dir.join(REMOVAL_MARKER), b"removed from the cluster, for ever\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_is_written_read_and_removed() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("data");
        let join = StartRequest::Join {
            peers: vec!["otp1:7580".into(), "[::1]:7580".into()],
            token: "4-abc".into(),
        };
        assert_eq!(StartRequest::read(&data).unwrap(), None);
        for request in [StartRequest::Init, join] {
            request.write(&data).unwrap();
            assert_eq!(StartRequest::read(&data).unwrap(), Some(request));
        }
        StartRequest::remove(&data).unwrap();
        StartRequest::remove(&data).unwrap();
        assert_eq!(StartRequest::read(&data).unwrap(), None);
    }

    #[test]
    fn invalid_file_is_rejected_without_leaking_content() {
        let dir = tempfile::tempdir().unwrap();
        for text in [
            "",
            "tessera-start 2\ninit\n",
            "tessera-start 1\njoined Tr0mbone\n",
            "tessera-start 1\njoin t\npear x\n",
        ] {
            secret_file::replace_secret(&path(dir.path()), text.as_bytes()).unwrap();
            let error = StartRequest::read(dir.path()).unwrap_err();
            assert!(!format!("{error:?}").contains("Tr0mbone"));
        }
    }
}
