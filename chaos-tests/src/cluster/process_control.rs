//! Process control and fault injection for the nodes of a cluster.

use std::fs::{self, File, OpenOptions};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail};

use super::{Cluster, Disk, first_word};
use crate::http;
use crate::process::{self, Signal};
use crate::wait;

/// The longest commit timeout that the configuration allows.
const COMMIT_TIMEOUT_MS: &str = "60000";

/// Minimum interval between state comparisons (`checkpoint_seconds`).
const CHECKPOINT_SECONDS: &str = "3";

impl Cluster {
    /// Kills the given nodes simultaneously (SIGKILL) and waits for their processes to exit.
    pub async fn kill(&mut self, ids: &[u64]) -> Result<()> {
        let pids = self.pids(ids)?;
        ids.iter().for_each(|id| self.timeline.mark_down(*id));
        for id in ids {
            self.node_mut(*id)?.process.iter_mut().try_for_each(Child::kill)?;
        }
        self.record_quorum();
        let all_exited = || async { pids.iter().all(|pid| !process::is_alive(*pid)).then_some(()) };
        wait::until("killed processes to be gone", all_exited).await?;
        for id in ids {
            self.reap(*id)?;
        }
        self.record_quorum();
        Ok(())
    }

    /// Kills the given nodes simultaneously and discards everything that they have not fsynced.
    pub async fn cut_power(&mut self, ids: &[u64]) -> Result<()> {
        self.kill(ids).await?;
        for id in ids {
            let Some(Disk::Volatile(disk)) = &self.node(*id)?.disk else {
                bail!("node {id} has no volatile disk")
            };
            disk.cut_power()?;
        }
        Ok(())
    }

    /// Returns the IDs of the nodes that are not running, including those that have exited on their own.
    pub fn stopped(&mut self) -> Result<Vec<u64>> {
        for node in self.nodes.values_mut() {
            if let Some(child) = &mut node.process
                && child.try_wait()?.is_some()
            {
                node.process = None;
            }
        }
        self.record_quorum();
        Ok(self.nodes.iter().filter(|(_, node)| node.process.is_none()).map(|(id, _)| *id).collect())
    }

    /// Sends SIGTERM to a node and waits for it to exit successfully.
    pub async fn terminate(&mut self, id: u64) -> Result<()> {
        let pids = self.pids(&[id])?;
        self.timeline.mark_down(id);
        process::signal(Signal::Terminate, &pids)?;
        let all_exited = || async { pids.iter().all(|pid| !process::is_alive(*pid)).then_some(()) };
        wait::until("a process to stop", all_exited).await.with_context(|| self.logs())?;
        let status = self.reap(id)?;
        self.record_quorum();
        if status.is_some_and(|status| !status.success()) {
            bail!("node {id} exited with {status:?} after SIGTERM\n{}", self.logs());
        }
        Ok(())
    }

    /// Waits for a node to exit on its own and returns its exit status.
    pub async fn wait_for_exit(&mut self, id: u64) -> Result<ExitStatus> {
        let pids = self.pids(&[id])?;
        let all_exited = || async { pids.iter().all(|pid| !process::is_alive(*pid)).then_some(()) };
        wait::until("a node to exit", all_exited).await.with_context(|| self.logs())?;
        let status = self.reap(id)?;
        self.record_quorum();
        status.context("the node was not running")
    }

    /// Returns true if the node exits on its own within `limit`.
    pub async fn exits_within(&mut self, id: u64, limit: Duration) -> Result<bool> {
        let started = Instant::now();
        while started.elapsed() < limit {
            let node = self.node_mut(id)?;
            let has_exited = match &mut node.process {
                None => true,
                Some(child) => child.try_wait()?.is_some(),
            };
            if has_exited {
                node.process = None;
                self.record_quorum();
                return Ok(true);
            }
            wait::pause(Duration::from_millis(25)).await;
        }
        Ok(false)
    }

    fn pids(&self, ids: &[u64]) -> Result<Vec<u32>> {
        ids.iter()
            .map(|id| self.node(*id)?.pid().with_context(|| format!("node {id} is not running")))
            .collect()
    }

    fn reap(&mut self, id: u64) -> Result<Option<ExitStatus>> {
        let node = self.node_mut(id)?;
        node.frozen = false;
        Ok(node.process.take().map(|mut child| child.wait()).transpose()?)
    }

    /// Freezes a node (SIGSTOP).
    pub fn freeze(&mut self, id: u64) -> Result<()> {
        let pids = self.pids(&[id])?;
        self.timeline.mark_down(id);
        self.node_mut(id)?.frozen = true;
        process::signal(Signal::Stop, &pids)?;
        self.record_quorum();
        Ok(())
    }

    /// Resumes a frozen node (SIGCONT).
    pub fn thaw(&mut self, id: u64) -> Result<()> {
        process::signal(Signal::Continue, &self.pids(&[id])?)?;
        self.node_mut(id)?.frozen = false;
        self.record_quorum();
        Ok(())
    }

    /// Enables a fault switch on a node (`raft/src/diagnostics/fault_injection.rs`).
    pub fn set_fault(&mut self, id: u64, line: &str) -> Result<()> {
        let node = self.node_mut(id)?;
        node.faults.insert(first_word(line), line.to_owned());
        node.write_faults()
    }

    pub fn clear_fault(&mut self, id: u64, name: &str) -> Result<()> {
        let node = self.node_mut(id)?;
        node.faults.remove(name);
        node.write_faults()
    }

