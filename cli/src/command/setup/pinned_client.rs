//! An HTTPS client that trusts only the cluster's CA.
//!
//! The client requests the TLS server name that all node certificates share, so a node presents its cluster certificate
//! even if it serves a different certificate to browsers.

use std::net::SocketAddr;

use reqwest::{ClientBuilder, RequestBuilder};
use serde::de::DeserializeOwned;
use tessera_client::{GetSetupInfo, Operation, SetupInfo, tls_config};
use tessera_node::certificates;
use tessera_node::membership::setup_token::SetupToken;
use zeroize::Zeroizing;

use crate::command::prelude::*;

/// Request timeout. It exceeds the longest commit timeout, so that the client does not give up on a slow cluster after
/// its single-use setup token has been consumed.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(70);
const REPLY_BYTES_MAX: usize = 1024 * 1024;
const INFO_PATH: &str = GetSetupInfo::ROUTE.path;

pub(super) struct PinnedClient {
    http: reqwest::Client,
    url: String,
}

fn builder() -> ClientBuilder {
    // Connections are not reused, because the server may close an idle connection while the operator is answering a
    // prompt.
    reqwest::Client::builder()
        .no_proxy()
        .redirect(reqwest::redirect::Policy::none())
        .timeout(REQUEST_TIMEOUT)
        .pool_max_idle_per_host(0)
}

impl PinnedClient {
    pub(super) fn new(server: SocketAddr, cluster: &str, ca_pem: &str) -> anyhow::Result<Self> {
        let cluster: uuid::Uuid = cluster.parse().context("invalid cluster ID")?;
        let name = certificates::member_name(&cluster.to_string());
        let tls = tls_config(Some(ca_pem.as_bytes()), false)?;
        let http = builder().tls_backend_preconfigured(tls).resolve(&name, server).build()?;
        Ok(Self { http, url: format!("https://{name}:{}", server.port()) })
    }

    /// Fetches the CA certificate over an unverified connection, checks it against the fingerprint in the setup token,
    /// and then reconnects using that CA.
    pub(super) async fn discover(
        server: SocketAddr,
        token: &SetupToken,
    ) -> anyhow::Result<(Self, SetupInfo)> {
        let unverified = builder().tls_backend_preconfigured(tls_config(None, true)?).build()?;
        let claimed: SetupInfo =
            send(unverified.get(format!("https://{server}{INFO_PATH}"))).await.with_context(|| {
                format!("failed to get the cluster's CA from {server} (identity not yet verified)")
            })?;
        anyhow::ensure!(
            token.matches_ca(&claimed.ca),
            "the CA at {server} does not match the setup token: the token was altered, or this is another cluster"
        );
        let client = Self::new(server, &claimed.cluster, &claimed.ca)?;
        let info = send(client.http.get(format!("{}{INFO_PATH}", client.url)))
            .await
            .with_context(|| format!("failed to verify that {server} is a node of the cluster"))?;
        Ok((client, info))
    }

    pub(super) async fn post<O: Operation>(&self, operation: &O) -> anyhow::Result<O::Reply> {
        send(self.http.post(format!("{}{}", self.url, O::ROUTE.path)).form(operation)).await
    }

    /// Checks that the node is ready. If it is not, fails with the reason that the node reports.
    pub(super) async fn check_ready(&self) -> anyhow::Result<()> {
        let response = self.http.get(format!("{}/readyz", self.url)).send().await;
        let response = response.context("the node is not running yet")?;
        anyhow::ensure!(response.status().is_success(), "{}", response.text().await?.trim());
        Ok(())
    }
}

async fn send<T: DeserializeOwned>(request: RequestBuilder) -> anyhow::Result<T> {
    let mut response = request.send().await.map_err(reqwest::Error::without_url)?;
    if !response.status().is_success() {
        return Err(ClientError::Status { code: response.status().as_u16() }.into());
    }
    let mut body = Zeroizing::new(Vec::new());
    while let Some(chunk) = response.chunk().await? {
        body.extend_from_slice(&chunk);
        anyhow::ensure!(body.len() <= REPLY_BYTES_MAX, "the reply is too large");
    }
    value(serde_json::from_slice(&body).context("the reply is not JSON")?)
}

/// Extracts the value or the error from a reply. The details of a parse error are discarded, because they could contain
/// a secret key.
fn value<T: DeserializeOwned>(mut reply: Value) -> anyhow::Result<T> {
    if let Some(message) = reply.pointer("/result/error/message").and_then(Value::as_str) {
        anyhow::bail!("{message}");
    }
    let value = reply.pointer_mut("/result/value").map(Value::take).unwrap_or_default();
    serde_json::from_value(value).ok().context("the reply has an unexpected format")
}
