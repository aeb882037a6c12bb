//! The folder of a development cluster: its content, and how it is filled.

use std::fmt::Write as _;
use std::fs;
use std::io::ErrorKind;
use std::net::{TcpListener, UdpSocket};
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::thread::available_parallelism;

use anyhow::Context as _;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tessera_node::keys::ClusterKeys;
use tessera_node::{entropy, file, tls};

use super::ADMIN;
use super::demo::Demo;

/// Version of `dev.json`.
const VERSION: u32 = 1;
/// Larger files are not a `dev.json`.
const BYTES_MAX: u64 = 64 * 1024;
const HTTP_PORT: u16 = 7480;
const CLUSTER_PORT: u16 = 7580;
const RADIUS_PORT: u16 = 7680;
/// Letters and digits that are not easily confused.
const PASSWORD_ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";

/// The command line's settings; missing ones come from the folder or a default.
#[derive(Clone, Debug, Default)]
pub(super) struct Wanted {
    pub(super) nodes: Option<u16>,
    pub(super) http_port: Option<u16>,
    pub(super) cluster_port: Option<u16>,
    pub(super) radius_port: Option<u16>,
    pub(super) admin_password: Option<String>,
}

/// `dev.json`: what has to stay the same when the cluster is restarted.
#[derive(Debug, Serialize, Deserialize)]
struct Kept {
    version: u32,
    cluster_id: String,
    nodes: u16,
    http_port: u16,
    cluster_port: u16,
    #[serde(default)]
    radius_port: Option<u16>,
    admin_password: String,
    #[serde(default)]
    demo: Option<Demo>,
}

pub(super) struct Folder {
    path: PathBuf,
    kept: Kept,
}

/// A node's folder and addresses.
pub(super) struct NodePlace {
    pub(super) folder: PathBuf,
    pub(super) config: PathBuf,
    pub(super) data_dir: PathBuf,
    pub(super) log: PathBuf,
    pub(super) url: String,
    pub(super) http: String,
    pub(super) cluster: String,
    pub(super) radius: Option<String>,
}

/// The threads with which each of so many nodes on one machine serves clients. With one for each processor, as on a machine of
/// their own, they would mostly wake each other.
fn share(processors: usize, nodes: u16) -> usize {
    processors.div_ceil(usize::from(nodes.max(1)))
}

impl Folder {
    /// What a folder contains, or will contain if it is new. Nothing is written yet: a failed attempt must not leave a folder
    /// behind that restricts the next one.
    pub(super) fn plan(path: &Path, wanted: Wanted) -> anyhow::Result<Self> {
        let path = std::path::absolute(path)?;
        let state = path.join("dev.json");
        let kept = match file::read_secret(&state, BYTES_MAX) {
            Ok(content) => {
                let kept: Kept = serde_json::from_slice(&content)
                    .with_context(|| format!("{} is not usable", state.display()))?;
                kept.check(&path, &wanted)?;
                kept
            }
            Err(error) if error.kind() == ErrorKind::NotFound => Kept::new(wanted)?,
            Err(error) => return Err(error.into()),
        };
        Ok(Self { path, kept })
    }

    /// Writes what the folder does not have yet.
    pub(super) fn prepare(mut self) -> anyhow::Result<Self> {
        file::create_private_dir(&self.path)
            .with_context(|| format!("cannot create {}", self.path.display()))?;
        self.path = self.path.canonicalize()?;
        self.fill()?;
        self.write()?;
        Ok(self)
    }

