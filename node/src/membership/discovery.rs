//! Discovers whether a cluster exists, before this machine has a node ID.
//!
//! A machine that is provisioned unattended (`tessera cluster provision`) may be the first node, but it must not create
//! a second cluster just because the other machines are briefly unreachable. Every machine without data therefore runs
//! an empty store. Like any node that is waiting to join, this store reports to its peers that it belongs to no
//! cluster.

use std::path::{Path, PathBuf};

use tessera_raft::cluster::{JoinResponse, Store};

use crate::certificates;
use crate::config::NodeConfig;
use crate::keys::secret_file;
use crate::node::{StartError, store_config};

/// An empty store that reports "no cluster" to its peers and can query them in turn.
#[derive(Debug)]
pub struct Discovery {
    store: Store,
    temp_dir: PathBuf,
    peers: Vec<String>,
}

impl Discovery {
    /// Starts listening on `cluster.listen`. The directory is emptied first, and removed on close.
    pub async fn open(config: &NodeConfig, dir: &Path) -> Result<Self, StartError> {
        let tls = certificates::load(&config.cluster.tls, &config.cluster.id, config.node.id)?;
        // Remove leftovers from an interrupted attempt.
        let _ = std::fs::remove_dir_all(dir);
        // If this fails, opening the store reports the error.
        let _ = secret_file::create_private_dir(dir);
        let mut settings = store_config(config, &tls);
        dir.clone_into(&mut settings.data_dir);
        let store = Store::open(settings).await.map_err(StartError::Open)?;
        let own = &config.cluster.advertised_address;
        let peers = config.cluster.join.iter().filter(|peer| *peer != own).cloned().collect();
        Ok(Self { store, temp_dir: dir.to_owned(), peers })
    }

    /// Queries every node in `cluster.join`. Succeeds only if all of them reply that they are not in a cluster.
    ///
    /// # Errors
    /// The message explains why a cluster may exist.
    pub async fn ensure_no_cluster(&self) -> Result<(), String> {
        for peer in &self.peers {
            match self.store.request_join(peer, None).await {
                JoinResponse::NoCluster => {}
                JoinResponse::Unreachable(_) => {
                    return Err(format!("{peer} has not yet reported whether it belongs to a cluster"));
                }
                JoinResponse::Admitted(_) | JoinResponse::Refused(_) | JoinResponse::TryAgain => {
                    return Err(format!("{peer} belongs to a cluster"));
                }
            }
        }
        if self.store.is_claimed_by_other_cluster() {
            return Err("members of an existing cluster are contacting this machine".to_owned());
        }
        Ok(())
    }

    pub async fn close(self) {
        self.store.shutdown().await;
        if let Err(error) = std::fs::remove_dir_all(&self.temp_dir) {
            tracing::debug!(%error, "failed to remove the temporary store directory");
        }
    }
}
