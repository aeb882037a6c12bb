//! The directory of a development cluster: keys, certificates and node configurations.

use std::fmt::Write as _;
use std::fs;
use std::io::ErrorKind;
use std::net::{TcpListener, UdpSocket};
use std::num::NonZero;
use std::thread::available_parallelism;

use serde::{Deserialize, Serialize};
use tessera_core::text::shell::shell_quote;
use tessera_node::certificates;
use tessera_node::keys::{ClusterKeys, entropy, secret_file};

use crate::command::prelude::*;

/// The administrator's login in a development cluster.
pub(super) const ADMIN: &str = "admin";
pub(super) const DEFAULT_PATH: &str = "tessera-dev";
/// Version of `dev.json`.
const VERSION: u32 = 1;
const ENVIRONMENT_FILE: &str = "env";
/// Size limit for `dev.json`.
const BYTES_MAX: u64 = 64 * 1024;
const HTTP_PORT: u16 = 7480;
const CLUSTER_PORT: u16 = 7580;
const RADIUS_PORT: u16 = 7680;
/// Letters and digits that are not easily confused.
const PASSWORD_ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";

// Unset options come from the existing directory or a default.
#[derive(Args, Debug, Default)]
pub(super) struct Options {
    /// Number of nodes [default: 1, or the size of the existing cluster]
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u16).range(1..=9))]
    nodes: Option<u16>,
    /// Directory for keys, configuration, data and logs
    #[arg(long, value_name = "DIR", default_value = DEFAULT_PATH)]
    data_dir: PathBuf,
    /// HTTP port of the first node [default: 7480]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=65000))]
    http_port: Option<u16>,
    /// Cluster port of the first node [default: 7580]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=65000))]
    cluster_port: Option<u16>,
    /// RADIUS login and accounting port of the first node [default: 7680, or none with --http-port]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..=65000))]
    radius_port: Option<u16>,
    /// Password for the administrator `admin`, saved in the data directory [default: random]
    #[arg(long, value_name = "PASSWORD")]
    admin_password: Option<String>,
}

/// The contents of `dev.json`: settings that must not change when the cluster restarts.
#[derive(Debug, Serialize, Deserialize)]
struct State {
    version: u32,
    cluster_id: String,
    nodes: u16,
    http_port: u16,
    cluster_port: u16,
    #[serde(default)]
    radius_port: Option<u16>,
    admin_password: String,
    #[serde(default)]
    demo: Option<DemoSeeds>,
}

pub(super) struct DevDir {
    path: PathBuf,
    state: State,
}

/// Hex-encoded seeds of the demo tokens. They are deliberately exposed, since demo data is not secret.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct DemoSeeds {
    pub(super) hotp_seed: String,
    pub(super) totp_seed: String,
    pub(super) helpdesk_password: String,
}

pub(super) struct NodeLayout {
    pub(super) directory: PathBuf,
    pub(super) config: PathBuf,
    pub(super) data_dir: PathBuf,
    pub(super) log: PathBuf,
    /// Exists while the process that `tessera dev` started is running.
    pub(super) pid_file: PathBuf,
    pub(super) url: String,
    pub(super) http_address: String,
    pub(super) cluster: String,
    pub(super) radius_address: Option<String>,
}

/// Returns the number of HTTP threads per node. The processors are divided among the nodes, which share one machine,
/// to avoid excessive context switching.
fn threads_per_node(processors: usize, nodes: u16) -> usize {
    processors.div_ceil(usize::from(nodes.max(1)))
}

impl DevDir {
    /// Loads the directory's settings, or chooses them for a new directory. Nothing is written yet, so that the user
    /// can retry with different settings if startup fails.
    pub(super) fn plan(options: Options) -> anyhow::Result<Self> {
        let path = std::path::absolute(&options.data_dir)?;
        let state_file = path.join("dev.json");
        let state = match secret_file::read_secret(&state_file, BYTES_MAX) {
            Ok(content) => {
                let state: State = serde_json::from_slice(&content)
                    .with_context(|| format!("cannot parse {}", state_file.display()))?;
                state.check(&path, &options)?;
                state
            }
            Err(error) if error.kind() == ErrorKind::NotFound => State::new(options)?,
            Err(error) => return Err(error.into()),
        };
        Ok(Self { path, state })
    }

