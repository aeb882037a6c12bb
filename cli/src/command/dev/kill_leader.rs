//! `tessera dev kill-leader`.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use clap::Args;
use rustix::process::{Pid, Signal, kill_process};
use tessera_client::Client;
use tokio::time::{sleep, timeout};

use super::data_dir::{ADMIN, DEFAULT_PATH, DevDir};
use crate::output;

const EXIT_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

#[derive(Args, Debug)]
pub(super) struct KillLeader {
    /// Directory of the running development cluster
    #[arg(long, value_name = "DIR", default_value = DEFAULT_PATH)]
    data_dir: PathBuf,
}

impl KillLeader {
    pub(super) async fn run(self) -> anyhow::Result<()> {
        let directory = DevDir::open(&self.data_dir)?;
        let client = Client::builder().urls(directory.urls()).build()?;
        client.login(ADMIN, directory.admin_password()).await?;
        let leader = client.cluster_status().await?.leader.context("the cluster has no leader")?;
        let file = directory.node(leader.try_into()?).pid_file;
        let pid = std::fs::read_to_string(&file).ok().and_then(|text| Pid::from_raw(text.parse().ok()?));
        let pid = pid.with_context(|| format!("node {leader} leads, but `tessera dev` did not start it"))?;
        kill_process(pid, Signal::KILL).with_context(|| format!("failed to kill node {leader}"))?;
        // Until the process is gone, its port still accepts the next command's connection.
        let exited = async {
            while file.exists() {
                sleep(POLL_INTERVAL).await;
            }
        };
        timeout(EXIT_TIMEOUT, exited).await.with_context(|| format!("node {leader} did not exit"))?;
        output::line(&format!("killed node {leader}, the leader"));
        Ok(())
    }
}
