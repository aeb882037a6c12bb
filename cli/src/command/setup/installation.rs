//! Writes a node's files, and removes them again unless the setup succeeds.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt as _, lchown};
use std::process::Command;

use tessera_node::NodeConfig;
use tessera_node::certificates::IssuedCertificate;
use tessera_node::config::{key_wrap_section, wildcard_address};
use tessera_node::jobs::certificate_renewal;
use tessera_node::keys::{StoredKeys, secret_file};

use super::machine::{CLUSTER_PORT, HTTP_PORT, Machine, MachineOptions};
use crate::command::prelude::*;

const CONFIG_FILE: &str = "node.toml";
const SERVICE_USER: &str = "tessera";

/// What a new node needs to know about its cluster.
pub(super) struct ClusterSettings<'a> {
    pub(super) id: &'a str,
    pub(super) node: u64,
    pub(super) key: &'a StoredKeys,
    pub(super) ca: &'a IssuedCertificate,
    pub(super) aliases: &'a [String],
    pub(super) certificate_lifetime: u64,
    /// Lines for the `[http]` section.
    pub(super) shared_http: &'a str,
}

pub(super) struct Installation {
    config_dir: PathBuf,
    data_dir: PathBuf,
    /// The service's user and group IDs, unless the node runs as the current user.
    owner: Option<(u32, u32)>,
    /// The files and directories to remove on failure, oldest first.
    created: Vec<PathBuf>,
    /// Whether this command created the contents of the data directory and must therefore remove them on failure.
    has_unfinished_data: bool,
}

impl Installation {
    /// Checks that no node is installed on this machine yet. Makes no changes.
    pub(super) fn new(options: &MachineOptions) -> anyhow::Result<Self> {
        let (config_dir, data_dir, owner) = match options.dir.as_ref().map(std::path::absolute).transpose()? {
            Some(dir) => (dir.clone(), dir.join("data"), None),
            None => {
                anyhow::ensure!(
                    rustix::process::geteuid().is_root(),
                    "run this command as root, or pass --dir"
                );
                (
                    "/etc/tessera".into(),
                    "/var/lib/tessera".into(),
                    Some((service_account_id("-u")?, service_account_id("-g")?)),
                )
            }
        };
        let files = [CONFIG_FILE, "cluster.key", "ca.pem", "ca-key.pem"].map(|name| config_dir.join(name));
        ensure_absent(files.into_iter().chain(entries(&data_dir)))?;
        Ok(Self { config_dir, data_dir, owner, created: Vec::new(), has_unfinished_data: false })
    }

    /// Writes everything that does not depend on the cluster. This is done first, so that most failures happen before
    /// the single-use setup token is redeemed.
    pub(super) fn prepare(&mut self, machine: &Machine) -> anyhow::Result<()> {
        for dir in [self.config_dir.clone(), self.data_dir.clone()] {
            let missing: Vec<&Path> = dir.ancestors().take_while(|dir| !dir.exists()).collect();
            for dir in missing.into_iter().rev() {
                secret_file::create_private_dir(dir)
                    .with_context(|| format!("cannot create {}", dir.display()))?;
                self.created.push(dir.to_owned());
            }
        }
        // Creating this file acts as a lock: if several commands run concurrently, only one succeeds.
        self.write(CONFIG_FILE, b"")?;
        ensure_absent(entries(&self.data_dir))?;
        self.has_unfinished_data = true;
        if let Some(https) = &machine.https {
            self.write("https.pem", &https.certificate_pem)?;
            self.write("https-key.pem", &https.private_key_pem)?;
        }
        Ok(())
    }

    /// Writes the keys, the configuration and the node certificate.
    pub(super) fn configure(
        &mut self,
        machine: &Machine,
        cluster: &ClusterSettings<'_>,
    ) -> anyhow::Result<NodeConfig> {
        let config = self.write_configuration(machine, cluster)?;
        certificate_renewal::renew(&config)?;
        Ok(config)
    }

    /// Writes the keys and the configuration, but leaves the data directory empty.
    pub(super) fn write_configuration(
        &mut self,
        machine: &Machine,
        cluster: &ClusterSettings<'_>,
    ) -> anyhow::Result<NodeConfig> {
        self.write("cluster.key", cluster.key.text().as_bytes())?;
        self.write("ca.pem", cluster.ca.certificate_pem.as_bytes())?;
        self.write("ca-key.pem", cluster.ca.private_key_pem.as_bytes())?;
        let path = self.config_dir.join(CONFIG_FILE);
        let data_dir = self.data_dir.strip_prefix(&self.config_dir).unwrap_or(&self.data_dir);
        secret_file::replace_secret(&path, config_text(machine, cluster, data_dir).as_bytes())?;
        Ok(NodeConfig::load(&path, [])?)
    }