    /// Writes missing files. Existing ones stay: they may have been changed on purpose.
    fn fill(&self) -> anyhow::Result<()> {
        let key = self.path.join("cluster.key");
        if !key.exists() {
            ClusterKeys::generate()?.create(&key)?;
        }
        self.write_missing("admin-password", &self.kept.admin_password)?;
        let (ca_file, ca_key_file) = (self.path.join("ca.pem"), self.path.join("ca-key.pem"));
        if !ca_file.exists() {
            tls::new_ca(&self.kept.cluster_id)?.create(&ca_file, &ca_key_file)?;
        }
        let ca = tls::Issued {
            certificate_pem: fs::read_to_string(&ca_file)?,
            private_key_pem: fs::read_to_string(&ca_key_file)?.into(),
        };
        for id in 1..=self.kept.nodes {
            let place = self.node(id);
            file::create_private_dir(&place.data_dir)?;
            let (certificate, key) = (place.folder.join("node.pem"), place.folder.join("node-key.pem"));
            if !certificate.exists() {
                let hosts = ["127.0.0.1".to_owned(), "localhost".to_owned()];
                tls::new_node(&ca, &self.kept.cluster_id, id.into(), &hosts)?.create(&certificate, &key)?;
            }
            if !place.config.exists() {
                fs::write(&place.config, self.node_config(id))?;
            }
        }
        Ok(())
    }

    fn write_missing(&self, name: &str, content: &str) -> anyhow::Result<()> {
        let path = self.path.join(name);
        if path.exists() { Ok(()) } else { Ok(file::create_secret(&path, content.as_bytes())?) }
    }

    fn write(&self) -> anyhow::Result<()> {
        let content = serde_json::to_vec_pretty(&self.kept)?;
        Ok(file::replace_secret(&self.path.join("dev.json"), &content)?)
    }

    fn node_config(&self, id: u16) -> String {
        let place = self.node(id);
        let bootstrap = id == 1;
        let threads = share(available_parallelism().map_or(1, NonZero::get), self.kept.nodes);
        let mut text = format!(
            "# Written by `tessera dev`, which does not write it again.\n\n\
             [node]\nid = {id}\nname = \"node-{id}\"\ndata_dir = \"data\"\n\n\
             [cluster]\nid = \"{}\"\nlisten = \"{}\"\nadvertise = \"{}\"\nbootstrap = {bootstrap}\n\
             key_file = \"../cluster.key\"\nca_file = \"../ca.pem\"\ncertificate_file = \"node.pem\"\n\
             private_key_file = \"node-key.pem\"\n\n\
             [http]\nlisten = \"{}\"\nurl = \"{}\"\nplain = true\ntrusted_proxies = [\"127.0.0.1\"]\n\
             # This node's share of the processors.\nthreads = {threads}\n\n\
             [session]\ncookie_secure = false\n",
            self.kept.cluster_id, place.cluster, place.cluster, place.http, place.url
        );
        if bootstrap {
            // Writing to a string cannot fail.
            let _ = write!(text, "\n[admin]\nuser = \"{ADMIN}\"\npassword_file = \"../admin-password\"\n");
        }
        if let Some(radius) = &place.radius {
            let _ = write!(text, "\n[radius]\nlisten = \"{radius}\"\n");
        }
        for member in 1..=self.kept.nodes {
            let place = self.node(member);
            let (cluster, http) = (&place.cluster, &place.url);
            let _ =
                write!(text, "\n[[members]]\nid = {member}\ncluster = \"{cluster}\"\nhttp = \"{http}\"\n");
        }
        text
    }

    /// A node's folder and addresses; ids start at 1.
    pub(super) fn node(&self, id: u16) -> NodePlace {
        let offset = id.saturating_sub(1);
        let http = format!("127.0.0.1:{}", self.kept.http_port.saturating_add(offset));
        let folder = self.path.join(format!("node-{id}"));
        NodePlace {
            config: folder.join("node.toml"),
            data_dir: folder.join("data"),
            log: folder.join("node.log"),
            url: format!("http://{http}"),
            http,
            cluster: format!("127.0.0.1:{}", self.kept.cluster_port.saturating_add(offset)),
            radius: self.kept.radius_port.map(|port| format!("127.0.0.1:{}", port.saturating_add(offset))),
            folder,
        }
    }

    /// The ids of all nodes.
    pub(super) fn ids(&self) -> std::ops::RangeInclusive<u16> {
        1..=self.kept.nodes
    }

