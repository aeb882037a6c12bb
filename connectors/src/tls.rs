//! TLS configuration for connections to external servers.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, ring, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use tokio::io::{AsyncRead, AsyncWrite};

/// A connection with or without TLS.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Sync + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> Stream for T {}

/// The server certificates to accept.
#[derive(Debug)]
pub(crate) enum Trust {
    /// The system trust store: `/etc/ssl/certs` or `SSL_CERT_FILE`. If it is empty, as in a bare container, the
    /// built-in Mozilla roots are used.
    System,
    /// The system trust store plus the Mozilla roots. Used for public servers, because `SSL_CERT_FILE` may limit the
    /// system trust store to the organization's own CA.
    Public,
    /// Trust only these PEM-encoded CA certificates.
    CustomCaOnly(String),
    /// Any certificate: the connection is encrypted, but the peer is not authenticated.
    Any,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum TrustError {
    #[error("failed to set up TLS")]
    Tls(#[from] rustls::Error),
    #[error("the CA certificate is not in PEM format")]
    InvalidPem,
    #[error("the client certificate is not in PEM format, or its private key is missing")]
    InvalidClientCertificate,
}

/// Builds a client configuration with the given trust anchors.
pub(crate) fn client_config(trust: &Trust) -> Result<ClientConfig, TrustError> {
    client_config_with_identity(trust, None)
}

/// Like [`client_config`], but adds a client certificate, given as PEM containing the chain and private key.
pub(crate) fn client_config_with_identity(
    trust: &Trust,
    identity: Option<&str>,
) -> Result<ClientConfig, TrustError> {
    let provider = crypto_provider();
    let builder =
        ClientConfig::builder_with_provider(Arc::clone(&provider)).with_safe_default_protocol_versions()?;
    let builder = match roots(trust)? {
        Some(roots) => builder.with_root_certificates(roots),
        None => {
            let verifier = Arc::new(CustomVerifier(provider, CertificateCheck::AcceptAny));
            builder.dangerous().with_custom_certificate_verifier(verifier)
        }
    };
    let Some(pem) = identity else { return Ok(builder.with_no_client_auth()) };
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    let chain = chain.ok().filter(|chain| !chain.is_empty()).ok_or(TrustError::InvalidClientCertificate)?;
    let key =
        PrivateKeyDer::from_pem_slice(pem.as_bytes()).map_err(|_| TrustError::InvalidClientCertificate)?;
    Ok(builder.with_client_auth_cert(chain, key)?)
}

/// Like [`client_config`], but verifies the certificate against `address` instead of the server name.
pub(crate) fn client_config_for(trust: &Trust, address: IpAddr) -> Result<ClientConfig, TrustError> {
    let mut config = client_config(trust)?;
    config.enable_sni = false;
    let Some(roots) = roots(trust)? else { return Ok(config) };
    let provider = Arc::clone(config.crypto_provider());
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider));
    let check =
        CertificateCheck::ForAddress(address.into(), verifier.build().map_err(|_| TrustError::InvalidPem)?);
    config.dangerous().set_certificate_verifier(Arc::new(CustomVerifier(provider, check)));
    Ok(config)
}

/// Returns `None` if any certificate is accepted.
fn roots(trust: &Trust) -> Result<Option<RootCertStore>, TrustError> {
    Ok(match trust {
        Trust::System => Some(system_roots()),
        Trust::Public => Some(with_public_roots(system_roots())),
        Trust::CustomCaOnly(pem) => Some(custom_roots(pem)?),
        Trust::Any => None,
    })
}

fn system_roots() -> RootCertStore {
    let mut roots = RootCertStore::empty();
    let (usable, _) = roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    if usable == 0 { with_public_roots(roots) } else { roots }
}

/// Adds Mozilla's root CA certificates, which are compiled in.
fn with_public_roots(mut roots: RootCertStore) -> RootCertStore {
    roots.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned());
    roots
}

fn custom_roots(pem: &str) -> Result<RootCertStore, TrustError> {
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
        roots.add(certificate.map_err(|_| TrustError::InvalidPem)?)?;
    }
    if roots.is_empty() { Err(TrustError::InvalidPem) } else { Ok(roots) }
}

/// Describes the TLS error, if any, that rustls has wrapped in an I/O error.
pub(crate) fn describe_tls_error(error: &io::Error) -> Option<String> {
    let inner = error.get_ref()?.downcast_ref::<rustls::Error>()?;
    if let rustls::Error::InvalidCertificate(problem) = inner {
        // rustls wraps this error of webpki without describing it.
        if format!("{problem:?}").contains("CaUsedAsEndEntity") {
            return Some(
                "the server certificate was rejected: it is self-signed, or that of a CA".to_owned(),
            );
        }
        return Some(format!("the server certificate was rejected: {problem}"));
    }
    Some(format!("TLS: {inner}"))
}

#[derive(Debug)]
enum CertificateCheck {
    /// An administrator has disabled verification.
    AcceptAny,
    /// The certificate must be valid for a fixed IP address.
    ForAddress(ServerName<'static>, Arc<WebPkiServerVerifier>),
}

/// Overrides certificate verification. Handshake signatures are verified as usual.
#[derive(Debug)]
struct CustomVerifier(Arc<CryptoProvider>, CertificateCheck);

impl ServerCertVerifier for CustomVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        match &self.1 {
            CertificateCheck::AcceptAny => Ok(ServerCertVerified::assertion()),
            CertificateCheck::ForAddress(address, verifier) => {
                verifier.verify_server_cert(certificate, intermediates, address, ocsp, now)
            }
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signed, &self.0.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &self.0.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.signature_verification_algorithms.supported_schemes()
    }
}

/// Returns the algorithms for TLS and certificates.
#[must_use]
#[expect(
    deprecated,
    reason = "rustls prefers a provider with post-quantum algorithms, which needs a second C library"
)]
pub fn crypto_provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The public roots are needed because `SSL_CERT_FILE` might hold nothing but the site's own CA.
    #[test]
    fn public_roots_are_added_to_custom_roots() {
        let own = rcgen::generate_simple_self_signed(vec!["otp.example".to_owned()]).unwrap();
        let roots = with_public_roots(custom_roots(&own.cert.pem()).unwrap());
        assert_eq!(roots.len(), 1 + webpki_roots::TLS_SERVER_ROOTS.len());
    }
}
