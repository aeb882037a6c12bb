//! TLS settings. The `ring` crypto provider is passed explicitly, so there is no need to install a process-wide one.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{CryptoProvider, ring, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};

use crate::error::ClientError;

/// Builds a TLS configuration.
///
/// `ca_pem` replaces the public root CAs; `insecure` disables certificate verification.
///
/// # Errors
/// [`ClientError::InvalidCaCertificate`] and TLS library errors.
pub fn tls_config(ca_pem: Option<&[u8]>, insecure: bool) -> Result<ClientConfig, ClientError> {
    #[expect(
        deprecated,
        reason = "rustls prefers a provider with post-quantum algorithms, which needs a second C library"
    )]
    let provider = Arc::new(ring::default_provider());
    let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()
        .map_err(ClientError::Tls)?;
    if insecure {
        let verifier = Arc::new(NoHostNameVerifier { provider, roots: None });
        return Ok(builder.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth());
    }
    let roots = root_store(ca_pem)?;
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider)
        .build()
        .map_err(|_| ClientError::InvalidCaCertificate { reason: "no trust anchor" })?;
    Ok(builder.with_webpki_verifier(verifier).with_no_client_auth())
}

/// Builds a TLS configuration that verifies the certificate chain but not the host name.
///
/// # Errors
/// Same as [`tls_config`].
pub fn config_without_host_name_check(ca_pem: Option<&[u8]>) -> Result<ClientConfig, ClientError> {
    let mut config = tls_config(ca_pem, false)?;
    let verifier = NoHostNameVerifier {
        provider: Arc::clone(config.crypto_provider()),
        roots: Some(root_store(ca_pem)?),
    };
    config.dangerous().set_certificate_verifier(Arc::new(verifier));
    Ok(config)
}

fn root_store(pem: Option<&[u8]>) -> Result<RootCertStore, ClientError> {
    let Some(pem) = pem else { return Ok(webpki_roots::TLS_SERVER_ROOTS.iter().cloned().collect()) };
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(pem) {
        let certificate =
            certificate.map_err(|_| ClientError::InvalidCaCertificate { reason: "malformed PEM data" })?;
        roots
            .add(certificate)
            .map_err(|_| ClientError::InvalidCaCertificate { reason: "not an X.509 certificate" })?;
    }
    if roots.is_empty() {
        return Err(ClientError::InvalidCaCertificate { reason: "no certificate found in the PEM data" });
    }
    Ok(roots)
}

/// A verifier that skips host name verification. It still verifies the handshake signature.
#[derive(Debug)]
struct NoHostNameVerifier {
    provider: Arc<CryptoProvider>,
    /// The trusted root CAs; `None` accepts any issuer.
    roots: Option<RootCertStore>,
}

impl ServerCertVerifier for NoHostNameVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if let Some(roots) = &self.roots {
            let algorithms = self.provider.signature_verification_algorithms.all;
            verify_server_cert_signed_by_trust_anchor(
                &end_entity.try_into()?,
                roots,
                intermediates,
                now,
                algorithms,
            )?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signed, &self.provider.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ca_file_without_certificates_is_refused() {
        for pem in ["", "no pem at all", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"] {
            let result = tls_config(Some(pem.as_bytes()), false);
            assert!(matches!(result, Err(ClientError::InvalidCaCertificate { .. })), "{pem:?}");
        }
    }
}