    pub(super) fn urls(&self) -> Vec<String> {
        self.ids().map(|id| self.node(id).url).collect()
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn admin_password(&self) -> &str {
        &self.kept.admin_password
    }

    pub(super) const fn demo(&self) -> Option<&Demo> {
        self.kept.demo.as_ref()
    }

    /// Remembers the demo, so that it is not created again.
    pub(super) fn keep_demo(&mut self, demo: Demo) -> anyhow::Result<()> {
        self.kept.demo = Some(demo);
        self.write()
    }

    /// Reports a port that is in use before anything is started.
    pub(super) fn check_ports(&self) -> anyhow::Result<()> {
        for id in self.ids() {
            let place = self.node(id);
            for address in [&place.http, &place.cluster] {
                TcpListener::bind(address).with_context(|| format!("{address} of node {id} is not free"))?;
            }
            if let Some(address) = &place.radius {
                UdpSocket::bind(address)
                    .with_context(|| format!("{address} (UDP) of node {id} is not free"))?;
            }
        }
        Ok(())
    }

    /// Writes `cluster.json` for programs that use the cluster.
    pub(super) fn write_cluster_file(&self, pids: &[u32]) -> anyhow::Result<()> {
        let nodes: Vec<_> = self.ids().zip(pids).map(|(id, pid)| super::node_entry(self, id, *pid)).collect();
        let admin = json!({ "user": ADMIN, "password": self.kept.admin_password });
        let content = serde_json::to_vec_pretty(&json!({ "nodes": nodes, "admin": admin }))?;
        Ok(file::replace_secret(&self.path.join("cluster.json"), &content)?)
    }
}

/// The way out for anyone who wants a different cluster from the one in the folder.
const ELSEWHERE: &str = "delete the folder, or choose another one with --data-dir";

impl Kept {
    fn new(wanted: Wanted) -> anyhow::Result<Self> {
        let password = match wanted.admin_password {
            Some(password) => password,
            None => random_password()?,
        };
        Ok(Self {
            version: VERSION,
            cluster_id: uuid::Builder::from_random_bytes(entropy::bytes()?).into_uuid().to_string(),
            nodes: wanted.nodes.unwrap_or(1),
            http_port: wanted.http_port.unwrap_or(HTTP_PORT),
            cluster_port: wanted.cluster_port.unwrap_or(CLUSTER_PORT),
            // Whoever moves the other ports may run a second cluster.
            radius_port: wanted.radius_port.or(wanted.http_port.is_none().then_some(RADIUS_PORT)),
            admin_password: password,
            demo: None,
        })
    }

    /// A folder's cluster has a fixed size and fixed ports, which its members remember.
    fn check(&self, path: &Path, wanted: &Wanted) -> anyhow::Result<()> {
        let differs = |wanted: Option<u16>, kept: u16| wanted.is_some_and(|wanted| wanted != kept);
        let place = path.display();
        anyhow::ensure!(self.version == VERSION, "{place} was made by another version of `tessera dev`");
        anyhow::ensure!(
            !differs(wanted.nodes, self.nodes),
            "{place} holds a cluster of {} nodes: {ELSEWHERE}",
            self.nodes
        );
        let ports =
            differs(wanted.http_port, self.http_port) || differs(wanted.cluster_port, self.cluster_port);
        let (http, cluster) = (self.http_port, self.cluster_port);
        anyhow::ensure!(
            !ports,
            "{place} holds a cluster at the ports {http} (clients) and {cluster} (nodes): {ELSEWHERE}"
        );
        let radius = wanted.radius_port.is_none() || wanted.radius_port == self.radius_port;
        anyhow::ensure!(radius, "{place} holds a cluster without this port for RADIUS: {ELSEWHERE}");
        let password = wanted.admin_password.as_ref().is_none_or(|password| *password == self.admin_password);
        anyhow::ensure!(password, "{place} holds a cluster with another administrator password: {ELSEWHERE}");
        Ok(())
    }
}

fn random_password() -> anyhow::Result<String> {
    let bytes: [u8; 16] = entropy::bytes()?;
    let letter =
        |byte: &u8| PASSWORD_ALPHABET.get(usize::from(byte % 32)).map_or('a', |letter| char::from(*letter));
    Ok(bytes.iter().map(letter).collect())
}

#[cfg(test)]
mod tests {
    use tessera_node::NodeConfig;

