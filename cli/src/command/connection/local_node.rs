//! Connects to the node on this machine, so that root needs neither `--url` nor `--ca` there.

use std::time::Instant;

use tessera_node::NodeConfig;

use super::Connection;
use crate::command::prelude::*;
use crate::command::prompt;

const CONFIG_FILE: &str = "/etc/tessera/node.toml";
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// Returns `None` if this machine has no node, or the user may not read its configuration.
fn local_config() -> Option<NodeConfig> {
    NodeConfig::load(Path::new(CONFIG_FILE), std::env::vars()).ok()
}

impl Connection {
    /// Selects the local node, unless the options name another server or the user has a saved session.
    pub(super) async fn or_local_node(&self) -> anyhow::Result<Self> {
        // With sessions but no default one, the user has to choose a cluster.
        let has_session = Self::sessions().is_ok_and(|sessions| sessions.all().next().is_some());
        match local_config() {
            Some(config) if !has_session && self.may_select(&config) => self.for_node(&config).await,
            _ => Ok(self.clone()),
        }
    }

    /// Like [`Self::or_local_node`], but also selects the local node if the saved session belongs to its cluster and
    /// leads nowhere, because a node was lost, its address has changed or the CA was replaced.
    pub(in crate::command) async fn for_login(&self) -> anyhow::Result<Self> {
        let Some(config) = local_config().filter(|config| self.may_select(config)) else {
            return Ok(self.clone());
        };
        if let Some(saved) = Self::sessions().unwrap_or_default().by_login_url(&self.url) {
            let is_same_cluster = saved.is_valid_for(std::slice::from_ref(&config.http.url))
                || prompt::read_text(&config.cluster.tls.ca).is_ok_and(|ca| Some(ca) == saved.ca);
            if !is_same_cluster || self.anonymous()?.readyz().await.iter().any(|node| node.error.is_none()) {
                return Ok(self.clone());
            }
        }
        if self.url.is_empty() {
            output::note(&format!("using this machine's node at {}", config.http.url));
        }
        self.for_node(&config).await
    }

    /// Returns true unless `--url` names another server than this node.
    pub(in crate::command) fn may_select(&self, node: &NodeConfig) -> bool {
        self.url.iter().all(|url| url.trim_end_matches('/').eq_ignore_ascii_case(&node.http.url))
    }

    pub(in crate::command) fn has_explicit_ca(&self) -> bool {
        self.ca.is_some() || std::env::var_os("TESSERA_CA").is_some()
    }

    /// Returns these options with the node's URL and, unless they name a CA, the one that verifies the node.
    pub(in crate::command) async fn for_node(&self, node: &NodeConfig) -> anyhow::Result<Self> {
        let local = Self { url: vec![node.http.url.clone()], ..self.clone() };
        if self.has_explicit_ca() {
            return Ok(local);
        }
        let cluster_ca = Some(node.cluster.tls.ca.clone()).filter(|path| prompt::read_text(path).is_ok());
        let selected = local.select_ca(&[cluster_ca, None, Some(PathBuf::new())]).await?;
        Ok(Self { connect_retry: self.connect_retry, ..selected })
    }

    /// Returns these options with the first `--ca` value that allows a connection to a ready node, waiting up to
    /// `--connect-retry`.
    ///
    /// If no node is ready, falls back to a value for which a node at least replied, or else to the first value. The
    /// subsequent request then reports the actual error.
    pub(in crate::command) async fn select_ca(self, ca_files: &[Option<PathBuf>]) -> anyhow::Result<Self> {
        let started = Instant::now();
        let with_ca = |ca: Option<PathBuf>| Self { ca, connect_retry: 0, ..self.clone() };
        let mut fallback = with_ca(ca_files.first().cloned().flatten());
        loop {
            for candidate in ca_files.iter().cloned().map(with_ca) {
                let nodes = candidate.anonymous()?.readyz().await;
                if nodes.iter().any(|node| node.healthy) {
                    return Ok(candidate);
                }
                if nodes.iter().any(|node| node.error.is_none()) {
                    fallback = candidate;
                }
            }
            if started.elapsed().as_secs() >= self.connect_retry {
                return Ok(fallback);
            }
            tokio::time::sleep(PROBE_INTERVAL).await;
        }
    }
}
