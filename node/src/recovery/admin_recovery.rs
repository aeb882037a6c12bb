//! Passes `tessera admin recover` to the running node through files in its data directory.
//!
//! The request is encrypted with the cluster key. Its sender therefore needs both the key and the directory, and the new
//! password never reaches the disk in plaintext. No network address grants anything.

use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use serde::{Deserialize, Serialize};
use tessera_core::decide::admins::recovery::{RecoverAdmin, RecoveredAdmin};
use tessera_core::secret::{Keyring, Purpose, SealError, Sealed};
use tessera_raft::concurrency::blocking::run_blocking;
use tessera_raft::concurrency::ticks::{TICK, next_tick};
use tokio::task::spawn_blocking;
use zeroize::Zeroizing;

use crate::config::NodeConfig;
use crate::keys::entropy::{self, NoEntropy};
use crate::keys::secret_file::{self, FileError, io_error};
use crate::keys::{KeyFileError, StoredKeys, hex};
use crate::node::{Node, NotReady};

const REQUEST: &str = "admin-request";
const REPLY: &str = "admin-reply";
const SEAL_CONTEXT: &str = "admin recovery";
const BYTES_MAX: u64 = 1024 * 1024;
const REPLY_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The node ignores older requests, so that an interrupted command does not take effect at a later start.
const PICKUP_TIMEOUT: Duration = Duration::from_secs(15);
const REPLY_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Debug, thiserror::Error)]
pub enum RecoveryError {
    #[error(transparent)]
    Keys(#[from] KeyFileError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Entropy(#[from] NoEntropy),
    #[error(transparent)]
    Seal(#[from] SealError),
    #[error("no node of this version is running in {}; start it and try again", .0.display())]
    NotRunning(PathBuf),
    #[error("the node did not reply, so the outcome is unknown; check its log and try again")]
    NoReply,
    #[error("{0}; try again, or run `tessera cluster recover` first if the quorum is lost for good")]
    Unavailable(String),
    #[error("{0}")]
    Rejected(String),
}

/// It has no `Debug` because of the password.
#[derive(Serialize, Deserialize)]
struct Order {
    login: String,
    password: String,
    sent_at: SystemTime,
}

#[derive(Serialize, Deserialize)]
enum Reply {
    Recovered(RecoveredAdmin),
    Unavailable(String),
    Rejected(String),
}

/// Sends the request to the node with this configuration, and blocks until it replies.
#[expect(clippy::disallowed_methods, reason = "the command runs outside any runtime")]
pub fn send(config: &NodeConfig, request: &RecoverAdmin) -> Result<RecoveredAdmin, RecoveryError> {
    let keyring = StoredKeys::read(&config.cluster.key_file)?.open(config.key_wrap.as_ref())?.keyring();
    let directory = &config.node.data_dir;
    let path = directory.join(hex(&entropy::bytes::<8>()?)).with_extension(REQUEST);
    publish(&path, directory, &seal(&keyring, request, SystemTime::now())?)
        .map_err(io_error("write to", directory))?;
    let (started, reply_path) = (Instant::now(), path.with_extension(REPLY));
    while !reply_path.exists() {
        // Whoever removes the request decides its fate.
        if started.elapsed() > PICKUP_TIMEOUT && std::fs::remove_file(&path).is_ok() {
            return Err(RecoveryError::NotRunning(directory.clone()));
        }
        if started.elapsed() > REPLY_TIMEOUT {
            return Err(RecoveryError::NoReply);
        }
        std::thread::sleep(REPLY_POLL_INTERVAL);
    }
    match serde_json::from_slice(&take(&reply_path)?).map_err(|_| RecoveryError::NoReply)? {
        Reply::Recovered(recovered) => Ok(recovered),
        Reply::Unavailable(cause) => Err(RecoveryError::Unavailable(cause)),
        Reply::Rejected(cause) => Err(RecoveryError::Rejected(cause)),
    }
}

fn seal(keyring: &Keyring, request: &RecoverAdmin, sent_at: SystemTime) -> Result<String, RecoveryError> {
    let order =
        Order { login: request.login.clone(), password: request.password.expose().to_owned(), sent_at };
    let plaintext = serde_json::to_vec(&order).map_err(|error| RecoveryError::Rejected(error.to_string()))?;
    Ok(keyring.seal(Purpose::Cluster, SEAL_CONTEXT, &Zeroizing::new(plaintext), entropy::bytes()?)?.to_text())
}

fn open(keyring: &Keyring, content: &[u8]) -> Result<RecoverAdmin, &'static str> {
    let sealed = str::from_utf8(content).ok().and_then(Sealed::from_text);
    let plaintext = sealed.and_then(|sealed| keyring.open(Purpose::Cluster, SEAL_CONTEXT, &sealed).ok());
    let order: Order = plaintext
        .and_then(|plaintext| serde_json::from_slice(&plaintext).ok())
        .ok_or("the key file does not match the cluster key of the running node")?;
    if !order.sent_at.elapsed().is_ok_and(|age| age <= PICKUP_TIMEOUT) {
        return Err("the request has expired; try again");
    }
    Ok(RecoverAdmin { login: order.login, password: order.password.as_str().into() })
}

/// Creates a file atomically, so that the node can read it even if root has written it.
fn publish(path: &Path, directory: &Path, content: &str) -> io::Result<()> {
    let (temporary, owner) = (path.with_extension("tmp"), directory.metadata()?.uid());
    let mut file = secret_file::create_private_file(&temporary)?;
    if file.metadata()?.uid() == 0 {
        fchown(&file, Some(owner), None)?;
    }
    file.write_all(content.as_bytes())?;
    std::fs::rename(temporary, path)
}

fn take(path: &Path) -> Result<Zeroizing<Vec<u8>>, FileError> {
    let content = secret_file::read(path, BYTES_MAX);
    std::fs::remove_file(path).map_err(io_error("remove", path))?;
    content
}

fn pending_request(directory: &Path) -> Option<PathBuf> {
    let mut paths = std::fs::read_dir(directory).ok()?.flatten().map(|entry| entry.path());
    paths.find(|path| path.extension().is_some_and(|extension| extension == REQUEST))
}

pub(crate) async fn serve(node: Node) {
    loop {
        next_tick(TICK).await;
        let directory = node.config().node.data_dir.clone();
        let found = spawn_blocking(move || pending_request(&directory).map(|path| (take(&path), path))).await;
        let Ok(Some((content, path))) = found else { continue };
        let request = content.map_err(|error| tessera_connectors::error_chain(&error));
        let reply = match request.and_then(|content| Ok(open(&node.keyring(), &content)?)) {
            Ok(request) => recover(&node, request).await,
            Err(cause) => {
                tracing::warn!(cause, "rejected a request to recover an administrator");
                Reply::Rejected(cause)
            }
        };
        let reply = serde_json::to_vec(&reply).unwrap_or_default();
        if let Err(error) =
            run_blocking(move || secret_file::replace_secret(&path.with_extension(REPLY), &reply))
        {
            tracing::warn!(%error, "failed to reply to `tessera admin recover`");
        }
    }
}

async fn recover(node: &Node, request: RecoverAdmin) -> Reply {
    let login = request.login.clone();
    match node.run_internal("admins/recover", request).await {
        Ok(Ok(recovered)) => {
            tracing::warn!(login, "recovered an administrator with this node's key file");
            Reply::Recovered(recovered)
        }
        Ok(Err(refusal)) => Reply::Rejected(refusal.to_string()),
        Err(error) => match node.readiness() {
            Err(reason @ (NotReady::OldCluster | NotReady::Converting)) => {
                Reply::Rejected(reason.to_string())
            }
            _ => Reply::Unavailable(error.to_string()),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keys::ClusterKeys;

    #[test]
    fn a_request_that_was_left_behind_is_rejected() {
        let keyring = ClusterKeys::generate().unwrap().keyring();
        let request = RecoverAdmin { login: "olga".into(), password: "kettle moss".into() };
        let content = seal(&keyring, &request, SystemTime::now() - Duration::from_secs(60)).unwrap();
        assert_eq!(open(&keyring, content.as_bytes()), Err("the request has expired; try again"));
    }
}
