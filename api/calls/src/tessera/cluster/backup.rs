//! `POST /cluster/backup`: streams the full state.
//!
//! The archive itself is not encrypted, except in transit, but the secrets in it stay encrypted with the cluster key.

use http::HeaderValue;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Content, Doc};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_node::backup::StartBackupError;
use tessera_proto as proto;

/// The content type; readers also recognise the archive by its first bytes.
const ARCHIVE: HeaderValue = HeaderValue::from_static("application/vnd.tessera.archive");

pub(crate) const BACKUP: Doc =
    Doc::new("Streams a backup of the entire state.", &[Content::Other("application/vnd.tessera.archive")])
        .notes(
            "`tessera backup create` encrypts this stream into a file. The stream is incomplete without its \
     last part. A node serves one backup at a time.",
        );

pub(crate) async fn backup(call: Call) -> Result<Reply, Failure> {
    match call.shared.node.backup(call.caller.clone()).await {
        Ok(stream) => Ok(Reply::from_receiver(ARCHIVE, stream)),
        Err(StartBackupError::Refused(refusal)) => Err(Failure::Unaudited(refusal)),
        Err(StartBackupError::Run(error)) => Err(Failure::Run(error)),
    }
}
