//! Loads the HTTPS certificates, selects one by host name, and replaces them after a renewal.

use std::sync::Arc;

use parking_lot::RwLock;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ClientHello, ResolvesServerCert, VerifierBuilderError, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;
use rustls::{RootCertStore, ServerConfig};
use tokio_rustls::TlsAcceptor;

/// The HTTP server's certificates, shared between clones.
#[derive(Clone, derive_more::Debug)]
#[debug("Tls")]
pub struct Tls {
    pub(crate) acceptor: TlsAcceptor,
    certificates: Arc<Certificates>,
}

#[derive(Debug)]
struct Certificates {
    public_certificate: RwLock<Arc<CertifiedKey>>,
    /// The certificate for internal clients, and the SNI host names that select it.
    internal_certificate: RwLock<Option<(Vec<String>, Arc<CertifiedKey>)>>,
}

impl ResolvesServerCert for Certificates {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let requested = hello.server_name().unwrap_or_default();
        let internal = self.internal_certificate.read();
        match internal
            .as_ref()
            .filter(|(hosts, _)| hosts.iter().any(|host| host.eq_ignore_ascii_case(requested)))
        {
            Some((_, key)) => Some(key.clone()),
            None => Some(self.public_certificate.read().clone()),
        }
    }
}

/// A PEM-encoded certificate chain and private key.
#[derive(Clone, Copy, derive_more::Debug)]
#[debug("Pem")]
pub struct Pem<'a> {
    pub certificates: &'a [u8],
    pub private_key: &'a [u8],
}

impl Pem<'_> {
    fn key(self) -> Result<Arc<CertifiedKey>, TlsError> {
        let chain = CertificateDer::pem_slice_iter(self.certificates)
            .collect::<Result<Vec<_>, _>>()
            .map_err(TlsError::Certificate)?;
        let key = PrivateKeyDer::from_pem_slice(self.private_key).map_err(TlsError::Key)?;
        Ok(Arc::new(CertifiedKey::from_der(chain, key, &tessera_node::crypto_provider())?))
    }
}

/// The certificate or key cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("the certificate chain is not valid PEM")]
    Certificate(#[source] rustls::pki_types::pem::Error),
    #[error("the private key is not valid PEM")]
    Key(#[source] rustls::pki_types::pem::Error),
    /// The certificate and key do not match, or use an unsupported algorithm.
    #[error("failed to load the certificate and private key")]
    Unusable(#[from] rustls::Error),
    /// There is no usable CA for client certificates.
    #[error("failed to load the client CA certificates")]
    ClientCa(#[from] VerifierBuilderError),
}

impl Tls {
    /// Creates a TLS configuration that presents the `public` certificate unless the client requests one of the
    /// `internal` host names.
    ///
    /// # Errors
    /// If a certificate or key cannot be read, or they do not match.
    pub fn new(public: Pem<'_>, internal: Option<(Vec<String>, Pem<'_>)>) -> Result<Self, TlsError> {
        let internal = internal.map(|(hosts, pem)| pem.key().map(|key| (hosts, key))).transpose()?;
        let certificates = Arc::new(Certificates {
            public_certificate: RwLock::new(public.key()?),
            internal_certificate: RwLock::new(internal),
        });
        let provider = tessera_node::crypto_provider();
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_cert_resolver(certificates.clone());
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Self { acceptor: TlsAcceptor::from(Arc::new(config)), certificates })
    }

    /// Returns an acceptor with the same certificates that requires a client certificate from one of these CAs.
    pub fn with_client_auth(&self, client_cas: RootCertStore) -> Result<TlsAcceptor, TlsError> {
        let provider = self.acceptor.config().crypto_provider();
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::new(client_cas), provider.clone()).build()?;
        let config = ServerConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()?
            .with_client_cert_verifier(verifier)
            .with_cert_resolver(self.certificates.clone());
        Ok(TlsAcceptor::from(Arc::new(config)))
    }

    /// Replaces the certificate for internal clients, and the host names that select it. Fails like [`Self::renew`].
    pub fn renew_internal_certificate(&self, hosts: Vec<String>, internal: Pem<'_>) -> Result<(), TlsError> {
        let key = internal.key()?;
        *self.certificates.internal_certificate.write() = Some((hosts, key));
        Ok(())
    }

    /// Replaces the public certificate, for example after a renewal.
    ///
    /// # Errors
    /// Fails like [`Self::new`], leaving the previous certificate in use.
    pub fn renew(&self, public: Pem<'_>) -> Result<(), TlsError> {
        let key = public.key()?;
        *self.certificates.public_certificate.write() = key;
        Ok(())
    }
}
