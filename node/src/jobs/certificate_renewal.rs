//! Issues and renews this node's certificate if the node has the CA's private key (`cluster.ca_key_file`).
//!
//! Renewal is local, so it needs no quorum, and a node whose certificate expired while it was down can still start.

use std::time::Duration;

use tessera_connectors::error_chain;
use tessera_raft::cluster::OpenError;
use tessera_raft::concurrency::ticks::next_tick;

use crate::certificates::{self, IssueError, TlsError};
use crate::config::NodeConfig;
use crate::keys::secret_file::{self, FileError};
use crate::node::{Node, store_config};

const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(60);
const CHECKS_PER_LIFETIME: u32 = 20;

#[derive(Debug, thiserror::Error)]
pub enum RenewalError {
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error(transparent)]
    Issue(#[from] IssueError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Store(Box<OpenError>),
}

/// Issues a new certificate and key to replace the current ones. Does nothing without the CA's key.
///
/// A crash between the two writes leaves a mismatched pair, which is replaced the next time the node starts.
pub fn renew(config: &NodeConfig) -> Result<(), RenewalError> {
    let cluster = &config.cluster;
    let Some(renewal) = &cluster.renewal else { return Ok(()) };
    let ca = certificates::load_ca(&cluster.tls.ca, &renewal.ca_key_file)?;
    let hosts = renewal.hosts(&cluster.advertised_address, &config.http.url);
    let issued =
        certificates::new_node_with_lifetime(&ca, &cluster.id, config.node.id, &hosts, renewal.lifetime)?;
    // The files are usually in the data directory. Ignore a failure to create that directory, because writing the files
    // will report the error.
    let _ = secret_file::create_private_dir(&config.node.data_dir);
    secret_file::replace_secrets(&[
        (&cluster.tls.private_key, issued.private_key_pem.as_bytes()),
        (&cluster.tls.certificate, issued.certificate_pem.as_bytes()),
    ])?;
    Ok(())
}

/// Renews the certificate at startup, which also applies changed host names. A failure is only logged, because the
/// current certificate may still be valid.
pub fn renew_at_startup(config: &NodeConfig) {
    renew(config).unwrap_or_else(|error| log_failure(&error));
}

fn log_failure(error: &RenewalError) {
    tracing::error!(error = error_chain(error), "failed to renew the node certificate");
}

/// Returns true if the certificate is unusable or has less than half of its lifetime left.
fn is_due(config: &NodeConfig, lifetime: Duration) -> bool {
    let now = u64::try_from(time::OffsetDateTime::now_utc().unix_timestamp()).unwrap_or(0);
    let current = certificates::load(&config.cluster.tls, &config.cluster.id, config.node.id);
    let expires_at = current.ok().and_then(|current| current.expiry.node);
    expires_at.is_none_or(|end| end.seconds().saturating_sub(now) < lifetime.as_secs() / 2)
}

/// Renews the certificate if renewal is due. Then switches the store to the certificate on disk if it differs from
/// `in_use`.
fn renew_and_reload(node: &Node, lifetime: Duration, in_use: &[u8]) -> Result<Vec<u8>, RenewalError> {
    let config = node.config();
    if is_due(config, lifetime) {
        renew(config)?;
    }
    let current = certificates::load(&config.cluster.tls, &config.cluster.id, config.node.id)?;
    if current.certificate_pem != in_use {
        let result = node.store().replace_certificate(&store_config(config, &current).tls);
        result.map_err(|error| RenewalError::Store(Box::new(error)))?;
        node.certificates().set_node_and_ca(current.expiry);
        tracing::info!(certificate.days = current.days_left, "loaded the node certificate");
    }
    Ok(current.certificate_pem)
}

pub(crate) async fn renew_periodically(node: Node) {
    let Some(lifetime) = node.config().cluster.renewal.as_ref().map(|renewal| renewal.lifetime) else {
        return;
    };
    let mut in_use = Vec::new();
    loop {
        next_tick(CHECK_INTERVAL_MAX.min(lifetime / CHECKS_PER_LIFETIME)).await;
        let (node, previous) = (node.clone(), in_use.clone());
        match tokio::task::spawn_blocking(move || renew_and_reload(&node, lifetime, &previous)).await {
            Ok(Ok(certificate)) => in_use = certificate,
            Ok(Err(error)) => log_failure(&error),
            Err(error) => tracing::error!(%error, "failed to renew the node certificate"),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    const CLUSTER: &str = "0f8b6d5e-3c1a-4b7e-9a51-7d6d2f2c1b10";
    const DAY: Duration = Duration::from_secs(86_400);

    fn config(dir: &Path) -> NodeConfig {
        certificates::new_ca(CLUSTER).unwrap().create(&dir.join("ca.pem"), &dir.join("ca-key.pem")).unwrap();
        crate::keys::ClusterKeys::generate().unwrap().create(&dir.join("cluster.key")).unwrap();
        let files = "certificate_file = 'data/node.pem'\nprivate_key_file = 'data/node-key.pem'";
        let text = format!(
            "[node]\nid = 1\ndata_dir = 'data'\n[cluster]\nid = '{CLUSTER}'\nadvertise = '[::1]:7580'\n\
             key_file = 'cluster.key'\nca_file = 'ca.pem'\nca_key_file = 'ca-key.pem'\n{files}\n[http]\n{files}"
        );
        NodeConfig::parse(&text, dir, []).unwrap()
    }

    #[test]
    fn renewal_is_due_without_a_certificate_and_after_half_its_lifetime() {
        let dir = tempfile::tempdir().unwrap();
        let config = config(dir.path());
        assert_eq!(config.check_files(), Vec::<String>::new());
        assert!(is_due(&config, DAY * 365));
        renew(&config).unwrap();
        assert_eq!([365, 729, 731].map(|days| is_due(&config, DAY * days)), [false, false, true]);
    }

    #[test]
    fn certificate_follows_the_advertised_address_and_the_url() {
        let dir = tempfile::tempdir().unwrap();
        let mut config = config(dir.path());
        for site in ["old", "new"] {
            config.cluster.advertised_address = format!("peer.{site}.test:7580");
            config.http.url = format!("https://otp.{site}.test:7480/");
            renew_at_startup(&config);
            let issued =
                certificates::load_server(&config.cluster.tls.certificate, &config.cluster.tls.private_key)
                    .unwrap();
            assert_eq!(issued.hosts[2..], [format!("peer.{site}.test"), format!("otp.{site}.test")]);
        }
    }

    #[test]
    fn a_failed_renewal_keeps_the_current_certificate() {
        let dir = tempfile::tempdir().unwrap();
        let config = config(dir.path());
        renew(&config).unwrap();
        std::fs::create_dir(dir.path().join("data/node.pem.new")).unwrap();
        assert!(matches!(renew(&config), Err(RenewalError::File(_))));
        let other_key = certificates::new_ca(CLUSTER).unwrap().private_key_pem;
        secret_file::replace_secret(&dir.path().join("ca-key.pem"), other_key.as_bytes()).unwrap();
        assert!(matches!(renew(&config), Err(RenewalError::Tls(TlsError::KeyMismatch { .. }))));
        assert_eq!(config.check_files().len(), 1);
        assert!(!is_due(&config, DAY * 365));
    }
}
