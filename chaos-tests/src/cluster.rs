//! A cluster of real processes in a temporary directory.
//!
//! Each node has its own directory, set up as in production ([`crate::layout`]), and talks to its peers through the
//! proxies in [`crate::network`]. A killed node restarts with the same configuration file. Dropping the [`Cluster`]
//! stops all nodes. Set `TESSERA_CHAOS_KEEP=<directory>` to keep a copy of the data and logs.

mod process_control;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use futures::future::join_all;
use tempfile::TempDir;
use tessera_client::Method;

use crate::environment::{self, SeededRng};
use crate::event_receiver::{EventReceiver, Protocol};
use crate::layout::{ADMIN, ADMIN_PASSWORD, Layout, NodeLayout};
use crate::network::Network;
use crate::small_disk::SmallDisk;
use crate::test_client::TestClient;
use crate::timeline::Timeline;
use crate::volatile_disk::VolatileDisk;
use crate::{http, wait};

/// Timeout for the status request used to find the leader.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);

/// Look-ahead window of the tokens. It is wide enough to cover the OTPs used up by unanswered requests.
pub const COUNT_WINDOW: u64 = 50;

/// Where the nodes keep their data directories.
#[derive(Debug, Clone, Copy, Default)]
pub enum Disks {
    /// All nodes use the temporary directory's file system.
    #[default]
    Shared,
    /// The last node has a [`SmallDisk`], if the harness has permission to mount one.
    LastSmall,
    /// Each node has a [`SmallDisk`].
    Small { bytes: u64 },
    /// Each node has a [`VolatileDisk`].
    Volatile,
}

#[derive(Debug)]
enum Disk {
    Small(SmallDisk),
    Volatile(VolatileDisk),
}

#[derive(Debug, Clone, Default)]
pub struct Options {
    /// Initial lines of every node's fault file (`raft/src/diagnostics/fault_injection.rs`).
    pub faults: Vec<String>,
    pub disks: Disks,
    /// Adds a webhook sink and a syslog sink, whose events [`crate::invariant::audited`] checks.
    pub sinks: bool,
    /// Raises the commit timeout to its maximum, for scenarios in which a request must outlast the fault.
    pub long_commit_timeout: bool,
    /// Uses the `wan` timing profile, for scenarios that depend on which node leads.
    pub wan_timing: bool,
    /// If set, the nodes initially run this binary instead of the one under test.
    pub initial_program: Option<PathBuf>,
    /// Overrides `cluster.snapshot_log_mib`. Unlike a fault switch, this also shortens the log of a release build.
    pub log_mib: Option<u32>,
    /// Makes the nodes claim this format level, until [`Cluster::upgrade`].
    pub format_level: Option<u64>,
}

#[derive(Debug)]
struct Node {
    layout: NodeLayout,
    url: String,
    /// `None` while the node is stopped.
    process: Option<Child>,
    frozen: bool,
    /// Lines of the fault file, keyed by their first word.
    faults: BTreeMap<String, String>,
    disk: Option<Disk>,
}

#[derive(Debug)]
pub struct Cluster {
    program: PathBuf,
    /// The nodes that run another binary than `program`.
    node_programs: BTreeMap<u64, PathBuf>,
    nodes: BTreeMap<u64, Node>,
    network: Network,
    timeline: Arc<Timeline>,
    /// One logged-in client per node, used to find the leader.
    observers: Vec<TestClient>,
    event_receivers: Vec<EventReceiver>,
    layout: Layout,
    options: Options,
    zones: BTreeMap<u64, String>,
    // Declared last so that it is dropped after the processes and disks.
    directory: TempDir,
}

impl Cluster {
    /// Starts a cluster and waits until all its nodes are ready.
    pub async fn start(nodes: u16, rng: &mut SeededRng) -> Result<Self> {
        Self::start_with(nodes, &Options::default(), rng).await
    }

