//! Backup download. The node encrypts the file because the browser cannot; `tessera backup create` instead encrypts the
//! file on the client.

use http::header::{CONTENT_DISPOSITION, HeaderValue};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::secret::{SecretText, constant_time_eq};
use tessera_core::time::UnixMillis;
use tessera_node::backup::container::PASSPHRASE_CHARACTERS_MIN;
use tessera_node::backup::{self, BackupSecret, StartBackupError};
use tessera_texts::msg;

use super::dialogs::{BackupForm, BackupProblem};
use crate::admin::context::AdminContext;
use crate::layout::Section;

const OCTET_STREAM: HeaderValue = HeaderValue::from_static("application/octet-stream");

pub(crate) fn passphrase_form(ctx: &AdminContext, problem: Option<BackupProblem>) -> Reply {
    let form = BackupForm { min_length: PASSPHRASE_CHARACTERS_MIN, problem, csrf: &ctx.csrf };
    ctx.page(ctx.language.say(msg::cluster_back_up_now), &form.render(ctx.language), None)
}

/// `POST /manage/cluster/backup`.
pub(crate) async fn download(call: Call) -> Result<Reply, Failure> {
    let mut call = call.audited_as("cluster/backup");
    let mut submitted = |name| call.params.take_secret(name).unwrap_or_else(|| SecretText::from(""));
    let (passphrase, confirmation) = (submitted("passphrase"), submitted("again"));
    let problem = if passphrase.expose().chars().count() < PASSPHRASE_CHARACTERS_MIN {
        Some(BackupProblem::TooShort)
    } else if !constant_time_eq(passphrase.expose().as_bytes(), confirmation.expose().as_bytes()) {
        Some(BackupProblem::Mismatch)
    } else {
        None
    };
    let stream = match problem {
        Some(problem) => Err(problem),
        None => match call.shared.node.backup(call.caller.clone()).await {
            Ok(stream) => Ok(stream),
            Err(StartBackupError::Refused(_)) => Err(BackupProblem::Busy),
            Err(StartBackupError::Run(error)) => return Err(error.into()),
        },
    };
    let stream = match stream {
        Ok(stream) => stream,
        Err(problem) => {
            return Ok(passphrase_form(&AdminContext::open(&call, Section::Cluster).await?, Some(problem)));
        }
    };
    let secret = BackupSecret::Passphrase(passphrase);
    let reply =
        Reply::from_writer(OCTET_STREAM, true, move |out| backup::encrypt_stream(stream, &secret, out));
    let name = HeaderValue::from_str(&content_disposition(call.shared.node.store().now()));
    Ok(match name {
        Ok(name) => reply.header(CONTENT_DISPOSITION, name),
        Err(_) => reply,
    })
}

/// Returns a `Content-Disposition` value with the same file name as the CLI uses.
fn content_disposition(at: UnixMillis) -> String {
    at.format("attachment; filename=\"tessera-%Y%m%dT%H%M%SZ.backup\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_name_matches_cli() {
        let name = content_disposition(UnixMillis::from_seconds(1_795_316_394));
        assert_eq!(name, "attachment; filename=\"tessera-20261122T025954Z.backup\"");
    }
}
