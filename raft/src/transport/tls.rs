//! Mutual TLS between nodes. The TLS support built into `tonic` is not used, because it cannot replace the certificate
//! of a running node.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::{TlsAcceptor, TlsConnector, client, server};
use tower::BoxError;

use crate::config::NodeTls;

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct PeerTls {
    acceptor: TlsAcceptor,
    connector: TlsConnector,
}

impl PeerTls {
    #[expect(
        deprecated,
        reason = "uses the provider that opening the store installs, which tonic needs anyway"
    )]
    pub(crate) fn new(tls: &NodeTls) -> Result<Self, BoxError> {
        let mut roots = RootCertStore::empty();
        for ca in CertificateDer::pem_slice_iter(&tls.ca_pem) {
            roots.add(ca?)?;
        }
        let chain: Vec<_> = CertificateDer::pem_slice_iter(&tls.cert_pem).collect::<Result<_, _>>()?;
        let key = PrivateKeyDer::from_pem_slice(&tls.key_pem)?;
        let mut server = ServerConfig::builder()
            .with_client_cert_verifier(WebPkiClientVerifier::builder(Arc::new(roots.clone())).build()?)
            .with_single_cert(chain.clone(), key.clone_key())?;
        let mut client =
            ClientConfig::builder().with_root_certificates(roots).with_client_auth_cert(chain, key)?;
        server.alpn_protocols = vec![b"h2".to_vec()];
        client.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Self { acceptor: Arc::new(server).into(), connector: Arc::new(client).into() })
    }

    /// Returns `None` if the handshake fails, which must not stop the listener.
    pub(crate) async fn accept(self: Arc<Self>, tcp: TcpStream) -> Option<server::TlsStream<TcpStream>> {
        let result = timeout(HANDSHAKE_TIMEOUT, self.acceptor.accept(tcp)).await.ok()?;
        result.inspect_err(|error| tracing::debug!(%error, "the TLS handshake with a peer failed")).ok()
    }

    pub(super) async fn connect(
        &self,
        name: String,
        tcp: TcpStream,
    ) -> io::Result<client::TlsStream<TcpStream>> {
        let name = ServerName::try_from(name).map_err(io::Error::other)?;
        timeout(HANDSHAKE_TIMEOUT, self.connector.connect(name, tcp)).await?
    }
}
