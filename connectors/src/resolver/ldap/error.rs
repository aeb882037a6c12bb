//! LDAP errors, worded for administrators.

use ldap3::{LdapError, LdapResult};
use tessera_core::resolver::failure::{FailureCause, ResolverFailure};
use tessera_core::user::account::AccountRestriction;

use crate::resolver::failure_cause::{io_failure, tls_cause};

/// `strongerAuthRequired` and `confidentialityRequired`, which the server returns whatever the password is.
pub(super) const ENCRYPTION_REQUIRED: [u32; 2] = [8, 13];
/// `busy`, `unavailable` and `other`, which describe the server and not the request.
const SERVER_STATES: [u32; 3] = [51, 52, 80];
/// Referrals are never followed, because that would send the account's password to an arbitrary server.
pub(super) const REFERRAL: u32 = 10;
/// `noSuchObject`: the search base does not exist.
pub(super) const NO_SUCH_OBJECT: u32 = 32;
/// `invalidDNSyntax`.
pub(super) const INVALID_DN: u32 = 34;
/// `insufficientAccessRights`.
pub(super) const INSUFFICIENT_ACCESS: u32 = 50;

/// A failed directory operation. The messages are for administrators and never contain a password.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum DirectoryError {
    /// All servers failed. Contains the reason for each.
    #[error("all LDAP servers failed: {0}")]
    NoServer(ResolverFailure),
    /// The server rejected the service account bind or anonymous bind.
    #[error("{0}")]
    Refused(ResolverFailure),
    /// The directory returned an error.
    #[error("the LDAP server returned {text}")]
    ErrorResult {
        /// The result code (RFC 4511, appendix A).
        code: u32,
        text: String,
    },
    /// The server returned an error that the next server may not have.
    #[error("the LDAP server returned {0}")]
    NotServing(String),
    /// The connection failed or timed out.
    #[error("{failure}")]
    ConnectionLost { timed_out: bool, failure: ResolverFailure },
    /// The response is malformed or too large.
    #[error("the LDAP server sent {0}")]
    InvalidResponse(&'static str),
    #[error(
        "the LDAP server returned only {0} of the matching entries; raise its size limit for the service account"
    )]
    Truncated(usize),
}

/// Returns true if a bind or a search of the base DN should go to the next server after this result.
pub(super) fn is_server_result(code: u32) -> bool {
    code == REFERRAL || SERVER_STATES.contains(&code)
}

impl DirectoryError {
    pub(super) fn from_ldap(error: LdapError) -> Self {
        if let LdapError::LdapResult { result } = error {
            return Self::ErrorResult { code: result.rc, text: reason(&result) };
        }
        Self::ConnectionLost {
            timed_out: matches!(error, LdapError::Timeout { .. }),
            failure: to_failure(&error),
        }
    }

    pub(super) fn timeout() -> Self {
        Self::ConnectionLost { timed_out: true, failure: ResolverFailure::no_response("request timed out") }
    }

    pub(super) fn failure_cause(&self) -> FailureCause {
        match self {
            Self::NoServer(failure) | Self::Refused(failure) | Self::ConnectionLost { failure, .. } => {
                failure.cause.clone()
            }
            Self::ErrorResult { code: NO_SUCH_OBJECT | INVALID_DN, .. } => FailureCause::BaseDnNotFound,
            Self::ErrorResult { code, .. } if ENCRYPTION_REQUIRED.contains(code) => {
                FailureCause::EncryptionRequired
            }
            Self::ErrorResult { .. }
            | Self::NotServing(_)
            | Self::InvalidResponse(_)
            | Self::Truncated(_) => FailureCause::Other,
        }
    }
}

/// Describes a result, omitting the DNs that servers append.
pub(super) fn reason(result: &LdapResult) -> String {
    let text = result.to_string();
    let named = text.split_once(", dn:").map_or(text.as_str(), |(code, _)| code).to_owned();
    if result.text.is_empty() { named } else { format!("{named}, \"{}\"", result.text) }
}

