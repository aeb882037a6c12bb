//! A cluster of real processes in a temporary directory.
//!
//! Each node has its own directory, set up as in production ([`crate::layout`]), and talks to its peers through the
//! proxies in [`crate::network`]. A killed node restarts with the same configuration file. Dropping the [`Cluster`]
//! stops all nodes. Set `TESSERA_CHAOS_KEEP=<directory>` to keep a copy of the data and logs.

mod breaking;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use futures::future::join_all;
use tempfile::TempDir;

use crate::disk::SmallDisk;
use crate::environment::{self, Choices};
use crate::history::History;
use crate::layout::{ADMIN, ADMIN_PASSWORD, Layout, Place};
use crate::network::Network;
use crate::site::Site;
use crate::wait;

/// Timeout for asking a node for the current leader.
const STATUS_LIMIT: Duration = Duration::from_secs(3);

/// Look-ahead window of the tokens; wide enough for the OTPs used up by unanswered requests.
pub const COUNT_WINDOW: u64 = 50;

#[derive(Debug, Clone, Default)]
pub struct Options {
    /// Initial lines of every node's fault file (`raft/src/fault.rs`).
    pub faults: Vec<String>,
    /// Puts the last node on a small disk, if the harness is allowed to mount one.
    pub small_disk: bool,
    /// Keeps the default commit timeout of 5 s. Otherwise the maximum is used, so that a slow machine causes no 503s.
    pub default_commit_timeout: bool,
    /// Uses the `wan` timing profile, because a busy machine causes spurious elections with `lan`. Set by scenarios
    /// that cannot tolerate them and by those that `./test` runs.
    pub wan_timing: bool,
    /// The program that the nodes start with, instead of the one under test.
    pub initial_program: Option<PathBuf>,
}

#[derive(Debug)]
struct Node {
    place: Place,
    url: String,
    /// `None` while the node is stopped.
    process: Option<Child>,
    frozen: bool,
    /// Lines of the fault file, keyed by their first word.
    faults: BTreeMap<String, String>,
    disk: Option<SmallDisk>,
}

#[derive(Debug)]
pub struct Cluster {
    program: PathBuf,
    nodes: BTreeMap<u64, Node>,
    network: Network,
    history: Arc<History>,
    /// One logged-in client per node, used to find the leader.
    observers: Vec<Site>,
    layout: Layout,
    options: Options,
    /// The format level that nodes started from now on claim to support.
    level: Option<i64>,
    zones: BTreeMap<u64, String>,
    // Declared last so that it is dropped after the processes and disks.
    folder: TempDir,
}

impl Cluster {
    /// Starts a cluster and waits until all its nodes are ready.
    pub async fn start(nodes: u16, choices: &mut Choices) -> Result<Self> {
        Self::start_with(nodes, &Options::default(), choices).await
    }

    pub async fn start_with(nodes: u16, options: &Options, choices: &mut Choices) -> Result<Self> {
        let program = options.initial_program.clone().map_or_else(environment::program, Ok)?;
        let folder = tempfile::Builder::new().prefix("tessera-chaos-").tempdir()?;
        let layout = Layout::create(&program, folder.path(), nodes, choices)?;
        let mut network = Network::new(choices);
        let last = layout.places.last().map(|place| place.id);
        let mut members = BTreeMap::new();
        for place in layout.places.clone() {
            network.add(place.id, place.advertised, place.listening).await?;
            let wants_disk = options.small_disk && last == Some(place.id);
            let disk = if wants_disk { SmallDisk::mount(&place.data_dir) } else { None };
            let faults = options.faults.iter().map(|line| (first_word(line), line.clone())).collect();
            let url = format!("http://{}", place.http);
            let (process, frozen) = (None, false);
            members.insert(place.id, Node { place, url, process, frozen, faults, disk });
        }
        let history = Arc::new(History::default());
        let (observers, level, options) = (Vec::new(), None, options.clone());
        let mut cluster = Self {
            program,
            nodes: members,
            network,
            history,
            observers,
            layout,
            options,
            level,
            zones: BTreeMap::new(),
            folder,
        };
        let ids = cluster.ids();
        for id in &ids {
            cluster.node(*id)?.write_faults()?;
            cluster.launch(*id)?;
        }
        cluster.wait_ready(&ids).await?;
        cluster.observers = cluster.sites().await?;
        Ok(cluster)
    }

    /// Simulates an upgrade: nodes started from now on support this format level.
    pub fn upgrade_to(&mut self, level: i64) {
        self.level = Some(level);
    }

    /// Sets the program of the nodes and commands that start from now on.
    pub fn set_program(&mut self, program: &Path) {
        program.clone_into(&mut self.program);
    }

    /// Sets the `node.zone` of a node from its next start on.
    pub fn set_zone(&mut self, id: u64, zone: &str) {
        self.zones.insert(id, zone.to_owned());
    }

    pub fn history(&self) -> &Arc<History> {
        &self.history
    }

    /// Returns the network between its nodes. After changing it, call [`Cluster::record_quorum`].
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
    pub fn awake(&self) -> Vec<u64> {
        let awake = |node: &Node| node.process.is_some() && !node.frozen;
        self.nodes.iter().filter(|(_, node)| awake(node)).map(|(id, _)| *id).collect()
    }

    pub fn url(&self, id: u64) -> Result<&str> {
        Ok(&self.node(id)?.url)
    }

    pub fn data_dir(&self, id: u64) -> Result<&Path> {
        Ok(&self.node(id)?.place.data_dir)
    }

    /// Returns the ID of the node on the small disk, if any.
    pub fn with_small_disk(&self) -> Option<u64> {
        self.nodes.iter().find(|(_, node)| node.disk.is_some()).map(|(id, _)| *id)
    }

