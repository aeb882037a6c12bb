//! Classifies socket, file and TLS errors.

use std::io::{self, ErrorKind};

use rustls::CertificateError;
use tessera_core::resolver::failure::{FailureCause, ResolverFailure};

use crate::tls;

/// Converts an I/O error, which may wrap a TLS error.
pub(super) fn io_failure(error: &io::Error) -> ResolverFailure {
    ResolverFailure::new(io_cause(error), tls::describe_tls_error(error).unwrap_or_else(|| error.to_string()))
}

pub(super) fn io_cause(error: &io::Error) -> FailureCause {
    if let Some(error) = error.get_ref().and_then(|inner| inner.downcast_ref()) {
        return tls_cause(error);
    }
    #[expect(clippy::wildcard_enum_match_arm, reason = "the enum is non-exhaustive")]
    match error.kind() {
        ErrorKind::ConnectionRefused => FailureCause::ConnectionRefused,
        ErrorKind::TimedOut | ErrorKind::HostUnreachable | ErrorKind::NetworkUnreachable => {
            FailureCause::NoResponse
        }
        ErrorKind::NotFound => FailureCause::FileNotFound,
        ErrorKind::PermissionDenied => FailureCause::PermissionDenied,
        // A failed DNS lookup has no OS error code, and its `ErrorKind` variant is unstable, so match on the variant's
        // `Debug` output.
        kind if error.raw_os_error().is_none() && format!("{kind:?}") == "Uncategorized" => {
            FailureCause::UnknownHost
        }
        _ => FailureCause::Other,
    }
}

pub(super) fn tls_cause(error: &rustls::Error) -> FailureCause {
    let rustls::Error::InvalidCertificate(error) = error else { return FailureCause::TlsFailed };
    #[expect(clippy::wildcard_enum_match_arm, reason = "the enum is non-exhaustive")]
    match error {
        CertificateError::UnknownIssuer => FailureCause::UnknownCertificateAuthority,
        CertificateError::Expired
        | CertificateError::ExpiredContext { .. }
        | CertificateError::NotValidYet
        | CertificateError::NotValidYetContext { .. } => FailureCause::CertificateExpired,
        CertificateError::NotValidForName => FailureCause::CertificateNameMismatch(Vec::new()),
        CertificateError::NotValidForNameContext { presented, .. } => {
            // rustls provides the names only in the form `DnsName("a.example")`.
            let names = presented.iter().filter_map(|name| name.split('"').nth(1));
            FailureCause::CertificateNameMismatch(names.map(str::to_owned).collect())
        }
        _ => FailureCause::CertificateInvalid,
    }
}

#[cfg(test)]
mod tests {
    use std::net::ToSocketAddrs as _;

    use super::*;

    #[test]
    fn io_errors_are_classified() {
        let certificate = |error| io::Error::other(rustls::Error::InvalidCertificate(error));
        let name_mismatch = CertificateError::NotValidForNameContext {
            expected: "a.example".try_into().unwrap(),
            presented: vec!["DnsName(\"b.example\")".to_owned()],
        };
        for (error, code) in [
            (ErrorKind::ConnectionRefused.into(), "connection_refused"),
            (ErrorKind::TimedOut.into(), "no_response"),
            (ErrorKind::NotFound.into(), "file_not_found"),
            (ErrorKind::PermissionDenied.into(), "permission_denied"),
            // Resolving an empty host name fails without sending a DNS query.
            (("", 1).to_socket_addrs().unwrap_err(), "unknown_host"),
            (io::Error::other(rustls::Error::DecryptError), "tls_failed"),
            (certificate(CertificateError::UnknownIssuer), "unknown_certificate_authority"),
            (certificate(CertificateError::NotValidYet), "certificate_expired"),
            (certificate(CertificateError::BadSignature), "certificate_invalid"),
            (io::Error::other("connection refused"), "other"),
        ] {
            assert_eq!(io_cause(&error).code(), code, "{error}");
        }
        let names = vec!["b.example".to_owned()];
        assert_eq!(io_cause(&certificate(name_mismatch)), FailureCause::CertificateNameMismatch(names));
    }
}
