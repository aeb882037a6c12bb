//! The PAM module `pam_tessera.so`. See the manual page `pam_tessera.8` for its options and return values.

mod cluster;
#[expect(unsafe_code, reason = "FFI calls into libpam")]
mod ffi;
mod login;
mod options;
mod prompt;

/// The reason a login failed. The messages go to syslog.
#[derive(Debug, PartialEq, Eq)]
enum Failure {
    /// Any failure that the user could cause. An emergency access rule must never mistake it for an outage.
    Rejected(String),
    /// No node can process logins.
    Unavailable(String),
    /// The module's options are invalid.
    Misconfigured(String),
}

impl Failure {
    fn rejected(reason: &str) -> Self {
        Self::Rejected(reason.to_owned())
    }
}
