//! The classes of errors that a server reports.

/// The class of an error. See [`crate::ClientError::kind`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// The request is malformed, or a parameter is missing or has an unusable value.
    Invalid,
    /// Credentials are missing, wrong or expired.
    Unauthenticated,
    /// The caller must present a second factor first.
    SecondFactorRequired,
    /// The caller may not do this.
    Denied,
    /// The request names something that does not exist.
    NotFound,
    /// The stored data or the configuration does not allow the request.
    Conflict,
    /// The request exceeds a limit of the HTTP server.
    TooLarge,
    /// There were too many requests or failures.
    RateLimited,
    /// The request needs all nodes to be upgraded.
    UpgradePending,
    /// The cluster or a service that it depends on did not answer.
    Unavailable,
    /// A defect or damaged data.
    Internal,
}

impl ErrorKind {
    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Some(match name {
            "invalid" => Self::Invalid,
            "unauthenticated" => Self::Unauthenticated,
            "second_factor_required" => Self::SecondFactorRequired,
            "denied" => Self::Denied,
            "not_found" => Self::NotFound,
            "conflict" => Self::Conflict,
            "too_large" => Self::TooLarge,
            "rate_limited" => Self::RateLimited,
            "upgrade_pending" => Self::UpgradePending,
            "unavailable" => Self::Unavailable,
            "internal" => Self::Internal,
            _ => return None,
        })
    }

    /// Classifies a LinOTP error code, for servers that send no kind.
    pub(crate) const fn from_code(code: i64) -> Option<Self> {
        Some(match code {
            77 | 344 | 905 | 1101 | 1212 | 1610 | 8888 | 9876 => Self::Invalid,
            410..=413 => Self::Denied,
            1102 | 1112 => Self::NotFound,
            10 | 1200 | 1901 => Self::Conflict,
            _ => return None,
        })
    }

    pub(crate) const fn from_status(status: u16) -> Option<Self> {
        Some(match status {
            400 | 405 => Self::Invalid,
            403 => Self::Denied,
            404 => Self::NotFound,
            413 => Self::TooLarge,
            422 => Self::Conflict,
            429 => Self::RateLimited,
            500 => Self::Internal,
            502..=504 => Self::Unavailable,
            _ => return None,
        })
    }
}
