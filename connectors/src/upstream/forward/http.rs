//! Requests to a server with LinOTP's or privacyIDEA's API.

use std::collections::BTreeMap;

use reqwest::header::{AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use reqwest::{Client, RequestBuilder, Response, Url};
use serde_json::{Value, json};
use tessera_core::decision::facts::ForwardedLogin;
use tessera_core::decision::upstream_request::{Endpoint, ServiceAccount};
use tokio::time::Instant;

use super::error::ForwardError;
use crate::http::read_body;
use crate::upstream::root_cause;

/// privacyIDEA's challenges contain several images for each security key.
const REPLY_BYTES_MAX: usize = 1024 * 1024;

/// privacyIDEA's codes for a failed HSM, database, server or resolver. It sends them as client errors too.
const OUTAGE_CODES: [i64; 4] = [707, 902, 903, 907];

pub(super) struct HttpServer {
    pub(super) client: Client,
    /// The URL that checks logins.
    pub(super) url: Url,
    pub(super) deadline: Instant,
}

impl HttpServer {
    pub(super) async fn forward(&self, login: &ForwardedLogin) -> Result<String, ForwardError> {
        // Omit the `user` parameter for a login by token serial, which has no user name.
        let user = Some(("user", login.user.as_str())).filter(|(_, user)| !user.is_empty());
        let own = user.into_iter().chain([("pass", login.pass.expose())]);
        let others = login.parameters.iter().map(|(name, text)| (name.as_str(), text.as_str()));
        let client = login.client.map(|address| address.to_string());
        let others: Vec<_> = others.chain(client.as_deref().map(|address| ("client", address))).collect();
        let mut fields: Vec<(&str, &str)> = own.chain(others.clone()).collect();
        let mut request = match &login.http.endpoint {
            Endpoint::Check if is_ambiguous(login) && self.is_privacyidea().await? => {
                self.post_json(self.url.clone(), &fields)
            }
            Endpoint::Check => self.client.post(self.url.clone()).form(&fields),
            Endpoint::CheckStatus => self.client.post(self.sibling("check_status")?).form(&fields),
            Endpoint::PollTransaction => self.poll(&others)?,
            Endpoint::OfflineRefill(token) => {
                fields.push(("refilltoken", token.expose()));
                self.post_json(self.sibling("offlinerefill")?, &fields)
            }
            Endpoint::TriggerChallenge(account) => {
                let session = self.sign_in(account).await?;
                self.post_json(self.sibling("triggerchallenge")?, &fields).header(AUTHORIZATION, session)
            }
        };
        for (name, value) in &login.http.headers {
            request = request.header(*name, value.as_slice());
        }
        self.send(request).await
    }

    fn sibling(&self, path: &str) -> Result<Url, ForwardError> {
        self.url.join(path).map_err(|_| ForwardError::Url)
    }

    fn post_json(&self, url: Url, fields: &[(&str, &str)]) -> RequestBuilder {
        let body = json!(fields.iter().copied().collect::<BTreeMap<_, _>>()).to_string();
        self.client.post(url).header(CONTENT_TYPE, "application/json").body(body)
    }

    fn poll(&self, fields: &[(&str, &str)]) -> Result<RequestBuilder, ForwardError> {
        let mut url = self.sibling("polltransaction")?;
        url.query_pairs_mut().extend_pairs(fields);
        Ok(self.client.get(url))
    }

    /// Recognizes privacyIDEA by an endpoint that only it has, because other servers may not read JSON.
    async fn is_privacyidea(&self) -> Result<bool, ForwardError> {
        if !self.url.path().ends_with("/validate/check") {
            return Ok(false);
        }
        match self.send(self.poll(&[("transaction_id", "0")])?).await {
            Ok(body) => Ok(parse(&body).pointer("/detail/challenge_status").is_some()),
            Err(error @ (ForwardError::Unreachable { .. } | ForwardError::Timeout)) => Err(error),
            Err(_) => Ok(false),
        }
    }

    async fn sign_in(&self, account: &ServiceAccount) -> Result<HeaderValue, ForwardError> {
        let fields = [("username", account.name.as_str()), ("password", account.password.expose())];
        let reply = parse(&self.send(self.post_json(self.sibling("../auth")?, &fields)).await?);
        let token = reply.pointer("/result/value/token").and_then(Value::as_str);
        let mut session =
            token.and_then(|token| HeaderValue::from_str(token).ok()).ok_or(ForwardError::ServiceAccount)?;
        session.set_sensitive(true);
        Ok(session)
    }

    async fn send(&self, request: RequestBuilder) -> Result<String, ForwardError> {
        let limit = self.deadline.saturating_duration_since(Instant::now());
        let response = match request.timeout(limit).send().await {
            Ok(response) => response,
            Err(error) if error.is_connect() => {
                let server = self.url.host_str().unwrap_or_default().to_owned();
                return Err(ForwardError::Unreachable { server, problem: root_cause(&error) });
            }
            Err(error) => return Err(transfer_error(&error)),
        };
        match response.status().as_u16() {
            200 => read(response).await,
            status @ (400 | 401 | 403) => read(response)
                .await
                .ok()
                .filter(|body| is_rejection(body))
                .ok_or(ForwardError::Status(status)),
            status => Err(ForwardError::Status(status)),
        }
    }
}

/// Returns true if decoding a form twice, as privacyIDEA's API does for most user agents, could change the login.
fn is_ambiguous(login: &ForwardedLogin) -> bool {
    let is_plugin = !login.http.headers.is_empty();
    [login.user.as_str(), login.pass.expose()]
        .iter()
        .any(|text| text.contains('%') || (is_plugin && text.contains('+')))
}

fn parse(body: &str) -> Value {
    serde_json::from_str(body).unwrap_or_default()
}

/// Returns true if the body of a client error is a decision of privacyIDEA, such as a policy's denial.
pub(in crate::upstream) fn is_rejection(body: &str) -> bool {
    let reply = parse(body);
    let code = reply.pointer("/result/error/code").and_then(Value::as_i64);
    reply.pointer("/result/status") == Some(&Value::Bool(false))
        && code.is_some_and(|code| code > 0 && !OUTAGE_CODES.contains(&code))
}

fn transfer_error(error: &reqwest::Error) -> ForwardError {
    if error.is_timeout() { ForwardError::Timeout } else { ForwardError::MalformedReply }
}

async fn read(response: Response) -> Result<String, ForwardError> {
    let mut body = Vec::new();
    let is_whole =
        read_body(response, &mut body, REPLY_BYTES_MAX).await.map_err(|error| transfer_error(&error))?;
    String::from_utf8(body).ok().filter(|_| is_whole).ok_or(ForwardError::Reply)
}
