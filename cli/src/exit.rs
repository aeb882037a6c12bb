//! Exit codes, which scripts can rely on.

use std::sync::{Mutex, PoisonError};

use tessera_client::{ClientError, ErrorKind};

#[cfg(test)]
pub(crate) const SUCCESS: u8 = 0;
/// The server rejected the request, or the command failed for another reason.
pub(crate) const FAILED: u8 = 1;
/// The command line is invalid.
pub(crate) const USAGE: u8 = 2;
/// No server was reachable or able to respond.
pub(crate) const UNREACHABLE: u8 = 3;
/// There is no valid session, or the login was rejected.
pub(crate) const NOT_LOGGED_IN: u8 = 4;

/// The exit code that shells use for Ctrl-C (128 + SIGINT).
pub(crate) const INTERRUPTED: u8 = 130;

/// The footer of `tessera --help`.
pub(crate) const HELP: &str = "\
Exit codes:
  0  success
  1  request rejected, or command failed
  2  invalid command line
  3  all servers unreachable or unavailable
  4  not logged in, or login rejected
  130  interrupted by Ctrl-C

Environment:
  TESSERA_URL       server URLs, separated by commas
  TESSERA_USER      administrator login
  TESSERA_PASSWORD  administrator password
  TESSERA_API_KEY   API key to use instead of an administrator login
  TESSERA_CA        PEM file with the CA certificates to trust";

/// The command line parses, but its arguments are incomplete or inconsistent.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct UsageError(pub(crate) String);

pub(crate) fn usage(text: impl Into<String>) -> anyhow::Error {
    UsageError(text.into()).into()
}

/// There is no session for the requested servers. The string lists the servers that have one.
#[derive(Debug, thiserror::Error)]
#[error("not logged in{0}: run `tessera login`, or pass --user and --password")]
pub(crate) struct NotLoggedIn(pub(crate) String);

/// The user interrupted the command, for example with Ctrl-C.
#[derive(Debug, thiserror::Error)]
#[error("interrupted")]
pub(crate) struct Interrupted;

/// The check could not be completed because a node was unreachable.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct CheckIncomplete(pub(crate) String);

/// Maps an error to its exit code.
pub(crate) fn code(error: &anyhow::Error) -> u8 {
    if error.is::<UsageError>() {
        return USAGE;
    }
    if error.is::<NotLoggedIn>() {
        return NOT_LOGGED_IN;
    }
    if error.is::<Interrupted>() {
        return INTERRUPTED;
    }
    if error.is::<CheckIncomplete>() {
        return UNREACHABLE;
    }
    match error.downcast_ref::<ClientError>() {
        Some(error) if is_transient(error) => UNREACHABLE,
        Some(ClientError::NotAuthenticated { .. } | ClientError::OtpRequired { .. }) => NOT_LOGGED_IN,
        Some(ClientError::NoUrls | ClientError::InvalidUrl { .. }) => USAGE,
        _ => FAILED,
    }
}

/// The cause that a node last gave for a 503. The client's error has no room for it.
static LAST_CAUSE: Mutex<Option<String>> = Mutex::new(None);

pub(crate) fn remember_cause(cause: &str) {
    *LAST_CAUSE.lock().unwrap_or_else(PoisonError::into_inner) = Some(cause.to_owned());
}

/// Formats an error and its causes on one line.
pub(crate) fn explain_error(error: &anyhow::Error) -> String {
    let mut text = String::new();
    for cause in error.chain() {
        let cause = cause.to_string();
        // Some libraries repeat the cause in the message.
        if text.ends_with(&cause) {
            continue;
        }
        if !text.is_empty() {
            text.push_str(": ");
        }
        text.push_str(&cause);
    }
    // `--ca` does not apply to the connections that a node makes.
    let is_own_connection = error
        .chain()
        .any(|cause| matches!(cause.downcast_ref::<ClientError>(), Some(ClientError::Connect { .. })));
    if is_own_connection && text.contains("UnknownIssuer") {
        text.push_str("; specify the servers' CA certificate with --ca FILE");
    }
    if matches!(error.downcast_ref(), Some(ClientError::Status { code: 503 }))
        && let Some(cause) = &*LAST_CAUSE.lock().unwrap_or_else(PoisonError::into_inner)
    {
        text = format!("{text} (cause: {cause})");
    }
    if let Some(hint) = error.downcast_ref().and_then(hint) {
        text.push_str(hint);
    }
    text
}

/// Names the option to use if a node reports that it does not trust another server's CA.
pub(crate) fn with_ca_hint(problem: &str, option: &str) -> String {
    if problem.contains("UnknownIssuer") && !problem.contains(option) {
        format!("{problem}; specify the server's CA certificate with {option} FILE")
    } else {
        problem.to_owned()
    }
}

/// Returns the next step for errors whose message does not name a command.
fn hint(error: &ClientError) -> Option<&'static str> {
    match error.kind() {
        Some(ErrorKind::UpgradePending) => Some("; `tessera cluster status` shows each node's version"),
        Some(ErrorKind::SecondFactorRequired) => {
            Some("; run `tessera login` in a terminal, or use an API key")
        }
        _ if matches!(error, ClientError::Timeout { .. } | ClientError::Broken { .. }) => {
            Some("; if the command changes something, the change may still take effect")
        }
        _ => None,
    }
}

/// Returns true if the error is worth retrying because no server could respond, as during an election or restart.
pub(crate) const fn is_transient(error: &ClientError) -> bool {
    matches!(
        error,
        ClientError::Connect { .. }
            | ClientError::Timeout { .. }
            | ClientError::Broken { .. }
            | ClientError::Status { code: 502..=504 }
    )
}

#[cfg(test)]
mod tests {
    use anyhow::Context as _;

    use super::*;

    #[test]
    fn exit_codes_are_the_documented_ones() {
        let cases: [(anyhow::Error, u8); 10] = [
            (Interrupted.into(), INTERRUPTED),
            (anyhow::anyhow!("x"), FAILED),
            (CheckIncomplete("x".to_owned()).into(), UNREACHABLE),
            (UsageError("x".to_owned()).into(), USAGE),
            (NotLoggedIn(String::new()).into(), NOT_LOGGED_IN),
            (ClientError::NotAuthenticated { message: String::new() }.into(), NOT_LOGGED_IN),
            (ClientError::Timeout { url: String::new() }.into(), UNREACHABLE),
            (ClientError::Status { code: 503 }.into(), UNREACHABLE),
            (ClientError::Status { code: 404 }.into(), FAILED),
            (
                ClientError::Api { code: 1102, message: String::new(), kind: None, parameter: None }.into(),
                FAILED,
            ),
        ];
        for (error, expected) in cases {
            assert_eq!(code(&error), expected, "{error}");
        }
        let wrapped = Err::<(), _>(ClientError::NoUrls).context("while connecting").unwrap_err();
        assert_eq!(code(&wrapped), USAGE);
        assert!(explain_error(&wrapped).starts_with("while connecting: "));
        let remote = anyhow::Error::msg(with_ca_hint("UnknownIssuer", "--ca-certificate"));
        assert!(explain_error(&remote).ends_with(" --ca-certificate FILE"));
        for (code, word) in
            [(SUCCESS, "success"), (FAILED, "rejected"), (USAGE, "command line"), (UNREACHABLE, "reachable")]
        {
            let line = HELP.lines().find(|line| line.trim_start().starts_with(&code.to_string())).unwrap();
            assert!(line.contains(word), "{line}");
        }
    }
}
