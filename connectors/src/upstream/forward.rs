//! Forwards logins to remote HTTP and RADIUS servers.

use std::sync::{Arc, Mutex, PoisonError};

use reqwest::Url;
use serde_json::Value;
use tessera_core::facts::{ForwardedLogin, RemoteReply, RemoteServer};
use tokio::time::Instant;

use super::radius::{self, Known, Outcome, RadiusError, Request, Server};
use super::{TIMEOUT, answer_of, last_cause, place_of};
use crate::heard::{Heard, Name, SILENCE, Said};
use crate::tls::{Trust, TrustError};

/// Maximum reply size in bytes.
const REPLY_MAX: usize = 64 * 1024;

/// Forwarding failed. The messages contain no passwords or secrets.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ForwardError {
    #[error(transparent)]
    Tls(#[from] TrustError),
    #[error("failed to set up the HTTP client")]
    Client(#[source] reqwest::Error),
    #[error("forward_server contains an invalid URL")]
    Url,
    #[error("the server replied with HTTP status {0}")]
    Status(u16),
    #[error("the server's reply is too long or not valid UTF-8")]
    Reply,
    #[error("the server did not reply in time")]
    Cut,
    #[error("RADIUS server")]
    Radius(#[from] RadiusError),
    #[error("{server} cannot be reached: {problem}")]
    Unreachable { server: String, problem: String },
    #[error(
        "ignored the reply of RADIUS server {0}: it has no Message-Authenticator and may be forged (CVE-2024-3596)"
    )]
    Unsigned(String),
    #[error("no server can be reached")]
    Silent,
}

type Decision = Result<RemoteReply, ForwardError>;

/// Forwarding state, shared with the tasks that send the requests.
#[derive(Debug, Default)]
pub(crate) struct ForwardServers(Arc<Servers>);

impl ForwardServers {
    /// Tries the servers in order until one accepts or rejects the login. Unresponsive servers are tried last.
    pub(crate) async fn ask(&self, servers: &[RemoteServer], login: &ForwardedLogin) -> Decision {
        let all = Arc::clone(&self.0);
        let named: Vec<(Name, RemoteServer)> =
            servers.iter().map(|server| (all.name_of(server), server.clone())).collect();
        let patience = all.heard.patience(&named, std::time::Instant::now());
        let login = login.clone();
        let asking = async move { all.ask(named, &login).await };
        answer_of(asking, patience).await.unwrap_or(Err(ForwardError::Silent))
    }

    /// Returns the number of servers that are down.
    pub(crate) fn count_down(&self, now: std::time::Instant) -> usize {
        self.0.heard.count_down(now)
    }
}

/// Lazily created HTTP clients, and server health.
#[derive(Debug, Default)]
struct Servers {
    radius: Known,
    heard: Heard,
    verifying: Mutex<Option<reqwest::Client>>,
    trusting: Mutex<Option<reqwest::Client>>,
}

impl Servers {
    fn name_of(&self, server: &RemoteServer) -> Name {
        match server {
            RemoteServer::Radius { host, port, secret, .. } => {
                self.heard.name(format!("{host}:{port}"), Some(secret))
            }
            RemoteServer::Http { url, .. } => self.heard.name(place_of(url), None),
        }
    }

    async fn ask(&self, servers: Vec<(Name, RemoteServer)>, login: &ForwardedLogin) -> Decision {
        let end = Instant::now() + TIMEOUT;
        let share = TIMEOUT / u32::try_from(servers.len()).unwrap_or(u32::MAX).max(1);
        let servers = self.heard.in_order(servers);
        // Do not hedge HTTP requests: another node of the same cluster would only report that the OTP is already used.
        let attempts = servers.iter().map(|(name, server)| {
            let is_http = matches!(server, RemoteServer::Http { .. });
            (name, if is_http { TIMEOUT } else { share.max(SILENCE) }, self.attempt(server, login, end))
        });
        let decided = self.heard.ask(attempts.collect(), login.transaction.is_some(), was_heard).await;
        decided.unwrap_or(Err(ForwardError::Silent))
    }

