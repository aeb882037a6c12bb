//! Self-contained test nodes for other crates.

use std::error::Error;
use std::path::Path;

use crate::certificates;
use crate::config::{NodeConfig, env_var_name};
use crate::keys::ClusterKeys;

pub const CLUSTER_ID: &str = "7c9e6679-7425-40de-944b-e07fc1f90ae7";
/// Username of the initial administrator in test clusters.
pub const ADMIN: &str = "admin";
pub const PASSWORD: &str = "geheim";

/// Writes keys and certificates to a fresh directory, and returns the configuration of a single-node cluster that
/// listens on free ports and bootstraps itself.
pub fn single_node_config(dir: &Path) -> Result<NodeConfig, Box<dyn Error>> {
    let path = |name: &str| dir.join(name);
    ClusterKeys::generate()?.create(&path("cluster.key"))?;
    let ca = certificates::new_ca(CLUSTER_ID)?;
    ca.create(&path("ca.pem"), &path("ca-key.pem"))?;
    let node = certificates::issue_node_certificate(&ca, CLUSTER_ID, 1, &["127.0.0.1".to_owned()])?;
    node.create(&path("node.pem"), &path("node-key.pem"))?;
    configuration(dir)
}

/// Returns the configuration for restarting a node that was set up by [`single_node_config`].
pub fn configuration(dir: &Path) -> Result<NodeConfig, Box<dyn Error>> {
    let text = format!(
        "[node]\nid = 1\nname = \"node-1\"\ndata_dir = \"data\"\n[cluster]\nid = \"{CLUSTER_ID}\"\n\
         listen = \"127.0.0.1:0\"\nadvertise = \"127.0.0.1:7580\"\nbootstrap = true\nkey_file = \"cluster.key\"\n\
         ca_file = \"ca.pem\"\ncertificate_file = \"node.pem\"\nprivate_key_file = \"node-key.pem\"\n\
         [http]\nlisten = \"127.0.0.1:0\"\nurl = \"http://127.0.0.1\"\nplain = true\n[session]\n\
         cookie_secure = false\n"
    );
    let admin = [("admin.user", ADMIN), ("admin.password", PASSWORD)];
    let environment = admin.map(|(key, value)| (env_var_name(key), value.to_owned()));
    NodeConfig::parse(&text, dir, environment).map_err(|problems| format!("{problems:?}").into())
}