/// Describes a rejected bind: the account problem, if known, followed by [`reason`].
pub(super) fn bind_failure_reason(result: &LdapResult) -> String {
    let reason = reason(result);
    match parse_restriction(&result.text) {
        Some(problem) => format!("{} ({reason})", problem.reason().sentence()),
        None => reason,
    }
}

/// Describes and classifies a rejected bind of the service account, whose `dn` is empty if it is anonymous.
pub(super) fn service_bind_failure(uri: &str, dn: &str, result: &LdapResult) -> ResolverFailure {
    let (cause, account) = if dn.is_empty() {
        (FailureCause::AnonymousBindRefused, "the anonymous bind")
    } else {
        (FailureCause::CredentialsRefused, "the service account bind")
    };
    let message = format!("{uri} rejected {account}: {}", bind_failure_reason(result));
    if ENCRYPTION_REQUIRED.contains(&result.rc) {
        let advice = "the server requires TLS, so use ldaps:// or StartTLS (EnforceTLS)";
        return ResolverFailure::new(FailureCause::EncryptionRequired, format!("{message}; {advice}"));
    }
    ResolverFailure::new(cause, message)
}

/// Describes and classifies a connection error.
pub(super) fn to_failure(error: &LdapError) -> ResolverFailure {
    if let LdapError::Io { source } = error {
        return io_failure(source);
    }
    if let LdapError::LdapResult { result } = error {
        return ResolverFailure::new(
            FailureCause::TlsFailed,
            format!("the server rejected StartTLS: {}", reason(result)),
        );
    }
    if matches!(error, LdapError::ResultRecv { .. } | LdapError::OpSend { .. } | LdapError::EndOfStream) {
        let message = "the server closed the connection or sent an invalid LDAP response";
        return ResolverFailure::new(FailureCause::TlsFailed, message);
    }
    if matches!(error, LdapError::Timeout { .. }) {
        return ResolverFailure::no_response("request timed out");
    }
    if let LdapError::Rustls { source } = error {
        return ResolverFailure::new(tls_cause(source), error.to_string());
    }
    ResolverFailure::other(error.to_string())
}

/// Reads the reason for a rejected bind from its message. 389 Directory Server spells it out, and Active Directory
/// gives a Windows error code ([MS-ERREF] 2.2).
pub(super) fn parse_restriction(text: &str) -> Option<AccountRestriction> {
    if text.starts_with("Account inactivated") {
        return Some(AccountRestriction::Disabled);
    }
    if text.starts_with("Exceed password retry limit") {
        return Some(AccountRestriction::Locked);
    }
    let (_, number) = text.split_once(", data ")?;
    Some(match number.split(',').next()?.trim() {
        "530" => AccountRestriction::LogonHours,
        "531" => AccountRestriction::Workstation,
        "532" => AccountRestriction::PasswordExpired,
        "533" => AccountRestriction::Disabled,
        "701" => AccountRestriction::Expired,
        "773" => AccountRestriction::PasswordMustChange,
        "775" => AccountRestriction::Locked,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The messages are those of version 2.3.1, which sends them for any password.
    #[test]
    fn decodes_the_messages_of_389_directory_server() {
        for (text, expected) in [
            ("Account inactivated. Contact system administrator.", AccountRestriction::Disabled),
            ("Exceed password retry limit. Please try later.", AccountRestriction::Locked),
        ] {
            assert_eq!(parse_restriction(text), Some(expected));
            assert!(!expected.implies_correct_password());
        }
    }

    #[test]
    fn decodes_active_directory_error_codes() {
        let text = |data| {
            format!(
                "80090308: LdapErr: DSID-0C09042A, comment: AcceptSecurityContext error, data {data}, v4563"
            )
        };
        assert_eq!(parse_restriction(&text("532")), Some(AccountRestriction::PasswordExpired));
        assert_eq!(parse_restriction(&text("52e")), None, "the password is wrong");
        assert_eq!(parse_restriction("data"), None);
    }
}
