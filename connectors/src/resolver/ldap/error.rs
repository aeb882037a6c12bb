//! What directory servers say when something is wrong, in the words of administrators.

use ldap3::{LdapError, LdapResult};
use tessera_core::resolver_failure::{FailureCause, ResolverFailure};

use crate::resolver::cause::{io_failure, tls_cause};

/// `noSuchObject`: the base of the search does not exist.
pub(super) const NO_SUCH_OBJECT: u32 = 32;
/// `invalidDNSyntax`.
pub(super) const INVALID_DN: u32 = 34;

/// Why the directory gave no answer. The texts are for administrators and contain no password.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum DirectoryError {
    /// No server could be used; says why for each.
    #[error("no directory server can be used: {0}")]
    NoServer(ResolverFailure),
    /// The service account, or the anonymous bind, was refused.
    #[error("{0}")]
    Refused(ResolverFailure),
    /// The directory answered with an error.
    #[error("the directory answered {text}")]
    Result {
        /// The result code (RFC 4511, appendix A).
        code: u32,
        /// The same in words.
        text: String,
    },
    /// The connection broke.
    #[error("{failure}")]
    Lost {
        /// Whether it is only that no answer came in time.
        silent: bool,
        /// What is known.
        failure: ResolverFailure,
    },
    /// What came is not LDAP, or too much of it.
    #[error("the directory sent {0}")]
    Nonsense(&'static str),
}

impl DirectoryError {
    /// What a failed operation says about the server.
    pub(super) fn of(error: LdapError) -> Self {
        if let LdapError::LdapResult { result } = error {
            return Self::Result { code: result.rc, text: reason(&result) };
        }
        Self::Lost { silent: matches!(error, LdapError::Timeout { .. }), failure: explain(&error) }
    }

    /// No answer came in time.
    pub(super) fn silence() -> Self {
        Self::Lost { silent: true, failure: ResolverFailure::no_response("no answer in time") }
    }

    pub(super) fn failure_cause(&self) -> FailureCause {
        match self {
            Self::NoServer(failure) | Self::Refused(failure) | Self::Lost { failure, .. } => {
                failure.cause.clone()
            }
            Self::Result { code: NO_SUCH_OBJECT | INVALID_DN, .. } => FailureCause::BaseDnNotFound,
            Self::Result { .. } | Self::Nonsense(_) => FailureCause::Other,
        }
    }
}

/// A result in words, without the names that directories add.
pub(super) fn reason(result: &LdapResult) -> String {
    let text = result.to_string();
    let named = text.split_once(", dn:").map_or(text.as_str(), |(code, _)| code).to_owned();
    if result.text.is_empty() { named } else { format!("{named}, \"{}\"", result.text) }
}

/// Why a bind is refused: as [`reason`], with what is known of the account before it.
pub(super) fn refusal(result: &LdapResult) -> String {
    let reason = reason(result);
    account_problem(&result.text).map_or_else(|| reason.clone(), |problem| format!("{problem} ({reason})"))
}

/// What is wrong with a connection, for administrators.
pub(super) fn explain(error: &LdapError) -> ResolverFailure {
    if let LdapError::Io { source } = error {
        return io_failure(source);
    }
    if let LdapError::LdapResult { result } = error {
        return ResolverFailure::new(
            FailureCause::TlsFailed,
            format!("StartTLS is refused: {}", reason(result)),
        );
    }
    if matches!(error, LdapError::ResultRecv { .. } | LdapError::OpSend { .. } | LdapError::EndOfStream) {
        let message = "the server closed the connection or sent something that is not LDAP";
        return ResolverFailure::new(FailureCause::TlsFailed, message);
    }
    if matches!(error, LdapError::Timeout { .. }) {
        return ResolverFailure::no_response("no answer in time");
    }
    if let LdapError::Rustls { source } = error {
        return ResolverFailure::new(tls_cause(source), error.to_string());
    }
    ResolverFailure::other(error.to_string())
}

/// What is wrong with an account that Active Directory refuses as if the password were wrong (`invalidCredentials`): it says so
/// only by a number in the text, that of a Windows error ([MS-ERREF] 2.2).
pub(super) fn account_problem(text: &str) -> Option<&'static str> {
    let (_, number) = text.split_once(", data ")?;
    Some(match number.split(',').next()?.trim() {
        "530" => "it may not log in at this time",
        "531" => "it may not log in from here",
        "532" => "its password has expired",
        "533" => "it is disabled",
        "701" => "it has expired",
        "773" => "its password has to be changed",
        "775" => "it is locked",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn active_directory_says_more_than_its_code() {
        let text = |data| {
            format!(
                "80090308: LdapErr: DSID-0C09042A, comment: AcceptSecurityContext error, data {data}, v4563"
            )
        };
        assert_eq!(account_problem(&text("532")), Some("its password has expired"));
        assert_eq!(account_problem(&text("52e")), None, "the password is wrong");
        assert_eq!(account_problem("data"), None);
    }
}