    /// Fills a node's disk, or simulates that with a fault switch. The node stops if its Raft log cannot grow.
    pub fn fill_disk(&mut self, id: u64, use_real_disk: bool) -> Result<()> {
        self.timeline.mark_down(id);
        match &self.node(id)?.disk {
            Some(Disk::Small(disk)) if use_real_disk => disk.fill(),
            _ => self.set_fault(id, "disk-full"),
        }
    }

    /// Undoes `fill_disk`.
    pub fn free_disk_space(&mut self, id: u64) -> Result<()> {
        if let Some(Disk::Small(disk)) = &self.node(id)?.disk {
            disk.release_space();
        }
        self.clear_fault(id, "disk-full")
    }

    /// Records in the timeline whether a majority of the nodes is running and connected.
    pub fn record_quorum(&self) {
        let live_ids = self.responsive_ids();
        let connected = |one: u64| {
            live_ids.iter().filter(|other| one == **other || self.network.is_connected(one, **other)).count()
        };
        // A node that can reach a majority directly can either become leader or vote for a node that can become leader.
        let majority = live_ids.iter().any(|id| connected(*id) > self.nodes.len() / 2);
        self.timeline.set_quorum(majority);
    }

    /// Starts a stopped node without waiting for it to become ready.
    pub fn launch(&mut self, id: u64) -> Result<()> {
        let child = self.server_command(id)?.spawn().context("failed to start a node")?;
        self.network.set_pid(id, child.id());
        let node = self.node_mut(id)?;
        node.process = Some(child);
        node.frozen = false;
        self.record_quorum();
        Ok(())
    }

    /// Starts a node that is expected to exit on its own, and returns its exit status and output.
    pub async fn launch_expecting_exit(&mut self, id: u64) -> Result<(ExitStatus, String)> {
        let log = self.directory.path().join(format!("refused-{id}.log"));
        let file = File::create(&log)?;
        let mut child = self.server_command(id)?.stdout(file.try_clone()?).stderr(file).spawn()?;
        let started = Instant::now();
        while started.elapsed() < wait::TIMEOUT {
            if let Some(status) = child.try_wait()? {
                return Ok((status, fs::read_to_string(&log)?));
            }
            wait::pause(Duration::from_millis(25)).await;
        }
        child.kill()?;
        child.wait()?;
        bail!("node {id} should have refused to start, but is running:\n{}", fs::read_to_string(&log)?)
    }

    fn server_command(&self, id: u64) -> Result<Command> {
        let node_layout = &self.node(id)?.layout;
        let log = OpenOptions::new().create(true).append(true).open(&node_layout.log)?;
        let mut command = Command::new(self.node_programs.get(&id).unwrap_or(&self.program));
        // The pipe closes whenever the harness exits, even on a crash, and the node then shuts down.
        command.args(["server", "--stop-with-parent", "--config"]).arg(&node_layout.config);
        command.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log);
        // Variables meant for the harness or another server must not reach these nodes.
        for (name, _) in
            std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("TESSERA_"))
        {
            command.env_remove(name);
        }
        command.env("TESSERA_TEST_FAULTS", &node_layout.faults_path);
        command.env("TESSERA_CLUSTER_CHECKPOINT_SECONDS", CHECKPOINT_SECONDS);
        if self.options.long_commit_timeout {
            command.env("TESSERA_CLUSTER_COMMIT_TIMEOUT_MS", COMMIT_TIMEOUT_MS);
        }
        if self.options.wan_timing {
            command.env("TESSERA_CLUSTER_TIMING", "wan");
        }
        command.envs(self.options.log_mib.map(|mib| ("TESSERA_CLUSTER_SNAPSHOT_LOG_MIB", mib.to_string())));
        command.envs(self.zones.get(&id).map(|zone| ("TESSERA_NODE_ZONE", zone)));
        if let Some(level) = self.options.format_level {
            command.env("TESSERA_TEST_FORMAT_LEVEL", level.to_string());
        }
        Ok(command)
    }

    pub async fn wait_ready(&mut self, ids: &[u64]) -> Result<()> {
        for id in ids {
            let started = Instant::now();
            let url = self.node(*id)?.url.clone();
            loop {
                let response = http::request(&url, "/readyz", None).await;
                if response.as_ref().is_ok_and(|response| response.status == 200) {
                    break;
                }
                self.ensure_running(*id)?;
                if started.elapsed() > wait::TIMEOUT {
                    bail!("node {id} is not ready: {response:?}\n{}", self.logs());
                }
                wait::pause(Duration::from_millis(25)).await;
            }
            self.timeline.mark_node_up(*id);
        }
        Ok(())
    }

    /// Starts nodes that were killed and waits until they are ready.
    pub async fn restart(&mut self, ids: &[u64]) -> Result<()> {
        for id in ids {
            self.launch(*id)?;
        }
        self.wait_ready(ids).await
    }

    fn ensure_running(&mut self, id: u64) -> Result<()> {
        let node = self.node_mut(id)?;
        let exit_reason = match &mut node.process {
            Some(child) => child.try_wait()?.map(|status| status.to_string()),
            None => Some("an injected fault".to_owned()),
        };
        match exit_reason {
            None => Ok(()),
            Some(status) => {
                node.process = None;
                bail!("node {id} exited with {status} before becoming ready:\n{}", self.logs())
            }
        }
    }
}
