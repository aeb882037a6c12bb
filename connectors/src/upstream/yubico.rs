//! Yubico validation servers (validation protocol 2.0).
//!
//! A server records the OTP and nonce before replying, so repeating the request to that server or one of its peers just
//! returns `REPLAYED_REQUEST`. Each server is therefore queried only once, and a slow request keeps running while the
//! next server is tried.

use std::sync::Arc;
use std::time::Duration;

use reqwest::Url;
use tessera_core::decision::facts::Answer;
use tessera_core::secret::SecretText;
use tessera_core::token::yubico_verdict;
use tokio::time::Instant;

use super::{LazyClient, SetupError, TIMEOUT, host_and_port, root_cause, spawn_with_timeout};
use crate::http::{Route, read_body};
use crate::tls::Trust;
use crate::upstream_health::{ServerHealth, ServerReply};

/// Delay before the request is also sent to the next server. This allows for a validation server waiting up to one
/// second for its peers.
const HEDGE_DELAY: Duration = Duration::from_millis(1500);
/// Maximum reply size in bytes. A typical reply is about 300 bytes.
const REPLY_BYTES_MAX: usize = 8 * 1024;
/// Nonce length before hex encoding. Old servers accept at most 32 characters.
const NONCE_BYTES: usize = 16;
/// Maximum length of a status. The longest one in the protocol has 21 characters.
const STATUS_LEN_MAX: usize = 40;

/// Validation failed without a result. The messages never contain the OTP.
#[derive(Debug, thiserror::Error)]
pub(crate) enum YubicoError {
    #[error(transparent)]
    Setup(#[from] SetupError),
    #[error("failed to get random bytes")]
    Entropy,
    #[error("yubico.url contains an invalid URL")]
    Url,
    #[error("the validation server replied with HTTP status {0}")]
    Status(u16),
    #[error("the validation server's reply is too long or not valid UTF-8")]
    Reply,
    #[error("the validation server at {0} replied {1}, so the OTP could not be verified")]
    Undecided(String, String),
    #[error("the reply from the validation server at {0} is not signed with yubico.secret")]
    Unsigned(String),
    #[error("the validation server at {server} cannot be reached: {problem}")]
    Unreachable { server: String, problem: String },
    #[error("no validation server responded")]
    NoResponse,
}

#[derive(Debug, Default)]
pub(crate) struct YubicoServers {
    client: LazyClient,
    health: Arc<ServerHealth>,
}

impl YubicoServers {
    /// Tries the servers in order until one accepts or rejects the OTP. If none does, returns the last error.
    pub(crate) async fn verify(
        &self,
        urls: &[String],
        client_id: &str,
        secret: &SecretText,
        otp: &SecretText,
    ) -> Result<Answer, YubicoError> {
        // The proxy environment variables apply, since Yubico's servers are on the internet.
        let client = self.client.get_or_build(&Trust::Public, Route::Environment)?;
        let nonce = nonce()?;
        let query = [("nonce", nonce.as_str()), ("otp", otp.expose()), ("id", client_id)];
        let mut servers = Vec::with_capacity(urls.len());
        for url in urls {
            let target = Url::parse_with_params(url, query).map_err(|_| YubicoError::Url)?;
            servers.push((self.health.key(host_and_port(url), None), target));
        }
        let max_wait = self.health.login_timeout(&servers, std::time::Instant::now());
        let (health, secret, otp) = (Arc::clone(&self.health), secret.clone(), otp.clone());
        let request_future = async move {
            let deadline = Instant::now() + TIMEOUT;
            let attempt = async |target: &Url| {
                let outcome = match validate(&client, target, deadline).await {
                    Ok(body) => yubico_verdict(&body, otp.expose(), &nonce, &secret)
                        .map(|is_correct| (is_correct, body.clone()))
                        .ok_or_else(|| inconclusive_error(&host_and_port(target.as_str()), &body)),
                    Err(error) => Err(error),
                };
                match outcome {
                    Ok((true, body)) => ServerReply::Accept(Ok(body)),
                    Ok((false, body)) => ServerReply::Reject(Ok(body)),
                    Err(error) => ServerReply::Inconclusive(Err(error)),
                }
            };
            let servers = health.sort_by_health(servers);
            let attempts = servers.iter().map(|(name, target)| (name, HEDGE_DELAY, attempt(target)));
            let response = health.query(attempts.collect(), false, is_response).await;
            response.unwrap_or(Err(YubicoError::NoResponse)).map(|body| Answer::Yubico { nonce, body })
        };
        spawn_with_timeout(request_future, max_wait).await.unwrap_or(Err(YubicoError::NoResponse))
    }

    pub(crate) fn down_count(&self, now: std::time::Instant) -> usize {
        self.health.down_count(now)
    }
}

const fn is_response(response: &Result<String, YubicoError>) -> bool {
    !matches!(response, Err(YubicoError::NoResponse | YubicoError::Unreachable { .. }))
}

/// Returns the body of the reply. Errors omit the URL, because it contains the OTP.
async fn validate(client: &reqwest::Client, target: &Url, deadline: Instant) -> Result<String, YubicoError> {
    let limit = deadline.saturating_duration_since(Instant::now());
    let response = match client.get(target.clone()).timeout(limit).send().await {
        Ok(response) if response.status().is_success() => response,
        Ok(response) => return Err(YubicoError::Status(response.status().as_u16())),
        Err(error) if error.is_connect() => {
            let server = host_and_port(target.as_str());
            return Err(YubicoError::Unreachable { server, problem: root_cause(&error) });
        }
        Err(_) => return Err(YubicoError::NoResponse),
    };
    let mut body = Vec::new();
    let is_whole =
        read_body(response, &mut body, REPLY_BYTES_MAX).await.map_err(|_| YubicoError::NoResponse)?;
    String::from_utf8(body).ok().filter(|_| is_whole).ok_or(YubicoError::Reply)
}

pub(super) fn inconclusive_error(server: &str, body: &str) -> YubicoError {
    let status =
        body.lines().find_map(|line| line.trim().strip_prefix("status=")).unwrap_or("without a status");
    match status {
        "OK" | "BAD_OTP" | "REPLAYED_OTP" => YubicoError::Unsigned(server.to_owned()),
        _ => {
            let is_plain = |ch: &char| ch.is_ascii_alphanumeric() || matches!(ch, '_' | ' ');
            let status = status.chars().filter(is_plain).take(STATUS_LEN_MAX).collect();
            YubicoError::Undecided(server.to_owned(), status)
        }
    }
}

fn nonce() -> Result<String, YubicoError> {
    let mut bytes = [0_u8; NONCE_BYTES];
    getrandom::fill(&mut bytes).map_err(|_| YubicoError::Entropy)?;
    Ok(data_encoding::HEXLOWER.encode(&bytes))
}
