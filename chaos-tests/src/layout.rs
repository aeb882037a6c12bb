//! Addresses and directories of the nodes, set up as in production with `tessera key`, `tessera cert` and one
//! configuration file per node (`deploy/node.example.toml`).

use std::fmt::Write as _;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, bail};

use crate::environment::Choices;
use crate::process::{self, ReservedPort};

/// The first administrator.
pub const ADMIN: &str = "admin";

/// A test password, used only by these temporary clusters.
pub const ADMIN_PASSWORD: &str = "chaos-Test-1";

/// Limited by the address range: each node needs two loopback addresses.
const NODES_MAX: u8 = 90;

/// Paths and addresses of one node.
#[derive(Debug, Clone)]
pub struct Place {
    pub id: u64,
    pub config: PathBuf,
    /// Log, snapshots and history.
    pub data_dir: PathBuf,
    /// The fault switch file (`raft/src/fault.rs`).
    pub faults: PathBuf,
    /// Captured stdout and stderr.
    pub log: PathBuf,
    /// Listen address for cluster traffic.
    pub listening: SocketAddr,
    /// Address of the proxy through which peers reach the node.
    pub advertised: SocketAddr,
    /// Listen address for clients.
    pub http: SocketAddr,
}

#[derive(Debug)]
pub struct Layout {
    folder: PathBuf,
    cluster_id: String,
    ports: (ReservedPort, ReservedPort),
    /// The initial nodes.
    pub places: Vec<Place>,
}

impl Layout {
    /// Creates the keys, certificates and configuration files for `nodes` nodes.
    pub fn create(program: &Path, folder: &Path, nodes: u16, choices: &mut Choices) -> Result<Self> {
        let nodes = u8::try_from(nodes).ok().filter(|nodes| *nodes <= NODES_MAX).context("too many nodes")?;
        let addresses: Vec<Ipv4Addr> =
            (1..=NODES_MAX).take(usize::from(nodes) + 8).map(listening_at).collect();
        let ports = (process::reserve_port(&addresses)?, process::reserve_port(&addresses)?);
        let random = format!("{:016x}{:016x}", choices.bits(), choices.bits());
        let part = |from: usize, to: usize| random.get(from..to).unwrap_or_default().to_owned();
        // A random UUID (RFC 9562 section 5.4).
        let cluster_id =
            format!("{}-{}-4{}-8{}-{}", part(0, 8), part(8, 12), part(13, 16), part(17, 20), part(20, 32));
        let mut layout = Self { folder: folder.to_owned(), cluster_id, ports, places: Vec::new() };
        layout.places = (1..=nodes).map(|id| layout.place(id)).collect();
        layout.write(program)?;
        Ok(layout)
    }

    /// Returns the layout for a node that joins later.
    pub fn another(&self, id: u64) -> Result<Place> {
        let id = u8::try_from(id).ok().filter(|id| *id <= NODES_MAX).context("too many nodes")?;
        Ok(self.place(id))
    }

    /// Returns the root directory, which contains the cluster CA.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    fn place(&self, id: u8) -> Place {
        let folder = self.folder.join(format!("node-{id}"));
        let (cluster, http) = (self.ports.0.number, self.ports.1.number);
        Place {
            id: id.into(),
            config: folder.join("node.toml"),
            data_dir: folder.join("data"),
            faults: folder.join("faults"),
            log: folder.join("node.log"),
            listening: SocketAddr::from((listening_at(id), cluster)),
            advertised: SocketAddr::from((advertised_at(id), cluster)),
            http: SocketAddr::from((listening_at(id), http)),
        }
    }

    fn write(&self, program: &Path) -> Result<()> {
        let file = |name: &str| self.folder.join(name).display().to_string();
        run(program, &["key", "new", &file("cluster.key")])?;
        let id = &self.cluster_id;
        run(
            program,
            &["cert", "ca", "--cluster-id", id, "--out", &file("ca.pem"), "--key-out", &file("ca-key.pem")],
        )?;
        write_private(&self.folder.join("admin-password"), ADMIN_PASSWORD)?;
        for place in &self.places {
            let folder = self.folder.join(format!("node-{}", place.id));
            fs::create_dir(&folder)?;
            fs::create_dir(&place.data_dir)?;
            let number = place.id.to_string();
            let (out, key) =
                (file(&format!("node-{number}/node.pem")), file(&format!("node-{number}/key.pem")));
            let authority = (file("ca.pem"), file("ca-key.pem"));
            let mut arguments = vec!["cert", "node", "--cluster-id", id, "--node-id", &number];
            arguments.extend([
                "--ca-cert",
                &authority.0,
                "--ca-key",
                &authority.1,
                "--out",
                &out,
                "--key-out",
                &key,
            ]);
            run(program, &arguments)?;
            fs::write(&place.config, self.configuration(place))?;
        }
        Ok(())
    }

    fn configuration(&self, place: &Place) -> String {
        let Place { id, listening, advertised, http, .. } = place;
        let first = *id == 1;
        let mut text = format!(
            "[node]\nid = {id}\nname = \"node-{id}\"\ndata_dir = \"data\"\n\n\
             [cluster]\nid = \"{}\"\nlisten = \"{listening}\"\nadvertise = \"{advertised}\"\nbootstrap = {first}\n\
             key_file = \"../cluster.key\"\nca_file = \"../ca.pem\"\ncertificate_file = \"node.pem\"\n\
             private_key_file = \"key.pem\"\n\n\
             [http]\nlisten = \"{http}\"\nurl = \"http://{http}\"\nplain = true\n\n\
             [session]\ncookie_secure = false\n",
            self.cluster_id
        );
        // Writing to a string cannot fail.
        if first {
            let _ = write!(text, "\n[admin]\nuser = \"{ADMIN}\"\npassword_file = \"../admin-password\"\n");
        }
        for Place { id, advertised, http, .. } in &self.places {
            let _ = write!(
                text,
                "\n[[members]]\nid = {id}\ncluster = \"{advertised}\"\nhttp = \"http://{http}\"\n"
            );
        }
        text
    }
}

fn listening_at(id: u8) -> Ipv4Addr {
    Ipv4Addr::new(127, 0, 0, id.saturating_add(10))
}

fn advertised_at(id: u8) -> Ipv4Addr {
    Ipv4Addr::new(127, 0, 0, id.saturating_add(110))
}

fn run(program: &Path, arguments: &[&str]) -> Result<()> {
    let output = Command::new(program)
        .args(arguments)
        .output()
        .with_context(|| format!("cannot start {}", program.display()))?;
    if !output.status.success() {
        bail!("`tessera {}` failed: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(())
}

/// Writes a file that only its owner may read, as the program requires for secrets.
fn write_private(path: &Path, content: &str) -> Result<()> {
    use std::io::Write as _;
    use std::os::unix::fs::OpenOptionsExt as _;
    let mut file = fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(content.as_bytes())?;
    Ok(())
}
