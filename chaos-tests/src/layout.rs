//! Addresses and directories of the nodes, set up as in production with `tessera key`, `tessera cert` and one
//! configuration file per node (`deploy/node.example.toml`).

use std::fmt::Write as _;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result};
use tessera_test_ports::free_ports;

use crate::environment::SeededRng;
use crate::process;

/// Username of the initial administrator.
pub const ADMIN: &str = "admin";

/// A test password, used only by these temporary clusters.
pub const ADMIN_PASSWORD: &str = "chaos-Test-1";

/// The loopback address range limits the cluster size, because each node needs two addresses.
const NODES_MAX: u8 = 90;

/// Paths and addresses of one node.
#[derive(Debug, Clone)]
pub struct NodeLayout {
    pub id: u64,
    pub config: PathBuf,
    /// The directory that holds the Raft log, snapshots and audit log.
    pub data_dir: PathBuf,
    /// The fault switch file (`raft/src/diagnostics/fault_injection.rs`).
    pub faults_path: PathBuf,
    /// Captured stdout and stderr.
    pub log: PathBuf,
    /// Listen address for cluster traffic.
    pub listen_address: SocketAddr,
    /// Address of the proxy through which peers reach the node.
    pub advertised_address: SocketAddr,
    /// Listen address for clients: HTTP on TCP, and RADIUS on UDP.
    pub http: SocketAddr,
}

#[derive(Debug)]
pub struct Layout {
    directory: PathBuf,
    cluster_id: String,
    /// The cluster port and the HTTP port. All nodes use the same ports, each on a different IP address.
    ports: (u16, u16),
    /// The initial nodes.
    pub nodes: Vec<NodeLayout>,
}

impl Layout {
    /// Creates the keys, certificates and configuration files for `nodes` nodes.
    pub fn create(program: &Path, directory: &Path, nodes: u16, rng: &mut SeededRng) -> Result<Self> {
        let nodes = u8::try_from(nodes).ok().filter(|nodes| *nodes <= NODES_MAX).context("too many nodes")?;
        let ports = (free_ports(1), free_ports(1));
        let random = format!("{:016x}{:016x}", rng.next_u64(), rng.next_u64());
        let part = |from: usize, to: usize| random.get(from..to).unwrap_or_default().to_owned();
        // A random UUID (RFC 9562 section 5.4).
        let cluster_id =
            format!("{}-{}-4{}-8{}-{}", part(0, 8), part(8, 12), part(13, 16), part(17, 20), part(20, 32));
        let mut layout = Self { directory: directory.to_owned(), cluster_id, ports, nodes: Vec::new() };
        layout.nodes = (1..=nodes).map(|id| layout.node_layout(id)).collect();
        layout.write(program)?;
        Ok(layout)
    }

    /// Returns the layout for a node that joins later.
    pub fn extra_node(&self, id: u64) -> Result<NodeLayout> {
        let id = u8::try_from(id).ok().filter(|id| *id <= NODES_MAX).context("too many nodes")?;
        Ok(self.node_layout(id))
    }

    /// Returns the root directory, which contains the cluster CA.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    fn node_layout(&self, id: u8) -> NodeLayout {
        let directory = self.directory.join(format!("node-{id}"));
        let (cluster, http) = self.ports;
        NodeLayout {
            id: id.into(),
            config: directory.join("node.toml"),
            data_dir: directory.join("data"),
            faults_path: directory.join("faults"),
            log: directory.join("node.log"),
            listen_address: SocketAddr::from((listen_ip(id), cluster)),
            advertised_address: SocketAddr::from((advertised_ip(id), cluster)),
            http: SocketAddr::from((listen_ip(id), http)),
        }
    }

    fn write(&self, program: &Path) -> Result<()> {
        let file = |name: &str| self.directory.join(name).display().to_string();
        run(program, &["key", "new", &file("cluster.key")])?;
        let id = &self.cluster_id;
        run(
            program,
            &["cert", "ca", "--cluster-id", id, "--out", &file("ca.pem"), "--key-out", &file("ca-key.pem")],
        )?;
        write_private(&self.directory.join("admin-password"), ADMIN_PASSWORD)?;
        for node_layout in &self.nodes {
            let directory = self.directory.join(format!("node-{}", node_layout.id));
            fs::create_dir(&directory)?;
            fs::create_dir(&node_layout.data_dir)?;
            let number = node_layout.id.to_string();
            let (out, key) =
                (file(&format!("node-{number}/node.pem")), file(&format!("node-{number}/key.pem")));
            let ca = (file("ca.pem"), file("ca-key.pem"));
            let mut arguments = vec!["cert", "node", "--cluster-id", id, "--node-id", &number];
            arguments.extend(["--ca-cert", &ca.0, "--ca-key", &ca.1, "--out", &out, "--key-out", &key]);
            run(program, &arguments)?;
            fs::write(&node_layout.config, self.configuration(node_layout))?;
        }
        Ok(())
    }

    /// Returns the configuration common to all nodes. `cluster_lines` holds the settings to bootstrap or join.
    pub fn base_configuration(&self, node_layout: &NodeLayout, cluster_lines: &str) -> String {
        let NodeLayout { id, listen_address: listening, advertised_address: advertised, http, .. } =
            node_layout;
        format!(
            "[node]\nid = {id}\nname = \"node-{id}\"\ndata_dir = \"data\"\n\n\
             [cluster]\nid = \"{}\"\nlisten = \"{listening}\"\nadvertise = \"{advertised}\"\n{cluster_lines}\n\
             key_file = \"../cluster.key\"\nca_file = \"../ca.pem\"\ncertificate_file = \"node.pem\"\n\
             private_key_file = \"key.pem\"\n\n\
             [http]\nlisten = \"{http}\"\nurl = \"http://{http}\"\nplain = true\ncompatibility = [\"privacyidea\"]\n\n\
             [radius]\nlisten = \"{http}\"\n\n\
             [session]\ncookie_secure = false\n",
            self.cluster_id
        )
    }

    fn configuration(&self, node_layout: &NodeLayout) -> String {
        let first = node_layout.id == 1;
        let mut text = self.base_configuration(node_layout, &format!("bootstrap = {first}"));
        // Writing to a string cannot fail.
        if first {
            let _ = write!(text, "\n[admin]\nuser = \"{ADMIN}\"\npassword_file = \"../admin-password\"\n");
        }
        for NodeLayout { id, advertised_address: advertised, http, .. } in &self.nodes {
            let _ = write!(
                text,
                "\n[[members]]\nid = {id}\ncluster = \"{advertised}\"\nhttp = \"http://{http}\"\n"
            );
        }
        text
    }
}

fn listen_ip(id: u8) -> Ipv4Addr {
    Ipv4Addr::new(127, 0, 0, id.saturating_add(10))
}

fn advertised_ip(id: u8) -> Ipv4Addr {
    Ipv4Addr::new(127, 0, 0, id.saturating_add(110))
}

fn run(program: &Path, arguments: &[&str]) -> Result<()> {
    process::run(Command::new(program).args(arguments))
}

/// Writes a file with owner-only permissions, which `tessera` requires for secrets.
fn write_private(path: &Path, content: &str) -> Result<()> {
    use std::io::Write as _;
    use std::os::unix::fs::OpenOptionsExt as _;
    let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(content.as_bytes())?;
    Ok(())
}
