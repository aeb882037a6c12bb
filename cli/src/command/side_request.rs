//! Requests that only support a command, such as the lookup behind a warning. Their failure is never an answer.

use tessera_client::{ClientError, ErrorKind};

use crate::output;

/// Returns `None` if the administrator may not make the request, or the server is LinOTP and does not know it.
pub(super) fn if_offered<T>(result: Result<T, ClientError>) -> Result<Option<T>, ClientError> {
    match result {
        Err(ClientError::Status { code: 404 }) => Ok(None),
        Err(error) if error.kind() == Some(ErrorKind::Denied) => Ok(None),
        result => result.map(Some),
    }
}

/// Like [`if_offered`], for a request whose failure must not stop the command. `purpose` follows "failed to".
pub(super) fn or_warn<T>(purpose: &str, result: Result<T, ClientError>) -> Option<T> {
    if_offered(result).unwrap_or_else(|error| {
        output::note(&format!("warning: failed to {purpose}: {error}"));
        None
    })
}
