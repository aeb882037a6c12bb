//! The certificates of the HTTPS and RADIUS over TLS listeners, reloaded when their files change.
//!
//! The files are polled and compared by content, so it does not matter whether they are overwritten, renamed or
//! switched by a symbolic link.

use std::sync::Arc;

use tessera_api::{Pem, Tls};
use tessera_node::certificates::{self, ServerTls};
use tessera_node::ticks::{TICK, next_tick};
use tessera_node::{Node, NodeConfig};
use tokio::task::spawn_blocking;

use crate::command::prelude::*;
use crate::command::timestamp::now;
use crate::exit;

/// Number of failed reloads before a warning is logged. The certificate file and the key file are not replaced at the
/// same instant, so a brief mismatch is normal.
const FAILURES_BEFORE_WARNING: u32 = 3;

#[derive(Clone)]
pub(super) struct ListenerCertificates {
    tls: Tls,
    https: Option<WatchedCertificateFiles>,
    node: WatchedCertificateFiles,
}

impl ListenerCertificates {
    /// Returns `None` if no listener uses TLS.
    pub(super) fn load(config: &NodeConfig) -> anyhow::Result<Option<Self>> {
        if config.http.tls.is_none() && config.radius.tls.is_none() {
            return Ok(None);
        }
        let node =
            WatchedCertificateFiles::load(&config.cluster.tls.certificate, &config.cluster.tls.private_key)?;
        // The node must still vote and answer RADIUS, and never falls back to plain HTTP.
        let https = config.http.tls.as_ref().map(|files| {
            WatchedCertificateFiles::load(&files.certificate, &files.private_key).unwrap_or_else(|error| {
                let error = exit::explain_error(&error);
                tracing::error!(%error, "failed to load the HTTPS certificate, using the node certificate until that succeeds");
                let (certificate, private_key) = (files.certificate.clone(), files.private_key.clone());
                WatchedCertificateFiles { certificate, private_key, ..node.clone() }
            })
        });
        let current = https.as_ref().map(|https| &https.current);
        if let Some(current) = current.filter(|current| current.days_left < certificates::EXPIRY_WARNING_DAYS)
        {
            let state = if has_expired(current) { "has expired" } else { "expires soon" };
            tracing::warn!(certificate.days = current.days_left, "the HTTPS certificate {state}");
        }
        let certificates = Self { tls: Tls::new(node.pem(), None)?, https, node };
        certificates.install()?;
        Ok(Some(certificates))
    }

    pub(super) fn for_https(&self) -> Option<Tls> {
        self.https.is_some().then(|| self.tls.clone())
    }

    /// RADIUS over TLS uses the HTTPS certificate, or the node certificate if no HTTPS certificate is configured.
    pub(super) const fn for_radius(&self) -> &Tls {
        &self.tls
    }

    fn install(&self) -> anyhow::Result<()> {
        let public = self.https.as_ref().unwrap_or(&self.node);
        // Internal clients trust the cluster CA and connect by the names in the node certificate.
        let hosts = self.node.current.hosts.iter().filter(|host| !public.current.covers_host(host));
        self.tls.renew_internal_certificate(hosts.cloned().collect(), self.node.pem())?;
        Ok(self.tls.renew(public.pem())?)
    }

    pub(super) async fn watch(mut self, node: Node) {
        loop {
            if let Some(https) = &self.https {
                node.certificates().set_https(&https.current);
            }
            next_tick(TICK).await;
            let copy = self.clone();
            if let Ok(reloaded) = spawn_blocking(move || copy.reload()).await {
                self = reloaded;
            }
        }
    }

    /// Blocks while it reads the files.
    fn reload(mut self) -> Self {
        let mut has_changed = self.node.reload();
        if let Some(https) = &mut self.https {
            has_changed |= https.reload();
        }
        if has_changed && let Err(error) = self.install() {
            tracing::warn!(error = %exit::explain_error(&error), "failed to install the new certificate");
        }
        self
    }
}

fn has_expired(certificate: &ServerTls) -> bool {
    certificate.expires_at.is_some_and(|end| end < now())
}

/// A certificate file and a key file, with their last usable contents.
#[derive(Clone)]
struct WatchedCertificateFiles {
    certificate: PathBuf,
    private_key: PathBuf,
    current: Arc<ServerTls>,
    /// The latest error, and how many times in a row it has occurred.
    last_failure: Option<(String, u32)>,
}

impl WatchedCertificateFiles {
    fn load(certificate: &Path, private_key: &Path) -> anyhow::Result<Self> {
        Ok(Self {
            current: Arc::new(certificates::load_server(certificate, private_key)?),
            certificate: certificate.to_owned(),
            private_key: private_key.to_owned(),
            last_failure: None,
        })
    }

    fn pem(&self) -> Pem<'_> {
        Pem { certificates: &self.current.certificate_pem, private_key: &self.current.private_key_pem }
    }

    /// Returns true if the files hold a new, usable certificate.
    fn reload(&mut self) -> bool {
        if self.current.is_stored_in(&self.certificate, &self.private_key) {
            self.last_failure = None;
            return false;
        }
        let loaded = match self.read() {
            Ok(loaded) => loaded,
            Err(error) => {
                self.record_failure(exit::explain_error(&error));
                return false;
            }
        };
        self.last_failure = None;
        if loaded.certificate_pem == self.current.certificate_pem {
            return false;
        }
        let file = self.certificate.display();
        tracing::info!(%file, certificate.days = loaded.days_left, "reloaded the certificate for clients");
        self.current = Arc::new(loaded);
        true
    }

    fn read(&self) -> anyhow::Result<ServerTls> {
        let loaded = certificates::load_server(&self.certificate, &self.private_key)?;
        anyhow::ensure!(
            !has_expired(&loaded) || has_expired(&self.current),
            "the certificate in {} has expired",
            self.certificate.display()
        );
        Ok(loaded)
    }

    fn record_failure(&mut self, error: String) {
        let repeated = self.last_failure.take().filter(|(previous, _)| *previous == error);
        let count = repeated.map_or(1, |(_, count)| count.saturating_add(1));
        if count == FAILURES_BEFORE_WARNING {
            tracing::warn!(%error, "failed to reload a certificate, keeping the previous one");
        }
        self.last_failure = Some((error, count));
    }
}
