//! Cluster health, status and backups, and other streaming downloads (Tessera only).

use reqwest::Response;
use tessera_proto::{ClusterStatus, GetClusterStatus};

use crate::client::Client;
use crate::error::ClientError;
use crate::reply::{self, RawReply};
use crate::transport::{self, Access, Payload, Request};

/// One node's response to `/readyz`.
#[derive(Debug)]
pub struct NodeHealth {
    /// The base URL of the node.
    pub url: String,
    /// True if the node returned status 200.
    pub healthy: bool,
    /// The response body, or empty if there was no response.
    pub message: String,
    /// The error, if there was no response.
    pub error: Option<ClientError>,
}

impl Client {
    /// Checks whether each node is ready to serve requests.
    pub async fn readyz(&self) -> Vec<NodeHealth> {
        let mut results = Vec::new();
        for url in self.transport.urls() {
            let request = Request { access: Access::Public, ..Request::get("/readyz", &[]) };
            results.push(match self.transport.attempt(url, &request).await {
                Ok(raw) => NodeHealth {
                    url: url.to_owned(),
                    healthy: raw.status == 200,
                    message: String::from_utf8_lossy(&raw.body).trim().to_owned(),
                    error: None,
                },
                Err(error) => NodeHealth {
                    url: url.to_owned(),
                    healthy: false,
                    message: String::new(),
                    error: Some(error),
                },
            });
        }
        results
    }

    /// Returns the cluster status as seen by one node. Needs an administrator session.
    pub async fn cluster_status(&self) -> Result<ClusterStatus, ClientError> {
        self.run(&GetClusterStatus).await
    }
}

/// A reply that is read chunk by chunk.
#[derive(Debug)]
pub struct Download {
    url: String,
    response: Response,
}

impl Download {
    /// Returns the base URL of the node serving the download.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the next chunk, or `None` at the end. The caller must check the content for truncation.
    ///
    /// # Errors
    /// Fails if the connection is lost or no data arrives for a minute.
    pub async fn next(&mut self) -> Result<Option<Vec<u8>>, ClientError> {
        transport::next_chunk(&self.url, &mut self.response).await
    }
}

impl Client {
    /// Downloads the entire cluster state from one node (`/cluster/backup`); needs an administrator session.
    pub async fn backup(&self) -> Result<Download, ClientError> {
        let request = Request::post("/cluster/backup", Payload::Parameters(&[]));
        self.download(&request, "application/vnd.tessera.archive").await
    }

    /// Starts a streaming download, and checks that the reply has the expected content type.
    pub(crate) async fn download(
        &self,
        request: &Request<'_>,
        content_type: &str,
    ) -> Result<Download, ClientError> {
        let (url, response) = self.transport.start_stream(request).await?;
        let headers = response.headers().clone();
        let has_expected_type = headers
            .get(reqwest::header::CONTENT_TYPE)
            .and_then(|value| value.to_str().ok())
            .is_some_and(|value| value.starts_with(content_type));
        let status = response.status().as_u16();
        if status == 200 && has_expected_type {
            return Ok(Download { url, response });
        }
        // Any other reply is short: either an error envelope or empty.
        let body = transport::read_body(&url, request.path, response).await?;
        let raw = RawReply { url, status, headers, body, reporting: self.transport.reporting };
        reply::parse_untyped_json(request.path, &raw)?;
        Err(ClientError::bad_reply(request.path, "unexpected content type"))
    }
}
