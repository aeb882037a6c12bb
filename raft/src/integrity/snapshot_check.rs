//! Verifies the current snapshot file, and rebuilds it from memory if it is corrupt or missing.
//!
//! The log before the snapshot is gone, so without the file this node can neither restart nor bring another up to date.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, SystemTime};

use tokio::task::spawn_blocking;
use tokio::time::Instant;

use crate::concurrency::ticks::{TICK, next_tick};
use crate::consensus::context::NodeContext;
use crate::diagnostics::format_with_source;
use crate::snapshot::verify;

/// How often a file is read although nothing points to a problem.
const VERIFY_INTERVAL: Duration = Duration::from_secs(600);

pub(crate) async fn run(context: Arc<NodeContext>) {
    let (mut verified, mut verified_at) = (None, Instant::now());
    let is_suspect = &context.peers.is_snapshot_suspect;
    loop {
        next_tick(TICK).await;
        let Some(path) = current_path(&context) else { continue };
        let version = Some((path.clone(), modified(path.clone()).await));
        if version == verified
            && verified_at.elapsed() < VERIFY_INTERVAL
            && !is_suspect.load(Ordering::Relaxed)
        {
            continue;
        }
        let (file, cluster) = (path.clone(), context.cluster);
        match spawn_blocking(move || verify(&file, cluster)).await {
            Ok(Ok(_)) => {
                (verified, verified_at) = (version, Instant::now());
                is_suspect.store(false, Ordering::Relaxed);
            }
            // A file that has been superseded meanwhile may simply have been pruned.
            Ok(Err(error)) if !error.is_transient() && current_path(&context).as_ref() == Some(&path) => {
                let error = format_with_source(&error);
                tracing::error!(error, "this node's snapshot is corrupt or missing; building a new one");
                is_suspect.store(true, Ordering::Relaxed);
                rebuild(&context, &path).await;
            }
            Ok(Err(_)) | Err(_) => {}
        }
    }
}

fn current_path(context: &NodeContext) -> Option<PathBuf> {
    context.published_state.snapshot().map(|file| file.path)
}

async fn modified(path: PathBuf) -> Option<SystemTime> {
    spawn_blocking(move || fs::metadata(path)?.modified()).await.ok()?.ok()
}

async fn rebuild(context: &NodeContext, path: &Path) {
    let dir = path.with_file_name("");
    // The directory usually exists. If it cannot be created, building the snapshot reports the error.
    let _ = spawn_blocking(move || fs::create_dir(dir)).await;
    let built = || context.published_state.snapshots.built.load(Ordering::Relaxed);
    let before = built();
    // Raft ignores the trigger while it is building a snapshot.
    while built() == before && context.raft.trigger().snapshot().await.is_ok() {
        next_tick(TICK).await;
    }
}
