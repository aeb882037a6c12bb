//! `pam_tessera.so`. Its manual page, `pam_tessera.8`, has the options and what each result means.

mod cluster;
#[expect(unsafe_code, reason = "the edge to libpam")]
mod ffi;
mod login;
mod options;
mod prompt;

/// Why somebody is not let in. The texts are for the system's log.
#[derive(Debug, PartialEq, Eq)]
enum Failure {
    /// Anything that the person who logs in can bring about. An emergency rule must not take it for an outage.
    Refused(String),
    /// No node can decide.
    Unavailable(String),
    /// The module's options are wrong.
    Misconfigured(String),
}

impl Failure {
    fn refused(reason: &str) -> Self {
        Self::Refused(reason.to_owned())
    }
}