    fn write(&mut self, name: &str, content: &[u8]) -> anyhow::Result<()> {
        let path = self.config_dir.join(name);
        let result = secret_file::create_secret_file(&path, content);
        if !result.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::AlreadyExists) {
            self.created.push(path);
        }
        Ok(result?)
    }

    /// Completes the installation: makes the service account the owner of the created files, and keeps the files
    /// instead of cleaning them up. Returns the path of the configuration file.
    pub(super) fn commit(mut self) -> anyhow::Result<PathBuf> {
        let config_file = self.config_dir.join(CONFIG_FILE);
        if let Some((user, group)) = self.owner {
            for path in self.created.iter().chain([&self.data_dir]) {
                change_owner(path, user, group)
                    .with_context(|| format!("cannot change the owner of {}", path.display()))?;
            }
            // The service must not be able to change its own configuration.
            lchown(&config_file, Some(0), None)?;
            fs::set_permissions(&config_file, Permissions::from_mode(0o640))?;
            if self.created.contains(&self.config_dir) {
                lchown(&self.config_dir, Some(0), None)?;
                fs::set_permissions(&self.config_dir, Permissions::from_mode(0o750))?;
            }
        }
        for dir in [&self.config_dir, &self.data_dir] {
            fs::File::open(dir)?.sync_all()?;
        }
        self.created.clear();
        self.has_unfinished_data = false;
        Ok(config_file)
    }
}

impl Drop for Installation {
    fn drop(&mut self) {
        // Errors are ignored: the command is already failing, and the next run reports any leftover files.
        if self.has_unfinished_data {
            for path in entries(&self.data_dir) {
                let _ = fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path));
            }
        }
        for path in self.created.iter().rev() {
            let _ = fs::remove_file(path).or_else(|_| fs::remove_dir(path));
        }
    }
}

fn ensure_absent(paths: impl IntoIterator<Item = PathBuf>) -> anyhow::Result<()> {
    match paths.into_iter().find(|path| path.symlink_metadata().is_ok()) {
        Some(path) => {
            anyhow::bail!("{} already exists; setup never overwrites a node's files", path.display())
        }
        None => Ok(()),
    }
}

/// Lists a directory's entries. A missing directory counts as empty. `lost+found` is skipped, because the directory may
/// be the root of a file system.
fn entries(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    paths.filter(|path| !path.ends_with("lost+found")).collect()
}

/// Recursively changes the owner of a directory tree. Only `path` itself may be a symbolic link to a directory.
fn change_owner(path: &Path, user: u32, group: u32) -> io::Result<()> {
    let status = Command::new("chown")
        .args(["-R", "-P", &format!("{user}:{group}")])
        .arg(path.canonicalize()?)
        .status()?;
    if status.success() { Ok(()) } else { Err(io::Error::other(format!("chown failed with {status}"))) }
}

fn service_account_id(option: &str) -> anyhow::Result<u32> {
    let output = Command::new("id").args([option, SERVICE_USER]).output().context("failed to run `id`")?;
    let id = String::from_utf8_lossy(&output.stdout).trim().parse().ok();
    id.with_context(|| format!("there is no user {SERVICE_USER}; install the package, or pass --dir"))
}

fn config_text(machine: &Machine, cluster: &ClusterSettings<'_>, data_dir: &Path) -> String {
    let ClusterSettings { id, node, certificate_lifetime, shared_http, .. } = cluster;
    let (advertise, aliases, data_dir) =
        (&machine.advertise_address, json!(cluster.aliases), data_dir.display());
    let listen = |port: u16, default: u16| {
        if port == default { String::new() } else { format!("listen = \"{}\"\n", wildcard_address(port)) }
    };
    let cluster_listen = listen(machine.cluster_port, CLUSTER_PORT);
    let http_listen = listen(machine.http_port, HTTP_PORT);
    let https = if machine.https.is_some() { "https".to_owned() } else { format!("{data_dir}/node") };
    let radius =
        machine.radius_port.map(|port| format!("\n[radius]\nlisten = \":{port}\"\n")).unwrap_or_default();
    let hosts = match &machine.other_hosts {
        hosts if hosts.is_empty() => String::new(),
        hosts => format!("certificate_hosts = {}\n", json!(hosts)),
    };
    let key_wrap = machine.key_wrap.as_ref().map(key_wrap_section).unwrap_or_default();
    format!(
        r#"# Written by `tessera setup`. /usr/share/doc/tessera/node.example.toml describes all keys.

[node]
id = {node}
data_dir = "{data_dir}"

[cluster]
id = "{id}"
{cluster_listen}advertise = "{advertise}"
key_file = "cluster.key"
ca_file = "ca.pem"
# With this key, the node issues and renews its own certificate.
ca_key_file = "ca-key.pem"
certificate_file = "{data_dir}/node.pem"
private_key_file = "{data_dir}/node-key.pem"
{hosts}certificate_aliases = {aliases}
certificate_lifetime_seconds = {certificate_lifetime}

[http]
{http_listen}certificate_file = "{https}.pem"
private_key_file = "{https}-key.pem"
{shared_http}{radius}{key_wrap}"#
    )
}