    pub async fn start_with(nodes: u16, options: &Options, rng: &mut SeededRng) -> Result<Self> {
        let program = options.initial_program.clone().map_or_else(environment::binary_under_test, Ok)?;
        let directory = tempfile::Builder::new().prefix("tessera-chaos-").tempdir()?;
        let layout = Layout::create(&program, directory.path(), nodes, rng)?;
        let mut network = Network::new(rng);
        let last = layout.nodes.last().map(|node_layout| node_layout.id);
        let mut members = BTreeMap::new();
        for node_layout in layout.nodes.clone() {
            network.add(node_layout.id, node_layout.advertised_address, node_layout.listen_address).await?;
            let data_dir = &node_layout.data_dir;
            let disk = match options.disks {
                Disks::LastSmall if last == Some(node_layout.id) => {
                    SmallDisk::mount(data_dir).ok().map(Disk::Small)
                }
                Disks::LastSmall | Disks::Shared => None,
                Disks::Small { bytes } => Some(Disk::Small(SmallDisk::mount_with_size(data_dir, bytes)?)),
                Disks::Volatile => Some(Disk::Volatile(VolatileDisk::mount(data_dir)?)),
            };
            let faults = options.faults.iter().map(|line| (first_word(line), line.clone())).collect();
            let url = format!("http://{}", node_layout.http);
            let (process, frozen) = (None, false);
            members.insert(node_layout.id, Node { layout: node_layout, url, process, frozen, faults, disk });
        }
        let timeline = Arc::new(Timeline::default());
        let (observers, options) = (Vec::new(), options.clone());
        let mut cluster = Self {
            program,
            node_programs: BTreeMap::new(),
            nodes: members,
            network,
            timeline,
            observers,
            event_receivers: Vec::new(),
            layout,
            options,
            zones: BTreeMap::new(),
            directory,
        };
        let ids = cluster.ids();
        for id in &ids {
            cluster.node(*id)?.write_faults()?;
            cluster.launch(*id)?;
        }
        cluster.wait_ready(&ids).await?;
        cluster.observers = cluster.node_clients().await?;
        // At the previous format level every client is admitted, and the upgrade has to keep them.
        if cluster.options.initial_program.is_none() && cluster.options.format_level.is_none() {
            cluster.admit_clients().await?;
        }
        if cluster.options.sinks
            && let Some(client) = cluster.observers.first()
        {
            for protocol in [Protocol::Webhook, Protocol::Syslog] {
                cluster.event_receivers.push(EventReceiver::subscribe(protocol, client).await?);
            }
        }
        Ok(cluster)
    }

    async fn admit_clients(&self) -> Result<()> {
        let client = self.observers.first().context("the cluster has no nodes")?.client();
        let application = [("name", "linotp"), ("type", "linotp"), ("address", "127.0.0.0/8")];
        let add = || async { client.call(Method::Post, "/system/setApplication", &application).await.ok() };
        wait::until("the clients to be admitted", add).await.map(drop)
    }

    /// Simulates an upgrade: nodes started from now on claim the format level of their program.
    pub fn upgrade(&mut self) {
        self.options.format_level = None;
    }

    /// Sets a node's binary, effective from its next start.
    pub fn set_program(&mut self, id: u64, program: &Path) {
        self.node_programs.insert(id, program.to_owned());
    }

    /// Sets a node's `node.zone`, effective from its next start.
    pub fn set_zone(&mut self, id: u64, zone: &str) {
        self.zones.insert(id, zone.to_owned());
    }

    pub fn timeline(&self) -> &Arc<Timeline> {
        &self.timeline
    }

    /// Returns the network between the nodes. After changing it, call [`Cluster::record_quorum`].
    pub fn network(&self) -> &Network {
        &self.network
    }

    pub fn ids(&self) -> Vec<u64> {
        self.nodes.keys().copied().collect()
    }

    /// Returns the IDs of the running nodes, including frozen ones.
    pub fn running(&self) -> Vec<u64> {
        self.nodes.iter().filter(|(_, node)| node.process.is_some()).map(|(id, _)| *id).collect()
    }

