//! The classes of errors that programs can tell apart.

use crate::named_enum;

named_enum! {
    /// The names appear in replies, and never change.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum ErrorKind {
        /// The request is malformed, or a parameter is missing or has an unusable value.
        Invalid = "invalid",
        /// Credentials are missing, wrong or expired.
        Unauthenticated = "unauthenticated",
        /// The caller must present a second factor first.
        SecondFactorRequired = "second_factor_required",
        /// The caller may not do this.
        Denied = "denied",
        /// The request names something that does not exist.
        NotFound = "not_found",
        /// The stored data or the configuration does not allow the request.
        Conflict = "conflict",
        /// The request exceeds a limit of the HTTP server.
        TooLarge = "too_large",
        /// There were too many requests or failures.
        RateLimited = "rate_limited",
        /// The request has to wait until the rolling upgrade has finished.
        UpgradePending = "upgrade_pending",
        /// The cluster or a service that it depends on did not answer.
        Unavailable = "unavailable",
        /// A defect or damaged data.
        Internal = "internal",
    }
}