    /// Loads the settings of an existing cluster.
    pub(super) fn open(path: &Path) -> anyhow::Result<Self> {
        anyhow::ensure!(
            path.join("dev.json").exists(),
            "{} has no development cluster; pass --data-dir",
            path.display()
        );
        Self::plan(Options { data_dir: path.into(), ..Options::default() })
    }

    /// Creates the directory and any missing files.
    pub(super) fn prepare(mut self) -> anyhow::Result<Self> {
        secret_file::create_private_dir(&self.path)
            .with_context(|| format!("cannot create {}", self.path.display()))?;
        self.path = self.path.canonicalize()?;
        self.write_missing_files()?;
        self.write()?;
        Ok(self)
    }

    /// Writes missing files. Existing ones are kept, since the user may have edited them.
    fn write_missing_files(&self) -> anyhow::Result<()> {
        let key = self.path.join("cluster.key");
        if !key.exists() {
            ClusterKeys::generate()?.create(&key)?;
        }
        let password = self.path.join("admin-password");
        if !password.exists() {
            secret_file::create_secret_file(&password, self.state.admin_password.as_bytes())?;
        }
        let (ca_file, ca_key_file) = (self.path.join("ca.pem"), self.path.join("ca-key.pem"));
        if !ca_file.exists() {
            certificates::new_ca(&self.state.cluster_id)?.create(&ca_file, &ca_key_file)?;
        }
        let ca = certificates::IssuedCertificate {
            certificate_pem: crate::command::prompt::read_text(&ca_file)?,
            private_key_pem: crate::command::prompt::read_text(&ca_key_file)?.into(),
        };
        for id in 1..=self.state.nodes {
            let layout = self.node(id);
            secret_file::create_private_dir(&layout.data_dir)?;
            let (certificate, key) =
                (layout.directory.join("node.pem"), layout.directory.join("node-key.pem"));
            if !certificate.exists() {
                let hosts = ["127.0.0.1".to_owned(), "localhost".to_owned()];
                certificates::issue_node_certificate(&ca, &self.state.cluster_id, id.into(), &hosts)?
                    .create(&certificate, &key)?;
            }
            if !layout.config.exists() {
                fs::write(&layout.config, self.node_config(id))?;
            }
        }
        Ok(())
    }

    fn write(&self) -> anyhow::Result<()> {
        let content = serde_json::to_vec_pretty(&self.state)?;
        Ok(secret_file::replace_secret(&self.path.join("dev.json"), &content)?)
    }

    fn node_config(&self, id: u16) -> String {
        let layout = self.node(id);
        let bootstrap = id == 1;
        let threads = threads_per_node(available_parallelism().map_or(1, NonZero::get), self.state.nodes);
        let mut text = format!(
            "# Generated by `tessera dev`. Your edits are preserved.\n\n\
             [node]\nid = {id}\nname = \"node-{id}\"\ndata_dir = \"data\"\n\n\
             [cluster]\nid = \"{}\"\nlisten = \"{}\"\nadvertise = \"{}\"\nbootstrap = {bootstrap}\n\
             key_file = \"../cluster.key\"\nca_file = \"../ca.pem\"\ncertificate_file = \"node.pem\"\n\
             private_key_file = \"node-key.pem\"\n\n\
             [http]\nlisten = \"{}\"\nurl = \"{}\"\nplain = true\ntrusted_proxies = [\"127.0.0.1\"]\n\
             # This node's share of the CPU cores.\nthreads = {threads}\n\n\
             [session]\ncookie_secure = false\n",
            self.state.cluster_id, layout.cluster, layout.cluster, layout.http_address, layout.url
        );
        if bootstrap {
            // Writing to a string cannot fail.
            let _ = write!(text, "\n[admin]\nuser = \"{ADMIN}\"\npassword_file = \"../admin-password\"\n");
        }
        if let Some(radius) = &layout.radius_address {
            let _ = write!(text, "\n[radius]\nlisten = \"{radius}\"\n");
        }
        for member in 1..=self.state.nodes {
            let layout = self.node(member);
            let (cluster, http) = (&layout.cluster, &layout.url);
            let _ =
                write!(text, "\n[[members]]\nid = {member}\ncluster = \"{cluster}\"\nhttp = \"{http}\"\n");
        }
        text
    }

