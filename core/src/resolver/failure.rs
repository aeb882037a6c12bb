//! Typed resolver errors.

/// The cause of a resolver's failure.
///
/// Causes are ordered from most to least specific. If several servers fail, the most specific cause is reported.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailureCause {
    /// The directory accepts binds only over TLS.
    EncryptionRequired,
    /// The directory requires a service account.
    AnonymousBindRefused,
    /// The account or its password is wrong or missing.
    CredentialsRefused,
    /// The server's certificate does not match its host name. Contains the certificate's names, if known.
    CertificateNameMismatch(Vec<String>),
    UnknownCertificateAuthority,
    /// The server's certificate has expired or is not valid yet.
    CertificateExpired,
    /// The server's certificate is rejected for another reason, or the configured CA certificate is unusable.
    CertificateInvalid,
    /// The TLS handshake failed, or the server does not speak the expected protocol.
    TlsFailed,
    UnknownHost,
    /// Nothing is listening on the port.
    ConnectionRefused,
    /// The server is unreachable or did not answer in time.
    NoResponse,
    /// The base DN does not exist or is malformed.
    BaseDnNotFound,
    /// The database does not exist or cannot be opened.
    DatabaseNotFound,
    /// The table or a required column does not exist.
    TableNotFound,
    /// The file does not exist or is not a regular file.
    FileNotFound,
    PermissionDenied,
    /// The file contains no valid passwd entries.
    NoUsableLine,
    /// Any other failure. See the message for details.
    Other,
}

impl FailureCause {
    /// Returns the stable code used in replies.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::EncryptionRequired => "encryption_required",
            Self::AnonymousBindRefused => "anonymous_bind_refused",
            Self::CredentialsRefused => "credentials_refused",
            Self::CertificateNameMismatch(_) => "certificate_name_mismatch",
            Self::UnknownCertificateAuthority => "unknown_certificate_authority",
            Self::CertificateExpired => "certificate_expired",
            Self::CertificateInvalid => "certificate_invalid",
            Self::TlsFailed => "tls_failed",
            Self::UnknownHost => "unknown_host",
            Self::ConnectionRefused => "connection_refused",
            Self::NoResponse => "no_response",
            Self::BaseDnNotFound => "base_dn_not_found",
            Self::DatabaseNotFound => "database_not_found",
            Self::TableNotFound => "table_not_found",
            Self::FileNotFound => "file_not_found",
            Self::PermissionDenied => "permission_denied",
            Self::NoUsableLine => "no_usable_line",
            Self::Other => "other",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ResolverFailure {
    /// The category of the failure, which determines the troubleshooting hint shown to administrators.
    pub cause: FailureCause,
    /// The details. Never contains a password.
    pub message: String,
}

impl ResolverFailure {
    #[must_use]
    pub fn new(cause: FailureCause, message: impl Into<String>) -> Self {
        Self { cause, message: message.into() }
    }

    #[must_use]
    pub fn other(message: impl Into<String>) -> Self {
        Self::new(FailureCause::Other, message)
    }

    #[must_use]
    pub fn no_response(message: impl Into<String>) -> Self {
        Self::new(FailureCause::NoResponse, message)
    }

    /// Prefixes the message with the server that failed.
    #[must_use]
    pub fn with_server(self, server: &str) -> Self {
        Self { message: format!("{server}: {}", self.message), ..self }
    }

    /// Combines the failures of several servers.
    #[must_use]
    pub fn combine(failures: &[Self]) -> Self {
        let cause = failures.iter().map(|failure| &failure.cause).min().cloned();
        let messages: Vec<&str> = failures.iter().map(|failure| failure.message.as_str()).collect();
        Self::new(cause.unwrap_or(FailureCause::Other), messages.join("; "))
    }
}

/// Why an external system gave no answer. The text is meant for administrators.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Outage(pub(crate) String);
