//! Forwards logins to remote HTTP and RADIUS servers.

mod error;
pub(super) mod http;

use std::sync::Arc;
use std::time::Duration;

use reqwest::Url;
use serde_json::Value;
use tessera_core::decision::facts::{ForwardedLogin, RemoteReply, RemoteServer};
use tessera_core::decision::upstream_request::Endpoint;
use tokio::time::Instant;

pub(crate) use self::error::ForwardError;
use self::http::HttpServer;
use super::radius::{self, Outcome, Request, Server};
use super::{LazyClient, TIMEOUT, host_and_port, spawn_with_timeout};
use crate::http::Route;
use crate::tls::Trust;
use crate::upstream_health::{ServerHealth, ServerKey, ServerReply, UNRESPONSIVE_AFTER};

type ForwardResult = Result<RemoteReply, ForwardError>;

/// Forwarding state, shared with the tasks that send the requests.
#[derive(Debug, Default)]
pub(crate) struct ForwardServers {
    radius: ServerHealth,
    health: ServerHealth,
    verifying_client: LazyClient,
    insecure_client: LazyClient,
}

impl ForwardServers {
    /// Tries the servers in order until one accepts or rejects the login. Unresponsive servers are tried last.
    pub(crate) async fn forward(
        self: Arc<Self>,
        servers: &[RemoteServer],
        login: &ForwardedLogin,
    ) -> ForwardResult {
        let named: Vec<(ServerKey, RemoteServer)> =
            servers.iter().map(|server| (self.server_key(server), server.clone())).collect();
        // Never shorten a configured timeout: it means that the server is known to be slow.
        let max_wait = match login.timeout_seconds {
            Some(_) => Duration::MAX,
            None => self.health.login_timeout(&named, std::time::Instant::now()),
        };
        let login = login.clone();
        let query = async move { self.query(named, &login).await };
        spawn_with_timeout(query, max_wait).await.unwrap_or(Err(ForwardError::NoResponse))
    }

    pub(crate) fn down_count(&self, now: std::time::Instant) -> usize {
        self.health.down_count(now)
    }

    fn server_key(&self, server: &RemoteServer) -> ServerKey {
        match server {
            RemoteServer::Radius { host, port, secret, .. } => {
                self.health.key(format!("{host}:{port}"), Some(secret))
            }
            RemoteServer::Http { url, .. } => self.health.key(host_and_port(url), None),
        }
    }

    async fn query(&self, servers: Vec<(ServerKey, RemoteServer)>, login: &ForwardedLogin) -> ForwardResult {
        let timeout = login.timeout_seconds.map_or(TIMEOUT, Duration::from_secs);
        let deadline = Instant::now() + timeout;
        let share = timeout / u32::try_from(servers.len()).unwrap_or(u32::MAX).max(1);
        let servers = self.health.sort_by_health(servers);
        // Do not send hedged (overlapping) HTTP requests. If the servers belong to one cluster, the second would just
        // report that the OTP has already been used.
        let attempts = servers.iter().map(|(name, server)| {
            let is_http = matches!(server, RemoteServer::Http { .. });
            let delay = if is_http { timeout } else { share.max(UNRESPONSIVE_AFTER) };
            (name, delay, self.attempt(server, login, deadline))
        });
        let outcome = self.health.query(attempts.collect(), login.transaction.is_some(), is_response).await;
        outcome.unwrap_or(Err(ForwardError::NoResponse))
    }

    async fn attempt(
        &self,
        server: &RemoteServer,
        login: &ForwardedLogin,
        deadline: Instant,
    ) -> ServerReply<ForwardResult> {
        match server {
            RemoteServer::Http { url, verify_tls: verifies } => {
                match self.post(url, *verifies, login, deadline).await {
                    Err(error @ (ForwardError::Unreachable { .. } | ForwardError::Status(502 | 503))) => {
                        ServerReply::Inconclusive(Err(error))
                    }
                    Ok(reply) => classify_reply(reply),
                    Err(error) => ServerReply::Reject(Err(error)),
                }
            }
            RemoteServer::Radius {
                host,
                port,
                secret,
                nas_identifier,
                require_message_authenticator: signs,
            } => {
                let state = login.transaction.as_deref();
                let request = Request {
                    user: &login.user,
                    password: &login.pass,
                    state,
                    nas_identifier,
                    client: login.client,
                };
                let server = Server { host, port: *port, secret, must_sign: *signs };
                match radius::authenticate(&server, &self.radius, &request, deadline).await {
                    Ok(Outcome::Reply(reply)) => classify_reply(reply),
                    Ok(Outcome::NoResponse) => ServerReply::Inconclusive(Err(ForwardError::NoResponse)),
                    Ok(Outcome::Unsigned) => {
                        ServerReply::Inconclusive(Err(ForwardError::Unsigned(format!("{host}:{port}"))))
                    }
                    Err(error) => ServerReply::Reject(Err(error.into())),
                }
            }
        }
    }

    async fn post(
        &self,
        url: &str,
        verify_tls: bool,
        login: &ForwardedLogin,
        deadline: Instant,
    ) -> ForwardResult {
        let url = Url::parse(url).map_err(|_| ForwardError::Url)?;
        let client = if verify_tls {
            self.verifying_client.get_or_build(&Trust::System, Route::Direct)?
        } else {
            self.insecure_client.get_or_build(&Trust::Any, Route::Direct)?
        };
        let server = HttpServer { client, url, deadline };
        match server.forward(login).await {
            // LinOTP and privacyIDEA each lack the other's endpoints.
            Err(ForwardError::Status(404)) if login.http.endpoint != Endpoint::Check => {
                Ok(RemoteReply::Rejected)
            }
            reply => reply.map(RemoteReply::Http),
        }
    }
}

const fn is_response(decision: &ForwardResult) -> bool {
    !matches!(
        decision,
        Err(ForwardError::Timeout
            | ForwardError::MalformedReply
            | ForwardError::NoResponse
            | ForwardError::Unreachable { .. })
    )
}

/// Classifies a reply. A challenge is treated as an acceptance, because only a server that knows the user can issue a
/// challenge.
fn classify_reply(reply: RemoteReply) -> ServerReply<ForwardResult> {
    let is_reject = match &reply {
        RemoteReply::Accepted | RemoteReply::Challenged { .. } => false,
        RemoteReply::Rejected => true,
        RemoteReply::Http(body) => serde_json::from_str::<Value>(body).map_or(true, |reply| {
            reply.pointer("/result/value") != Some(&Value::Bool(true))
                && reply.pointer("/detail/transactionid").is_none()
                && reply.pointer("/detail/multi_challenge/0").is_none()
        }),
    };
    if is_reject { ServerReply::Reject(Ok(reply)) } else { ServerReply::Accept(Ok(reply)) }
}