    /// Returns the IDs of the nodes that are running and not frozen.
    pub fn responsive_ids(&self) -> Vec<u64> {
        let is_responsive = |node: &Node| node.process.is_some() && !node.frozen;
        self.nodes.iter().filter(|(_, node)| is_responsive(node)).map(|(id, _)| *id).collect()
    }

    pub fn url(&self, id: u64) -> Result<&str> {
        Ok(&self.node(id)?.url)
    }

    pub fn data_dir(&self, id: u64) -> Result<&Path> {
        Ok(&self.node(id)?.layout.data_dir)
    }

    pub fn small_disk_node(&self) -> Option<u64> {
        self.nodes.iter().find(|(_, node)| matches!(node.disk, Some(Disk::Small(_)))).map(|(id, _)| *id)
    }

    pub fn event_receivers(&self) -> &[EventReceiver] {
        &self.event_receivers
    }

    /// Returns the value of a node's metric that has no labels.
    pub async fn metric(&self, id: u64, name: &str) -> Result<u64> {
        let metrics = String::from_utf8(http::request(self.url(id)?, "/metrics", None).await?.body)?;
        let value = metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        Ok(value.with_context(|| format!("node {id} has no metric {name}"))?.parse()?)
    }

    pub fn program(&self) -> &Path {
        &self.program
    }

    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// Adds a node without starting it.
    pub async fn add_node(&mut self, node_layout: NodeLayout) -> Result<()> {
        self.network.add(node_layout.id, node_layout.advertised_address, node_layout.listen_address).await?;
        let url = format!("http://{}", node_layout.http);
        let node = Node {
            url,
            process: None,
            frozen: false,
            faults: BTreeMap::new(),
            disk: None,
            layout: node_layout.clone(),
        };
        self.nodes.insert(node_layout.id, node);
        Ok(())
    }

    /// Stops tracking a node that has shut down permanently.
    pub fn remove_node(&mut self, id: u64) {
        self.nodes.remove(&id);
    }

    /// Returns a logged-in client that uses the given nodes.
    pub async fn client_for(&self, ids: &[u64]) -> Result<TestClient> {
        let urls: Result<Vec<String>> = ids.iter().map(|id| Ok(self.url(*id)?.to_owned())).collect();
        self.logged_in_client(None, &urls?).await
    }

    /// Returns a logged-in client of one node.
    pub async fn node_client(&self, id: u64) -> Result<TestClient> {
        self.logged_in_client(Some(id), std::slice::from_ref(&self.node(id)?.url)).await
    }

    /// Returns one logged-in client per node, ordered by node ID.
    pub async fn node_clients(&self) -> Result<Vec<TestClient>> {
        let mut node_clients = Vec::new();
        for id in self.nodes.keys() {
            node_clients.push(self.node_client(*id).await?);
        }
        Ok(node_clients)
    }

    /// Returns a logged-in client that uses all nodes.
    pub async fn cluster_client(&self) -> Result<TestClient> {
        let urls: Vec<String> = self.nodes.values().map(|node| node.url.clone()).collect();
        self.logged_in_client(None, &urls).await
    }

    async fn logged_in_client(&self, node: Option<u64>, urls: &[String]) -> Result<TestClient> {
        let client = TestClient::new(node, urls, self.timeline.clone())?;
        log_in(&client).await.with_context(|| format!("at {urls:?}"))?;
        Ok(client)
    }

    /// Gives these clients and the cluster's own a new session.
    pub async fn log_in_again(&self, clients: &[TestClient]) -> Result<()> {
        for client in clients.iter().chain(&self.observers) {
            log_in(client).await?;
        }
        Ok(())
    }

    /// Raises the fail counter limit so that tokens never lock, and widens the look-ahead window.
    pub async fn relax_limits(&self) -> Result<()> {
        let client = self.cluster_client().await?;
        for (key, value) in
            [("DefaultMaxFailCount", "1000000"), ("DefaultCountWindow", &COUNT_WINDOW.to_string())]
        {
            let set = || async { client.client().set_config(key, value, None).await.ok() };
            wait::until("a setting to be applied", set).await.context(key)?;
        }
        Ok(())
    }

