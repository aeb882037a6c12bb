//! Cluster health, status and backups, and other streaming downloads (Tessera only).

use tessera_proto::{ClusterStatus, GetClusterStatus};

use crate::client::Client;
use crate::error::ClientError;
use crate::reply;
use crate::transport::{Access, Download, Payload, Request};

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
        self.transport.start_stream(request, content_type).await?.or_else(|raw| {
            reply::parse_untyped_json(request.path, &raw)?;
            Err(ClientError::bad_reply(request.path, "unexpected content type"))
        })
    }
}
