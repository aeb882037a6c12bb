//! Which server checks a user's logins, and the secrets that it needs.
//!
//! A policy with both `forward_server` and `forward_learn` runs a migration side by side. It outranks the forwarding
//! that was copied from the old server, which applies that itself. Otherwise each server would keep its own counters.

use crate::decide::directory::user::KnownUser;
use crate::decide::policy_lookup::{PolicyTarget, subject, value};
use crate::decide::prelude::*;
use crate::decision::facts::RemoteServer;
use crate::decision::upstream_request::ServiceAccount;
use crate::policy::PolicySet;
use crate::policy::catalogue::Action;
use crate::policy::catalogue::authentication::{
    FORWARD_LEARN, FORWARD_ON_NO_TOKEN, FORWARD_PUSH, FORWARD_SECONDS_MAX, FORWARD_SERVER, FORWARD_TIMEOUT,
};
use crate::policy::forward_server::{SEAL_CONTEXT, Server, servers, service_account};
use crate::policy::value::ActionValue;
use crate::secret::url_password::UrlParts;
use crate::secret::{SealError, Sealed};
use crate::user::PolicyName;

pub(crate) struct Forwarding {
    pub(crate) urls: Box<str>,
    pub(crate) timeout_seconds: Option<i64>,
    pub(crate) is_only_without_token: bool,
    pub(crate) learns: bool,
    /// Whether the server asks for a push, so that it accepts no login without a second factor.
    pub(crate) pushes: bool,
}

/// Returns `None` if no policy names a server for this login.
pub(crate) fn find(cx: &mut Context<'_>, user: &KnownUser) -> Result<Option<Forwarding>, Stop> {
    let (configuration, target) = (cx.view.configuration(), PolicyTarget::user(user));
    let policies = &configuration.policies;
    if !policies.may_set(FORWARD_SERVER.scope, FORWARD_SERVER.name) {
        return Ok(None);
    }
    let subject = subject(cx, target)?;
    let mut turned_on_by = |action| -> Result<_, Stop> {
        Ok(policies.value(action, &subject, cx)?.filter(|found| found.value).map(|found| found.policy))
    };
    let (learner, mut limiter) = (turned_on_by(&FORWARD_LEARN)?, turned_on_by(&FORWARD_ON_NO_TOKEN)?);
    let pusher = turned_on_by(&FORWARD_PUSH)?;
    let own_urls = learner.as_ref().and_then(|name| value_in(policies, name, &FORWARD_SERVER));
    let mut timeout_seconds = None;
    if own_urls.is_some() {
        timeout_seconds = learner.as_ref().and_then(|name| value_in(policies, name, &FORWARD_TIMEOUT));
        // An operator's own switch still applies, for example to move a few users over first.
        limiter.take_if(|name| {
            Some(&*name) != learner.as_ref()
                && (value_in(policies, name, &FORWARD_SERVER).is_some()
                    || cx.view.untracked_state().record(&Key::MigratedPolicy(name.clone())).is_some())
        });
    }
    let urls = if own_urls.is_some() { own_urls } else { value(cx, &FORWARD_SERVER, target)? };
    let Some(urls) = urls else { return Ok(None) };
    // Another policy's server may be content with a password.
    let pusher = pusher.filter(|name| value_in(policies, name, &FORWARD_SERVER).as_ref() == Some(&urls));
    if let Some(name) = &pusher {
        timeout_seconds = value_in(policies, name, &FORWARD_TIMEOUT).or(Some(FORWARD_SECONDS_MAX));
    } else if timeout_seconds.is_none() {
        timeout_seconds = value(cx, &FORWARD_TIMEOUT, target)?;
    }
    let (is_only_without_token, learns) = (limiter.is_some(), learner.is_some());
    Ok(Some(Forwarding { urls, timeout_seconds, is_only_without_token, learns, pushes: pusher.is_some() }))
}

fn value_in<T: ActionValue>(policies: &PolicySet, policy: &PolicyName, action: &Action<T>) -> Option<T> {
    T::read(policies.get(policy)?.parsed_actions().ok()?.get(action.name)?)
}

/// Returns the servers with decrypted secrets, skipping any whose secret is missing or was encrypted by another
/// cluster.
pub(crate) fn usable_servers(cx: &mut Context<'_>, urls: &str) -> Result<Vec<RemoteServer>, Stop> {
    let configuration = cx.view.configuration();
    let nas_identifier = configuration.settings.radius_nas_identifier();
    let mut usable = Vec::new();
    for server in servers(urls) {
        usable.push(match server {
            Server::Http { url, verify_tls, password: None } => RemoteServer::Http { url, verify_tls },
            Server::Http { url, verify_tls, password: Some(sealed) } => {
                let Some(password) = decrypt_secret(cx, &sealed, &url)? else { continue };
                let url =
                    UrlParts::parse(&url).map_or(url.clone(), |parts| parts.with_password(password.expose()));
                RemoteServer::Http { url, verify_tls }
            }
            Server::Radius { host, port, secret, require_message_authenticator } => {
                let Some(sealed) = secret else {
                    cx.note(&format!("RADIUS server {host} has no secret"));
                    continue;
                };
                let Some(secret) = decrypt_secret(cx, &sealed, &format!("RADIUS server {host}"))? else {
                    continue;
                };
                let nas_identifier = nas_identifier.to_owned();
                RemoteServer::Radius { host, port, secret, nas_identifier, require_message_authenticator }
            }
        });
    }
    Ok(usable)
}

/// Decrypts a server's secret. Returns `None` if it was encrypted by another cluster.
fn decrypt_secret(cx: &mut Context<'_>, sealed: &Sealed, server: &str) -> Result<Option<SecretText>, Stop> {
    match cx.facts.keyring.open(Purpose::Policy, SEAL_CONTEXT, sealed) {
        Ok(plaintext) => Ok(Some(SecretText::new(String::from_utf8_lossy(&plaintext).into_owned()))),
        Err(SealError::Corrupt(_)) => {
            cx.note(&format!("failed to decrypt the secret of {server}"));
            Ok(None)
        }
        Err(error @ SealError::UnknownKey(_)) => Err(error.into()),
    }
}

/// Returns the first service account, and the URLs that have it. No other server may receive its password.
pub(crate) fn find_service_account(
    cx: &mut Context<'_>,
    urls: &str,
) -> Result<Option<(ServiceAccount, String)>, Stop> {
    let (mut first, mut matching) = (None, Vec::new());
    for url in urls.split_whitespace() {
        let Some((name, sealed)) = service_account(url) else { continue };
        let password = decrypt_secret(cx, &sealed, "the service account")?
            .ok_or_else(|| Refusal::Unavailable("failed to decrypt the secret in forward_server".into()))?;
        let account = ServiceAccount { name, password };
        if *first.get_or_insert_with(|| account.clone()) == account {
            matching.push(url);
        }
    }
    Ok(first.map(|account| (account, matching.join(" "))))
}
