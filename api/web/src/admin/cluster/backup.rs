//! Backup download. The node encrypts the file because the browser cannot; `tessera backup create` instead encrypts the
//! file on the client.

use http::header::{CONTENT_DISPOSITION, HeaderValue};
use tessera_core::secret::constant_time_eq;
use tessera_node::TaskError;
use tessera_node::backup::container::PASSPHRASE_CHARACTERS_MIN;
use tessera_node::backup::{self, BackupSecret};

use super::PAGE;
use crate::admin::context::AdminContext;
use crate::layout::Section;
use crate::prelude::*;

const OCTET_STREAM: HeaderValue = HeaderValue::from_static("application/octet-stream");

pub(super) fn passphrase_form(ctx: &AdminContext, problem: Option<&str>) -> Reply {
    let language = ctx.language;
    let secret = |name: &str, first: bool| {
        html! { input.input type="password" name=(name) id=(name) required autofocus[first] autocomplete="new-password"; }
    };
    let help = say!(language, cluster_at_least_min_characters, min = PASSPHRASE_CHARACTERS_MIN);
    let form = html! {
        (field("passphrase", language.say(msg::cluster_passphrase), &help, problem, &secret("passphrase", true)))
        (field("again", language.say(msg::cluster_confirm_passphrase), "", None, &secret("again", false)))
        div.buttons {
            button.button.main { (language.say(msg::cluster_download_backup)) }
            a.button href=(PAGE) { (language.say(msg::common_back)) }
        }
    };
    let content = html! {
        div.work.person {
            header.head { h1 { (language.say(msg::cluster_back_up_now)) } }
            p.measure {
                (language.say(msg::cluster_backup_contains_all_tokens))
            }
            (ctx.form("/manage/cluster/backup").wrap("question narrow-form", &form))
            details {
                summary { (language.say(msg::cluster_scheduled_backups_and_restore)) }
                pre.command tabindex="0" { code {
                    "tessera backup create /var/backups/tessera --keep 14 --backup-key backup.key\n"
                    "tessera backup verify FILE --passphrase-file - --cluster-key cluster.key\n"
                    "tessera backup restore FILE --passphrase-file - --config node.toml"
                } }
            }
        }
    };
    ctx.page(language.say(msg::cluster_back_up_now), &content, None)
}

/// `POST /manage/cluster/backup`.
pub(crate) async fn download(call: Call) -> Result<Reply, Failure> {
    let mut call = call.audited_as("cluster/backup");
    let mut submitted = |name| call.params.take_secret(name).unwrap_or_default();
    let (passphrase, confirmation) = (submitted("passphrase"), submitted("again"));
    let language = call.page_request.language;
    let stream = if passphrase.expose().chars().count() < PASSPHRASE_CHARACTERS_MIN {
        Err(say!(language, cluster_enter_at_least_min, min = PASSPHRASE_CHARACTERS_MIN))
    } else if !constant_time_eq(passphrase.expose().as_bytes(), confirmation.expose().as_bytes()) {
        Err(say!(language, cluster_passphrases_do_not_match))
    } else {
        match call.shared.node.backup(call.caller.clone()).await {
            Ok(stream) => Ok(stream),
            Err(TaskError::Refused(_)) => Err(say!(language, cluster_another_backup_in_progress)),
            Err(TaskError::Run(error)) => return Err(error.into()),
        }
    };
    let stream = match stream {
        Ok(stream) => stream,
        Err(problem) => {
            return Ok(passphrase_form(&AdminContext::open(&call, Section::Cluster).await?, Some(&problem)));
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
