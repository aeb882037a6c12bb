//! Decrypts the secrets of the servers in a policy.

use crate::context::Context;
use crate::decision::facts::RemoteServer;
use crate::decision::upstream_request::ServiceAccount;
use crate::decision::{Refusal, Stop};
use crate::policy::forward_server::{SEAL_CONTEXT, Server, servers, service_account};
use crate::secret::url_password::UrlParts;
use crate::secret::{Purpose, SealError, Sealed, SecretText};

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
