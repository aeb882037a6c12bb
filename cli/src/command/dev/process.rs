//! The server processes of a development cluster.
//!
//! Each child's standard input is a pipe from this process, and the child stops when the pipe closes. The
//! operating system closes the pipe even if this process is killed, so no server is orphaned.

use std::fs::{self, OpenOptions};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::Context as _;
use tokio::process::{Child, Command};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::data_dir::DevDir;

/// How long a node may take to stop before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(15);

/// The running servers.
pub(super) struct Children {
    /// Ordered by node ID.
    pub(super) pids: Vec<u32>,
    /// A message for each node that has exited.
    pub(super) exits: mpsc::Receiver<String>,
    stop: watch::Sender<bool>,
    tasks: JoinSet<()>,
}

impl Children {
    /// Starts a server process for each node.
    pub(super) fn start(directory: &DevDir) -> anyhow::Result<Self> {
        let stop = watch::Sender::new(false);
        let (exit_tx, exits) = mpsc::channel(16);
        let mut children = Self { pids: Vec::new(), exits, stop, tasks: JoinSet::new() };
        for id in directory.node_ids() {
            let child = spawn(directory, id).with_context(|| format!("cannot start node {id}"))?;
            let pid = child.id().unwrap_or_default();
            children.pids.push(pid);
            let (stopping, exit_tx) = (children.stop.subscribe(), exit_tx.clone());
            let layout = directory.node(id);
            let (log, config) = (layout.log.display().to_string(), layout.config.display().to_string());
            fs::write(&layout.pid_file, pid.to_string())?;
            children.tasks.spawn(async move {
                let status = supervise(child, stopping).await;
                // The user may have deleted the directory.
                let _ = fs::remove_file(&layout.pid_file);
                if let Some(status) = status {
                    let report = format!(
                        "node {id} exited ({status}), see {log}; restart it with `tessera server \
                         --config {config}`"
                    );
                    // The receiver is gone during shutdown.
                    let _ = exit_tx.send(report).await;
                }
            });
        }
        Ok(children)
    }

    /// Stops all nodes and waits for them to exit.
    pub(super) async fn stop(mut self) {
        self.stop.send_replace(true);
        while self.tasks.join_next().await.is_some() {}
    }
}

/// Environment variables passed on to the nodes: useful for experiments, and safe to share between nodes.
const INHERITED_VARIABLES: [&str; 3] =
    ["TESSERA_HTTP_COMPATIBILITY", "TESSERA_HTTP_DISABLED_CONTROLLERS", "TESSERA_CLUSTER_COMMIT_TIMEOUT_MS"];

fn spawn(directory: &DevDir, id: u16) -> anyhow::Result<Child> {
    let layout = directory.node(id);
    let log = OpenOptions::new().create(true).append(true).open(&layout.log)?;
    let mut command = Command::new(std::env::current_exe()?);
    command
        .args(["server", "--dev", "--stop-with-parent", "--config"])
        .arg(&layout.config)
        .stdin(Stdio::piped())
        .stdout(log.try_clone()?)
        .stderr(log)
        // A separate process group keeps Ctrl-C from reaching the nodes; this process stops them itself.
        .process_group(0)
        .kill_on_drop(true);
    // Drop inherited configuration overrides, which could give every node the same address.
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("TESSERA_")
            && !INHERITED_VARIABLES.iter().any(|inherited| name == *inherited)
        {
            command.env_remove(name);
        }
    }
    Ok(command.spawn()?)
}

/// Returns the exit status if the child exits on its own, or `None` after stopping it on request.
async fn supervise(mut child: Child, mut shutdown: watch::Receiver<bool>) -> Option<ExitStatus> {
    // Take stdin first. Otherwise `Child::wait` would close it, which makes the node stop.
    let input = child.stdin.take();
    tokio::select! {
        status = child.wait() => return status.ok(),
        _ = shutdown.wait_for(|stop| *stop) => drop(input),
    }
    if timeout(STOP_TIMEOUT, child.wait()).await.is_err() {
        // Ignore errors, because the child process may already have exited.
        let _ = child.kill().await;
    }
    None
}
