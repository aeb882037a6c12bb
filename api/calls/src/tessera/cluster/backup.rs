//! `POST /cluster/backup`: streams the full state.
//!
//! The archive itself is not encrypted, except in transit, but the secrets in it stay encrypted with the cluster key.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use http::HeaderValue;
use hyper::body::{Body as HttpBody, Frame};
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Content, Doc};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_node::backup::{BackupStream, StartBackupError};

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
        Ok(stream) => Ok(Reply::streamed(ARCHIVE, BackupBody(stream))),
        Err(StartBackupError::Refused(refusal)) => Err(Failure::Unaudited(refusal)),
        Err(StartBackupError::Run(error)) => Err(Failure::Run(error)),
    }
}

struct BackupBody(BackupStream);

impl HttpBody for BackupBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, io::Error>>> {
        self.0.poll_recv(cx).map(|chunk| chunk.map(|chunk| chunk.map(|bytes| Frame::data(bytes.into()))))
    }
}
