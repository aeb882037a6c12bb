//! The PAM module `pam_tessera.so`. See the manual page `pam_tessera.8` for its options and return values.

mod cluster;
mod event_loop;
#[expect(unsafe_code, reason = "FFI calls into libpam")]
mod ffi;
#[expect(unsafe_code, reason = "FFI calls into libc")]
mod host;
mod input;
mod key;
mod login;
mod node;
mod options;
mod prompt;
mod tls;

use std::error::Error;

/// The reason a login failed. The messages go to syslog.
#[derive(Debug, PartialEq, Eq)]
enum Failure {
    /// Any failure that the user could cause. A PAM rule that grants emergency access during an outage must never be
    /// triggered by such a failure.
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

/// Formats an error together with its root cause.
fn error_message(error: &dyn Error) -> String {
    match std::iter::successors(error.source(), |&cause| cause.source()).last() {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    }
}