    /// Returns a node's paths and addresses; IDs start at 1.
    pub(super) fn node(&self, id: u16) -> NodeLayout {
        let offset = id.saturating_sub(1);
        let http = format!("127.0.0.1:{}", self.state.http_port.saturating_add(offset));
        let directory = self.path.join(format!("node-{id}"));
        NodeLayout {
            config: directory.join("node.toml"),
            data_dir: directory.join("data"),
            log: directory.join("node.log"),
            pid_file: directory.join("node.pid"),
            url: format!("http://{http}"),
            http_address: http,
            cluster: format!("127.0.0.1:{}", self.state.cluster_port.saturating_add(offset)),
            radius_address: self
                .state
                .radius_port
                .map(|port| format!("127.0.0.1:{}", port.saturating_add(offset))),
            directory,
        }
    }

    pub(super) fn node_ids(&self) -> std::ops::RangeInclusive<u16> {
        1..=self.state.nodes
    }

    pub(super) fn urls(&self) -> Vec<String> {
        self.node_ids().map(|id| self.node(id).url).collect()
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn admin_password(&self) -> &str {
        &self.state.admin_password
    }

    pub(super) const fn demo_seeds(&self) -> Option<&DemoSeeds> {
        self.state.demo.as_ref()
    }

    /// Records the demo seeds, so that the demo data is not created again.
    pub(super) fn save_demo_seeds(&mut self, demo: DemoSeeds) -> anyhow::Result<()> {
        self.state.demo = Some(demo);
        self.write()
    }

    /// Checks that all ports are free before any node is started.
    pub(super) fn check_ports(&self) -> anyhow::Result<()> {
        for id in self.node_ids() {
            let layout = self.node(id);
            for address in [&layout.http_address, &layout.cluster] {
                TcpListener::bind(address).with_context(|| format!("cannot bind {address} for node {id}"))?;
            }
            if let Some(address) = &layout.radius_address {
                UdpSocket::bind(address)
                    .with_context(|| format!("cannot bind {address} (UDP) for node {id}"))?;
            }
        }
        Ok(())
    }

    /// Writes `cluster.json` for programs that use the cluster.
    pub(super) fn write_cluster_file(&self, pids: &[u32]) -> anyhow::Result<()> {
        let nodes: Vec<_> = self.node_ids().zip(pids).map(|(id, pid)| node_entry(self, id, *pid)).collect();
        let admin = json!({ "user": ADMIN, "password": self.state.admin_password });
        let content = serde_json::to_vec_pretty(&json!({ "nodes": nodes, "admin": admin }))?;
        Ok(secret_file::replace_secret(&self.path.join("cluster.json"), &content)?)
    }

    /// Writes the shell script that puts `program` on the path and makes it use this cluster.
    pub(super) fn write_shell_environment(&self, program: &Path) -> anyhow::Result<()> {
        let script = format!(
            "export PATH={}:\"$PATH\"\nexport TESSERA_URL={}\nexport TESSERA_USER={ADMIN} TESSERA_PASSWORD={}\n",
            shell_quote(&program.parent().unwrap_or(program).to_string_lossy()),
            self.urls().join(","),
            shell_quote(&self.state.admin_password),
        );
        Ok(secret_file::replace_secret(&self.path.join(ENVIRONMENT_FILE), script.as_bytes())?)
    }

    pub(super) fn quoted_environment_file(&self) -> String {
        shell_quote(&self.path.join(ENVIRONMENT_FILE).to_string_lossy())
    }
}

/// Hint shown when the options conflict with the existing cluster in the directory.
const CONFLICT_HINT: &str = "delete the directory, or choose another with --data-dir";

impl State {
    fn new(options: Options) -> anyhow::Result<Self> {
        let password = match options.admin_password {
            Some(password) => password,
            None => random_password()?,
        };
        Ok(Self {
            version: VERSION,
            cluster_id: uuid::Builder::from_random_bytes(entropy::bytes()?).into_uuid().to_string(),
            nodes: options.nodes.unwrap_or(1),
            http_port: options.http_port.unwrap_or(HTTP_PORT),
            cluster_port: options.cluster_port.unwrap_or(CLUSTER_PORT),
            // A custom HTTP port suggests that another cluster is already running, so the default RADIUS port is not
            // used, to avoid a conflict.
            radius_port: options.radius_port.or(options.http_port.is_none().then_some(RADIUS_PORT)),
            admin_password: password,
            demo: None,
        })
    }

