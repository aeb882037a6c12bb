//! The classes of errors that programs can tell apart.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
    /// The request has to wait until the rolling upgrade has finished.
    UpgradePending,
    /// The cluster or a service that it depends on did not answer.
    Unavailable,
    /// A defect or damaged data.
    Internal,
}

impl ErrorKind {
    /// Returns the name used in replies, which never changes.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Invalid => "invalid",
            Self::Unauthenticated => "unauthenticated",
            Self::SecondFactorRequired => "second_factor_required",
            Self::Denied => "denied",
            Self::NotFound => "not_found",
            Self::Conflict => "conflict",
            Self::TooLarge => "too_large",
            Self::RateLimited => "rate_limited",
            Self::UpgradePending => "upgrade_pending",
            Self::Unavailable => "unavailable",
            Self::Internal => "internal",
        }
    }
}
