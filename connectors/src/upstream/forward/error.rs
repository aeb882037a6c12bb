//! Why forwarding failed.

use crate::upstream::SetupError;
use crate::upstream::radius::RadiusError;

/// Forwarding failed. The messages contain no passwords or secrets.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ForwardError {
    #[error(transparent)]
    Setup(#[from] SetupError),
    #[error("forward_server contains an invalid URL")]
    Url,
    #[error("the server replied with HTTP status {0}")]
    Status(u16),
    #[error("the server's reply is too long or not valid UTF-8")]
    Reply,
    #[error("the server did not reply in time")]
    Timeout,
    #[error("the server closed the connection or sent invalid HTTP")]
    MalformedReply,
    #[error("the server rejected the service account")]
    ServiceAccount,
    #[error("RADIUS server")]
    Radius(#[from] RadiusError),
    #[error("{server} cannot be reached: {problem}")]
    Unreachable { server: String, problem: String },
    #[error(
        "ignored a reply from RADIUS server {0}: it has no Message-Authenticator and may be forged (CVE-2024-3596); \
         update the server, or set allow_unsigned=true in its URL or radius.allow_unsigned on the token"
    )]
    Unsigned(String),
    #[error("no server can be reached")]
    NoResponse,
}