    use super::*;

    fn prepared(path: &Path, wanted: Wanted) -> anyhow::Result<Folder> {
        Folder::plan(path, wanted)?.prepare()
    }

    #[test]
    fn nodes_share_the_processors_and_each_has_a_thread() {
        let shares = [(2, 1), (2, 3), (8, 3), (1, 5)].map(|(processors, nodes)| share(processors, nodes));
        assert_eq!(shares, [2, 1, 3, 1]);
    }

    fn wanted() -> Wanted {
        Wanted {
            radius_port: None,
            nodes: Some(3),
            http_port: Some(17480),
            cluster_port: Some(17580),
            admin_password: None,
        }
    }

    #[test]
    fn the_written_configurations_pass_the_check_and_fit_together() {
        let place = tempfile::tempdir().unwrap();
        let folder = prepared(place.path(), wanted()).unwrap();
        for id in folder.ids() {
            let config = NodeConfig::load(&folder.node(id).config, []).unwrap();
            assert_eq!(config.check_files(), Vec::<String>::new());
            assert_eq!(config.node.id, u64::from(id));
            assert_eq!(config.members.len(), 3);
            assert_eq!(config.http.trusted_proxies, ["127.0.0.1"]);
            assert_eq!(config.http.listen.port(), 17479 + id);
            assert_eq!(config.cluster.listen.port(), 17579 + id);
            assert_eq!(config.cluster.bootstrap, id == 1);
            assert_eq!(config.admin.first.is_some(), id == 1);
        }
    }

    #[test]
    fn a_folder_is_used_again_with_what_it_holds() {
        let place = tempfile::tempdir().unwrap();
        let first = prepared(place.path(), wanted()).unwrap();
        let key = fs::read(place.path().join("cluster.key")).unwrap();
        let again = prepared(place.path(), Wanted::default()).unwrap();
        assert_eq!(again.urls(), first.urls());
        assert_eq!(again.admin_password(), first.admin_password());
        assert_eq!(fs::read(place.path().join("cluster.key")).unwrap(), key);
        for other in [
            Wanted { nodes: Some(5), ..Wanted::default() },
            Wanted { http_port: Some(1), ..Wanted::default() },
            Wanted { cluster_port: Some(1), ..Wanted::default() },
            Wanted { admin_password: Some("other".to_owned()), ..Wanted::default() },
        ] {
            assert!(prepared(place.path(), other).is_err());
        }
    }

    #[test]
    fn cluster_json_has_the_documented_members() {
        let place = tempfile::tempdir().unwrap();
        let folder = prepared(place.path(), wanted()).unwrap();
        folder.write_cluster_file(&[11, 12, 13]).unwrap();
        let text = fs::read(place.path().join("cluster.json")).unwrap();
        let file: serde_json::Value = serde_json::from_slice(&text).unwrap();
        assert_eq!(file["admin"]["user"], "admin");
        assert_eq!(file["admin"]["password"], folder.admin_password());
        let node = &file["nodes"][1];
        assert_eq!((node["id"].as_u64(), node["pid"].as_u64()), (Some(2), Some(12)));
        assert_eq!(node["http"], "http://127.0.0.1:17481");
        assert_eq!(node["cluster"], "127.0.0.1:17581");
        for name in ["data_dir", "config"] {
            assert!(Path::new(node[name].as_str().unwrap()).exists(), "{name}");
        }
    }

    #[test]
    fn generated_passwords_differ() {
        assert_ne!(random_password().unwrap(), random_password().unwrap());
    }
}
