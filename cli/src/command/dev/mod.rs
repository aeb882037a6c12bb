//! `tessera dev`: a whole cluster of real server processes on this machine.
//!
//! Everything lives in one folder: keys, certificates, configuration files, data and logs. Restarted with the same folder, the
//! cluster continues with its data.

mod demo;
mod folder;
mod process;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use clap::Args;
use serde_json::json;
use tessera_client::Client;
use tokio::runtime::Builder;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, sleep, timeout};

use self::folder::{Folder, Wanted};
use self::process::Children;
use crate::output;

/// How long the cluster may take to become ready.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// Pause between readiness checks.
const READY_POLL: Duration = Duration::from_millis(40);
/// After an early stop, how long to wait for the nodes to say whether they are ready.
const LAST_LOOK: Duration = Duration::from_secs(1);

/// The administrator's login in a development cluster.
const ADMIN: &str = "admin";

#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  tessera dev\n  tessera dev --nodes 3 --data-dir /tmp/otp --admin-password geheim\n\n\
    The ports of further nodes follow those of the first one. A node that dies is reported, with the command that \
    brings it back. Ctrl-C ends all nodes; the next `tessera dev` goes on with \
    their data.\n\n\
    The folder gets cluster.json with process ids, URLs and the administrator, and for each node node-<i>/node.log."
)]
pub(crate) struct Dev {
    /// Number of nodes; 1 unless given, or that of the folder
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u16).range(1..=9))]
    nodes: Option<u16>,
    /// Folder of everything
    #[arg(long, value_name = "FOLDER", default_value = "tessera-dev")]
    data_dir: PathBuf,
    /// Port for clients of the first node; 7480 unless given
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=65000))]
    http_port: Option<u16>,
    /// Port for the other nodes of the first node; 7580 unless given
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=65000))]
    cluster_port: Option<u16>,
    /// UDP port for RADIUS of the first node; 7680, or none with --http-port
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=65000))]
    radius_port: Option<u16>,
    /// Password of the administrator `admin`; random unless given, and kept with the folder
    #[arg(long, value_name = "PASSWORD")]
    admin_password: Option<String>,
    /// Makes no demo realm, users and tokens
    #[arg(long)]
    no_demo: bool,
}

impl Dev {
    pub(super) fn run(self) -> anyhow::Result<()> {
        let wanted = Wanted {
            nodes: self.nodes,
            http_port: self.http_port,
            cluster_port: self.cluster_port,
            radius_port: self.radius_port,
            admin_password: self.admin_password,
        };
        let folder = Folder::plan(&self.data_dir, wanted)?;
        folder.check_ports()?;
        let folder = folder.prepare()?;
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        runtime.block_on(run(folder, !self.no_demo))
    }
}

async fn run(mut folder: Folder, with_demo: bool) -> anyhow::Result<()> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut children = Children::start(&folder)?;
    folder.write_cluster_file(&children.pids())?;
    let result = tokio::select! {
        result = bring_up(&mut folder, &mut children, with_demo) => result.map(|()| true),
        _ = interrupt.recv() => ended_early("interrupted", &folder, with_demo).await,
        _ = terminate.recv() => ended_early("ended", &folder, with_demo).await,
    };
    if matches!(result, Ok(true)) {
        loop {
            tokio::select! {
                Some(died) = children.next_death() => output::note(&died),
                _ = interrupt.recv() => break,
                _ = terminate.recv() => break,
            }
        }
    }
    output::note("stopping");
    children.stop().await;
    result.map(drop)
}

/// Handles a stop before the nodes were seen to be ready; `false` if they are ready by now, so nothing was cut short.
async fn ended_early(how: &str, folder: &Folder, with_demo: bool) -> anyhow::Result<bool> {
    let client = Client::builder().urls(folder.urls()).build()?;
    let nodes = timeout(LAST_LOOK, client.readyz()).await.unwrap_or_default();
    let is_ready = !nodes.is_empty() && nodes.iter().all(|node| node.healthy);
    anyhow::ensure!(is_ready && !with_demo, "{how} before the cluster was ready");
    Ok(false)
}

/// Waits until every node is ready, creates the demo, and prints how to use the cluster.
async fn bring_up(folder: &mut Folder, children: &mut Children, with_demo: bool) -> anyhow::Result<()> {
    let client = Client::builder().urls(folder.urls()).build()?;
    wait_until_ready(&client, folder, children).await?;
    let demo = if with_demo {
        Some(demo::set_up(&client, folder).await.context("cannot make the demo")?)
    } else {
        None
    };
    output::line(&format!("Tessera {} is ready.", env!("CARGO_PKG_VERSION")));
    for (id, url) in (1..).zip(folder.urls()) {
        output::line(&format!("  node {id}: {url}"));
    }
    let radius: Vec<String> = folder.ids().filter_map(|id| folder.node(id).radius).collect();
    if !radius.is_empty() {
        output::line(&format!("  RADIUS: {}", radius.join(", ")));
    }
    output::line(&format!("  administrator: {ADMIN}, password: {}", folder.admin_password()));
    output::line("Open any of these addresses in a browser to administer the cluster.");
    let user = if demo.is_some() { " (alice, password: demo)" } else { "" };
    output::line(&format!("Users sign in at {}/selfservice/{user}", folder.node(*folder.ids().start()).url));
    if let Some(demo) = demo {
        output::line("Log in as the user alice (PIN 1234 and an OTP), replay it, look at her token:");
        for line in demo.curl_lines(folder) {
            output::line(&format!("  {line}"));
        }
        output::line("Her next OTP, for a login after you have killed a node:");
        output::line(&format!("  {}", demo.next));
    }
    output::line("Ctrl-C ends all nodes.");
    Ok(())
}

async fn wait_until_ready(client: &Client, folder: &Folder, children: &mut Children) -> anyhow::Result<()> {
    let deadline = Instant::now() + READY_TIMEOUT;
    loop {
        let nodes = client.readyz().await;
        if nodes.iter().all(|node| node.healthy) {
            return Ok(());
        }
        if let Some(died) = children.death_so_far() {
            anyhow::bail!("{died}");
        }
        if Instant::now() > deadline {
            let waiting: Vec<String> = nodes
                .iter()
                .filter(|node| !node.healthy)
                .map(|node| format!("{} ({})", node.url, node.message))
                .collect();
            anyhow::bail!(
                "not ready: {}; see the logs below {}",
                waiting.join(", "),
                folder.path().display()
            );
        }
        sleep(READY_POLL).await;
    }
}

/// A node's entry in `cluster.json`.
fn node_entry(folder: &Folder, id: u16, pid: u32) -> serde_json::Value {
    let place = folder.node(id);
    json!({
        "id": id,
        "pid": pid,
        "http": place.url,
        "cluster": place.cluster,
        "data_dir": place.data_dir,
        "config": place.config,
    })
}
