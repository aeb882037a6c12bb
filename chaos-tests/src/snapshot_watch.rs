//! Requests snapshots and watches the nodes' directories for them, so that a fault can follow immediately.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, ensure};

use crate::cluster::Cluster;
use crate::test_client::TestClient;
use crate::wait;

/// A small snapshot is written within a few milliseconds.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

#[derive(Debug)]
pub struct SnapshotWatch {
    ids: Vec<u64>,
    directories: Vec<PathBuf>,
    old_files: BTreeSet<PathBuf>,
}

impl SnapshotWatch {
    pub fn new(cluster: &Cluster, ids: &[u64]) -> Result<Self> {
        let directories = ids.iter().map(|id| Ok(cluster.data_dir(*id)?.join("snapshots")));
        let directories = directories.collect::<Result<Vec<_>>>()?;
        let old_files = directories.iter().flat_map(|directory| files(directory)).collect();
        Ok(Self { ids: ids.to_vec(), directories, old_files })
    }

    /// Returns as soon as one of the nodes has begun to write a snapshot.
    pub async fn begin(&self, client: &TestClient) -> Result<()> {
        let has_begun =
            || self.directories.iter().any(|directory| self.new_files(directory).next().is_some());
        self.request_until(client, has_begun).await
    }

    /// Returns as soon as all the nodes have written a snapshot.
    pub async fn take(&self, client: &TestClient) -> Result<()> {
        self.request_until(client, || self.is_complete()).await
    }

    /// Returns true if all the nodes have a new snapshot.
    pub fn is_complete(&self) -> bool {
        let is_snapshot = |file: PathBuf| file.extension().is_some_and(|extension| extension == "snapshot");
        self.directories.iter().all(|directory| self.new_files(directory).any(is_snapshot))
    }

    async fn request_until(&self, client: &TestClient, condition: impl Fn() -> bool) -> Result<()> {
        let request = wait::until_ok("a snapshot request", async || {
            let replies = client.client().run(&tessera_client::TakeSnapshot::default()).await?;
            let failed =
                replies.iter().find(|reply| self.ids.contains(&reply.node) && reply.problem.is_some());
            ensure!(failed.is_none(), "{failed:?}");
            Ok(())
        });
        // The files can appear before the reply arrives.
        tokio::select! {
            Err(error) = request => Err(error),
            result = wait::poll("a snapshot", POLL_INTERVAL, || async { condition().then_some(()) }) => result,
        }
    }

    fn new_files(&self, directory: &Path) -> impl Iterator<Item = PathBuf> {
        files(directory).filter(|file| !self.old_files.contains(file))
    }
}

fn files(directory: &Path) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path())
}