    async fn attempt(&self, server: &RemoteServer, login: &ForwardedLogin, end: Instant) -> Said<Decision> {
        match server {
            RemoteServer::Http { url, verifies } => match self.post(url, *verifies, login, end).await {
                Err(error @ (ForwardError::Unreachable { .. } | ForwardError::Status(502 | 503))) => {
                    Said::Nothing(Err(error))
                }
                Ok(reply) => said(reply),
                Err(error) => Said::No(Err(error)),
            },
            RemoteServer::Radius { host, port, secret, nas_identifier, signs } => {
                let state = login.transaction.as_deref();
                let request = Request { user: &login.user, password: &login.pass, state, nas_identifier };
                let server = Server { host, port: *port, secret, signs: *signs };
                match radius::ask(&server, &self.radius, &request, end).await {
                    Ok(Outcome::Reply(reply)) => said(reply),
                    Ok(Outcome::Silence) => Said::Nothing(Err(ForwardError::Silent)),
                    Ok(Outcome::Unsigned) => {
                        Said::Nothing(Err(ForwardError::Unsigned(format!("{host}:{port}"))))
                    }
                    Err(error) => Said::No(Err(error.into())),
                }
            }
        }
    }

    async fn post(&self, url: &str, verifies: bool, login: &ForwardedLogin, end: Instant) -> Decision {
        let url = Url::parse(url).map_err(|_| ForwardError::Url)?;
        // A login by serial names no user.
        let user = Some(("user", login.user.as_str())).filter(|(_, user)| !user.is_empty());
        let own = user.into_iter().chain([("pass", login.pass.expose())]);
        let others = login.parameters.iter().map(|(name, text)| (name.as_str(), text.as_str()));
        let form: Vec<(&str, &str)> = own.chain(others).collect();
        let server = url.host_str().unwrap_or_default().to_owned();
        let limit = end.saturating_duration_since(Instant::now());
        let sent = self.client(verifies)?.post(url).timeout(limit).form(&form).send().await;
        match sent {
            Ok(response) => read(response).await.map(RemoteReply::Http),
            Err(error) if error.is_connect() => {
                Err(ForwardError::Unreachable { server, problem: last_cause(&error) })
            }
            Err(_) => Err(ForwardError::Cut),
        }
    }

    fn client(&self, verifies: bool) -> Result<reqwest::Client, ForwardError> {
        let place = if verifies { &self.verifying } else { &self.trusting };
        let mut kept = place.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(client) = &*kept {
            return Ok(client.clone());
        }
        let client = super::client(if verifies { Trust::System } else { Trust::Anybody })?
            .no_proxy()
            .build()
            .map_err(|error| ForwardError::Client(error.without_url()))?;
        *kept = Some(client.clone());
        Ok(client)
    }
}

const fn was_heard(decision: &Decision) -> bool {
    !matches!(decision, Err(ForwardError::Cut | ForwardError::Silent | ForwardError::Unreachable { .. }))
}

/// Classifies a reply. A challenge counts as an accept, since only a server that knows the login can issue one.
fn said(reply: RemoteReply) -> Said<Decision> {
    let is_no = match &reply {
        RemoteReply::Accepted | RemoteReply::Challenged { .. } => false,
        RemoteReply::Rejected => true,
        RemoteReply::Http(body) => serde_json::from_str::<Value>(body).map_or(true, |reply| {
            reply.pointer("/result/value") != Some(&Value::Bool(true))
                && reply.pointer("/detail/transactionid").is_none()
        }),
    };
    if is_no { Said::No(Ok(reply)) } else { Said::Yes(Ok(reply)) }
}

async fn read(mut response: reqwest::Response) -> Result<String, ForwardError> {
    if response.status().as_u16() != 200 {
        return Err(ForwardError::Status(response.status().as_u16()));
    }
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|_| ForwardError::Cut)? {
        body.extend_from_slice(&chunk);
        if body.len() > REPLY_MAX {
            return Err(ForwardError::Reply);
        }
    }
    String::from_utf8(body).map_err(|_| ForwardError::Reply)
}
