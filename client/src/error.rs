//! The client's error type. No variant ever contains a password, PIN, OTP or cookie.

use tessera_proto::ErrorKind;

/// An error from building a client or making a request.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The client was built without a base URL.
    #[error("no server URL is configured")]
    NoUrls,
    /// A base URL is invalid. It is identified by its position because the URL may contain a password.
    #[error("invalid server URL at index {position}: {reason}")]
    InvalidUrl {
        /// Zero-based position among the URLs given to the builder.
        position: usize,
        /// Why the URL is invalid.
        reason: &'static str,
    },
    /// The CA file contains no valid certificate.
    #[error("invalid CA certificates: {reason}")]
    InvalidCaCertificate {
        /// Why the certificates are invalid.
        reason: &'static str,
    },
    /// The TLS library rejected the configuration.
    #[error("invalid TLS configuration")]
    Tls(#[source] rustls::Error),
    /// The API key contains characters that are invalid in an HTTP header.
    #[error("the API key contains invalid characters; check that it was copied correctly")]
    UnusableApiKey,
    /// The HTTP client could not be set up.
    #[error("failed to create the HTTP client")]
    Setup(#[source] reqwest::Error),
    /// The connection could not be established, so nothing was sent.
    #[error("cannot connect to {url}")]
    Connect {
        /// The base URL of the last node tried.
        url: String,
        /// The underlying error.
        #[source]
        source: reqwest::Error,
    },
    /// The request timed out. It may or may not have been processed.
    #[error("request to {url} timed out")]
    Timeout {
        /// The base URL of the node.
        url: String,
    },
    /// The connection was lost before the reply was complete. The request may or may not have been processed.
    #[error("the connection to {url} was lost before the reply was complete")]
    Broken {
        /// The base URL of the node.
        url: String,
        /// The underlying error.
        #[source]
        source: reqwest::Error,
    },
    /// The server returned a non-200 status with no JSON error in the body. A 503 means that there is no leader or that
    /// the outcome is unknown.
    #[error("the server returned HTTP status {code}{}", status_hint(*code))]
    Status {
        /// The HTTP status.
        code: u16,
    },
    /// The server reported an error.
    #[error("the server reported error {code}: {message}")]
    Api {
        /// The LinOTP error code; -311 for errors without a specific code.
        code: i64,
        /// The server's error message.
        message: String,
        /// `None` if the server sent no kind, or one that this version does not know.
        kind: Option<ErrorKind>,
        /// The request parameter at fault.
        parameter: Option<String>,
    },
    /// The server reported a failure with no error details.
    #[error("request to {path} failed; the server gave no reason")]
    Refused {
        /// The request path.
        path: String,
    },
    /// The session is missing, expired or revoked, or the login was rejected.
    #[error("not authenticated: {message}")]
    NotAuthenticated {
        /// The server's error message.
        message: String,
    },
    /// The reply does not have the expected format.
    #[error("invalid reply to {path}: {reason}")]
    BadReply {
        /// The request path.
        path: String,
        /// How the reply differs from the expected format.
        reason: &'static str,
    },
    /// The operating system's random number generator failed.
    #[error("failed to get random bytes from the operating system")]
    NoRandomness,
    /// The password is correct, but the login also needs an OTP.
    #[error("not authenticated: {message}")]
    OtpRequired {
        /// The server's error message.
        message: String,
    },
    /// The application key is empty, or cannot be sent in an HTTP header.
    #[error("the application key must be one line of ASCII text; check that it was copied correctly")]
    UnusableApplicationKey,
}

/// Returns a hint to append to the message for an HTTP status.
const fn status_hint(status: u16) -> &'static str {
    match status {
        413 => ": the request is too large; the limit is 1 MiB, or 256 MiB for token and user imports",
        503 => ": the cluster has no quorum or is overloaded; try again later",
        _ => "",
    }
}

impl ClientError {
    /// Returns the class of the error, if it is known.
    pub fn kind(&self) -> Option<ErrorKind> {
        match self {
            Self::Api { kind, code, .. } => kind.or_else(|| kind_of_code(*code)),
            Self::Status { code } => kind_of_status(*code),
            Self::NotAuthenticated { .. } => Some(ErrorKind::Unauthenticated),
            Self::OtpRequired { .. } => Some(ErrorKind::SecondFactorRequired),
            Self::Connect { .. } | Self::Timeout { .. } | Self::Broken { .. } => Some(ErrorKind::Unavailable),
            Self::NoUrls
            | Self::InvalidUrl { .. }
            | Self::InvalidCaCertificate { .. }
            | Self::Tls(_)
            | Self::UnusableApiKey
            | Self::UnusableApplicationKey
            | Self::Setup(_)
            | Self::Refused { .. }
            | Self::BadReply { .. }
            | Self::NoRandomness => None,
        }
    }

    /// Returns true if the request may or may not have been processed.
    ///
    /// An OTP sent with such a request must be treated as used.
    pub fn outcome_is_unknown(&self) -> bool {
        matches!(self, Self::Timeout { .. } | Self::Broken { .. } | Self::Status { code: 503 })
    }

    pub(crate) fn bad_reply(path: &str, reason: &'static str) -> Self {
        Self::BadReply { path: path.to_owned(), reason }
    }
}

/// Classifies a LinOTP error code, for servers that send no kind.
const fn kind_of_code(code: i64) -> Option<ErrorKind> {
    Some(match code {
        77 | 344 | 905 | 1101 | 1212 | 1610 | 8888 | 9876 => ErrorKind::Invalid,
        410..=413 => ErrorKind::Denied,
        1102 | 1112 => ErrorKind::NotFound,
        10 | 1200 | 1901 => ErrorKind::Conflict,
        _ => return None,
    })
}

const fn kind_of_status(status: u16) -> Option<ErrorKind> {
    Some(match status {
        400 | 405 => ErrorKind::Invalid,
        403 => ErrorKind::Denied,
        404 => ErrorKind::NotFound,
        413 => ErrorKind::TooLarge,
        422 => ErrorKind::Conflict,
        429 => ErrorKind::RateLimited,
        500 => ErrorKind::Internal,
        502..=504 => ErrorKind::Unavailable,
        _ => return None,
    })
}