    /// Waits until the cluster status shows exactly one leader and returns its ID.
    pub async fn leader(&self, client: &TestClient) -> Result<u64> {
        wait::until("one leader in /cluster/status", || async {
            let status = client.client().cluster_status().await.ok()?;
            let mut leaders = status.nodes.iter().filter(|node| node.reachable && node.is_leader());
            let leader = leaders.next()?.id;
            leaders.next().is_none().then_some(leader)
        })
        .await
    }

    /// Returns the leader with the highest term known to any node, or `None` if no node reports one in time.
    pub async fn current_leader(&self) -> Option<u64> {
        let live_ids = self.responsive_ids();
        let queried =
            self.observers.iter().filter(|client| client.node.is_some_and(|id| live_ids.contains(&id)));
        let answers = join_all(queried.map(|client| async {
            tokio::time::timeout(STATUS_TIMEOUT, client.client().cluster_status()).await.ok()?.ok()
        }))
        .await;
        let nodes = answers.into_iter().flatten().flat_map(|status| status.nodes);
        let leaders = nodes.filter(|node| node.reachable && node.is_leader());
        leaders.max_by_key(|node| node.term).map(|node| node.id)
    }

    /// Waits until [`Cluster::current_leader`] returns a leader.
    pub async fn wait_for_leader(&self) -> Result<u64> {
        wait::until("a leader", || self.current_leader()).await
    }

    /// Waits until `count` more logins have been accepted.
    pub async fn wait_for_logins(&self, count: usize) -> Result<()> {
        let target = self.timeline.accepted().saturating_add(count);
        wait::until("logins to be accepted", || async { (self.timeline.accepted() >= target).then_some(()) })
            .await
    }

    fn node(&self, id: u64) -> Result<&Node> {
        self.nodes.get(&id).with_context(|| format!("there is no node {id}"))
    }

    fn node_mut(&mut self, id: u64) -> Result<&mut Node> {
        self.nodes.get_mut(&id).with_context(|| format!("there is no node {id}"))
    }

    /// Returns the tail of every node's log.
    pub fn logs(&self) -> String {
        self.nodes.values().map(|node| read_log_tail(&node.layout.log)).collect()
    }
}

impl Node {
    fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Child::id)
    }

    /// Replaces the fault file atomically, so that the node never reads a partial one.
    fn write_faults(&self) -> Result<()> {
        let lines: Vec<&str> = self.faults.values().map(String::as_str).collect();
        let new = self.layout.faults_path.with_extension("new");
        fs::write(&new, lines.join("\n") + "\n")?;
        fs::rename(&new, &self.layout.faults_path)?;
        Ok(())
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for node in self.nodes.values_mut() {
            if let Some(child) = &mut node.process {
                // The process may have exited already.
                let _ = (child.kill(), child.wait());
            }
        }
        if let Some(directory) = std::env::var_os("TESSERA_CHAOS_KEEP") {
            let _ = Command::new("cp").arg("-a").arg(self.directory.path()).arg(directory).status();
        }
    }
}

fn first_word(line: &str) -> String {
    line.split_whitespace().next().unwrap_or_default().to_owned()
}

/// Returns the path and tail of a log, followed by its first panic, which may be much earlier.
fn read_log_tail(path: &Path) -> String {
    let text = fs::read(path).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let lines: Vec<&str> = text.lines().collect();
    let last = lines.get(lines.len().saturating_sub(40)..).unwrap_or_default().join("\n");
    let panic = lines.iter().skip_while(|line| !line.contains(" panicked at ")).take(2);
    let panic: String = panic.flat_map(|line| [*line, "\n"]).collect();
    format!("--- {}\n{last}\n{panic}", path.display())
}

/// Retries, because on a busy machine the nodes may take a while to agree on a leader.
async fn log_in(client: &TestClient) -> Result<()> {
    let login = || async { client.client().login(ADMIN, ADMIN_PASSWORD).await.ok() };
    wait::until("the administrator to log in", login).await.map(drop)
}