    pub fn program(&self) -> &Path {
        &self.program
    }

    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// Adds a node without starting it.
    pub async fn adopt(&mut self, place: Place) -> Result<()> {
        self.network.add(place.id, place.advertised, place.listening).await?;
        let url = format!("http://{}", place.http);
        let node = Node {
            url,
            process: None,
            frozen: false,
            faults: BTreeMap::new(),
            disk: None,
            place: place.clone(),
        };
        self.nodes.insert(place.id, node);
        Ok(())
    }

    /// Stops tracking a node that has shut down permanently.
    pub fn forget(&mut self, id: u64) {
        self.nodes.remove(&id);
    }

    /// Returns a logged-in client that uses the given nodes.
    pub async fn site_of(&self, ids: &[u64]) -> Result<Site> {
        let urls: Result<Vec<String>> = ids.iter().map(|id| Ok(self.url(*id)?.to_owned())).collect();
        self.logged_in(None, &urls?).await
    }

    /// Returns one logged-in client per node, ordered by node ID.
    pub async fn sites(&self) -> Result<Vec<Site>> {
        let mut sites = Vec::new();
        for (id, node) in &self.nodes {
            sites.push(self.logged_in(Some(*id), std::slice::from_ref(&node.url)).await?);
        }
        Ok(sites)
    }

    /// Returns a logged-in client that uses all nodes.
    pub async fn site_of_all(&self) -> Result<Site> {
        let urls: Vec<String> = self.nodes.values().map(|node| node.url.clone()).collect();
        self.logged_in(None, &urls).await
    }

    async fn logged_in(&self, node: Option<u64>, urls: &[String]) -> Result<Site> {
        let site = Site::new(node, urls, self.history.clone())?;
        // A busy machine may keep the nodes from agreeing on a leader for a while.
        let login = || async { site.client().login(ADMIN, ADMIN_PASSWORD).await.ok() };
        wait::until("the administrator to log in", login).await.with_context(|| format!("at {urls:?}"))?;
        Ok(site)
    }

    /// Raises the fail counter limit so that tokens never lock, and widens the look-ahead window.
    pub async fn relax_limits(&self) -> Result<()> {
        let site = self.site_of_all().await?;
        for (key, value) in
            [("DefaultMaxFailCount", "1000000"), ("DefaultCountWindow", &COUNT_WINDOW.to_string())]
        {
            let set = || async { site.client().set_config(key, value, None).await.ok() };
            wait::until("a setting to be applied", set).await.context(key)?;
        }
        Ok(())
    }

    /// Waits until the cluster status shows exactly one leader and returns its ID.
    pub async fn leader(&self, site: &Site) -> Result<u64> {
        wait::until("one leader in /cluster/status", || async {
            let status = site.client().cluster_status().await.ok()?;
            let mut leaders = status.nodes.iter().filter(|node| node.reachable && node.role == "leader");
            let leader = leaders.next()?.id.parse().ok()?;
            leaders.next().is_none().then_some(leader)
        })
        .await
    }

    /// Returns the leader with the highest term known to any node, or `None` if no node reports one in time.
    pub async fn current_leader(&self) -> Option<u64> {
        let awake = self.awake();
        let asked = self.observers.iter().filter(|site| site.node.is_some_and(|id| awake.contains(&id)));
        let answers = join_all(asked.map(|site| async {
            tokio::time::timeout(STATUS_LIMIT, site.client().cluster_status()).await.ok()?.ok()
        }))
        .await;
        let nodes = answers.into_iter().flatten().flat_map(|status| status.nodes);
        let leaders = nodes.filter(|node| node.reachable && node.role == "leader");
        leaders.max_by_key(|node| node.term)?.id.parse().ok()
    }

    /// Waits until [`Cluster::current_leader`] returns a leader.
    pub async fn wait_leader(&self) -> Result<u64> {
        wait::until("a leader", || self.current_leader()).await
    }

    /// Waits until `count` more logins have been accepted.
    pub async fn wait_accepted(&self, count: usize) -> Result<()> {
        let goal = self.history.accepted().saturating_add(count);
        wait::until("logins to be accepted", || async { (self.history.accepted() >= goal).then_some(()) })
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
        self.nodes.values().map(|node| tail(&node.place.log)).collect()
    }
}

impl Node {
    fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Child::id)
    }

    /// Replaces the fault file atomically, so that the node never reads a partial one.
    fn write_faults(&self) -> Result<()> {
        let lines: Vec<&str> = self.faults.values().map(String::as_str).collect();
        let new = self.place.faults.with_extension("new");
        fs::write(&new, lines.join("\n") + "\n")?;
        fs::rename(&new, &self.place.faults)?;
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
        if let Some(folder) = std::env::var_os("TESSERA_CHAOS_KEEP") {
            let _ = Command::new("cp").arg("-a").arg(self.folder.path()).arg(folder).status();
        }
    }
}

fn first_word(line: &str) -> String {
    line.split_whitespace().next().unwrap_or_default().to_owned()
}

/// Returns the path and tail of a log, followed by its first panic, which may be much earlier.
fn tail(path: &Path) -> String {
    let text = fs::read(path).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let lines: Vec<&str> = text.lines().collect();
    let last = lines.get(lines.len().saturating_sub(40)..).unwrap_or_default().join("\n");
    let panic = lines.iter().skip_while(|line| !line.contains(" panicked at ")).take(2);
    let panic: String = panic.flat_map(|line| [*line, "\n"]).collect();
    format!("--- {}\n{last}\n{panic}", path.display())
}