    /// Rejects options that conflict with the existing cluster. Its size and ports are persisted and cannot change.
    fn check(&self, path: &Path, options: &Options) -> anyhow::Result<()> {
        let differs = |options: Option<u16>, state: u16| options.is_some_and(|options| options != state);
        let path = path.display();
        anyhow::ensure!(self.version == VERSION, "{path} was created by another version of `tessera dev`");
        anyhow::ensure!(
            !differs(options.nodes, self.nodes),
            "{path} contains a cluster of {} nodes; {CONFLICT_HINT}",
            self.nodes
        );
        let ports_differ =
            differs(options.http_port, self.http_port) || differs(options.cluster_port, self.cluster_port);
        let (http, cluster) = (self.http_port, self.cluster_port);
        anyhow::ensure!(
            !ports_differ,
            "{path} contains a cluster with HTTP port {http} and cluster port {cluster}; {CONFLICT_HINT}"
        );
        let radius = options.radius_port.is_none() || options.radius_port == self.radius_port;
        anyhow::ensure!(
            radius,
            "{path} contains a cluster that does not use this RADIUS port; {CONFLICT_HINT}"
        );
        let password =
            options.admin_password.as_ref().is_none_or(|password| *password == self.admin_password);
        anyhow::ensure!(
            password,
            "{path} contains a cluster with a different administrator password; {CONFLICT_HINT}"
        );
        Ok(())
    }
}

pub(super) fn random_password() -> anyhow::Result<String> {
    let bytes: [u8; 16] = entropy::bytes()?;
    let to_char =
        |byte: &u8| PASSWORD_ALPHABET.get(usize::from(byte % 32)).map_or('a', |to_char| char::from(*to_char));
    Ok(bytes.iter().map(to_char).collect())
}

/// A node's entry in `cluster.json`.
fn node_entry(directory: &DevDir, id: u16, pid: u32) -> Value {
    let layout = directory.node(id);
    json!({
        "id": id,
        "pid": pid,
        "http": layout.url,
        "cluster": layout.cluster,
        "data_dir": layout.data_dir,
        "config": layout.config,
    })
}

#[cfg(test)]
mod tests {
    use tessera_node::NodeConfig;

    use super::*;

    fn prepare_dir(path: &Path, options: Options) -> anyhow::Result<DevDir> {
        DevDir::plan(Options { data_dir: path.into(), ..options })?.prepare()
    }

    #[test]
    fn cpus_are_divided_among_nodes_with_at_least_one_thread_each() {
        let thread_counts =
            [(2, 1), (2, 3), (8, 3), (1, 5)].map(|(processors, nodes)| threads_per_node(processors, nodes));
        assert_eq!(thread_counts, [2, 1, 3, 1]);
    }

    fn options() -> Options {
        Options { nodes: Some(3), http_port: Some(17480), cluster_port: Some(17580), ..Options::default() }
    }

    #[test]
    fn generated_configurations_are_valid_and_consistent() {
        let temp = tempfile::tempdir().unwrap();
        let directory = prepare_dir(temp.path(), options()).unwrap();
        for id in directory.node_ids() {
            let config = NodeConfig::load(&directory.node(id).config, []).unwrap();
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
    fn an_existing_directory_keeps_its_settings() {
        let temp = tempfile::tempdir().unwrap();
        let first = prepare_dir(temp.path(), options()).unwrap();
        let key = fs::read(temp.path().join("cluster.key")).unwrap();
        let reopened = prepare_dir(temp.path(), Options::default()).unwrap();
        assert_eq!(reopened.urls(), first.urls());
        assert_eq!(reopened.admin_password(), first.admin_password());
        assert_eq!(fs::read(temp.path().join("cluster.key")).unwrap(), key);
        for other in [
            Options { nodes: Some(5), ..Options::default() },
            Options { http_port: Some(1), ..Options::default() },
            Options { cluster_port: Some(1), ..Options::default() },
            Options { admin_password: Some("other".to_owned()), ..Options::default() },
        ] {
            assert!(prepare_dir(temp.path(), other).is_err());
        }
    }

    #[test]
    fn cluster_json_has_the_documented_fields() {
        let temp = tempfile::tempdir().unwrap();
        let directory = prepare_dir(temp.path(), options()).unwrap();
        directory.write_cluster_file(&[11, 12, 13]).unwrap();
        let text = fs::read(temp.path().join("cluster.json")).unwrap();
        let file: Value = serde_json::from_slice(&text).unwrap();
        assert_eq!(file["admin"]["user"], "admin");
        assert_eq!(file["admin"]["password"], directory.admin_password());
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
