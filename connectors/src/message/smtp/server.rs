//! The connection parameters of a mail server, read from a provider's settings.

use std::sync::Arc;
use std::time::Duration;

use lettre::Address;
use lettre::transport::smtp::authentication::Credentials;
use lettre::transport::smtp::extension::ClientId;
use rustls::ClientConfig;
use tessera_core::configuration::fields::Role;
use tessera_core::configuration::fields::provider::{OAUTH_URL, key_of};
use tessera_core::configuration::fields::transport;
use tessera_core::local_host::is_local;
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::secret::SecretText;
use tokio::time::Instant;

use crate::error::error_chain;
use crate::message::mime::sender;
use crate::message::settings::{Settings, as_text};
use crate::message::{ProviderError, refused_error};
use crate::tls::{client_config, client_config_with_identity};

const HOSTNAME_FILE: &str = "/proc/sys/kernel/hostname";

pub(super) struct Server {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) connect_timeout: Duration,
    pub(super) deadline: Instant,
    pub(super) helo_name: ClientId,
    pub(super) encryption: Encryption,
    /// The name of the setting that turns STARTTLS off.
    pub(super) tls_switch: &'static str,
    /// Empty for [`Login::Anonymous`].
    pub(super) user: String,
    pub(super) login: Login,
}

pub(super) enum Encryption {
    None,
    StartTls(Arc<ClientConfig>),
    Implicit(Arc<ClientConfig>),
}

pub(super) enum Login {
    Anonymous,
    Password(Credentials),
    Oauth,
}

/// Returns the EHLO name: the configured one, else the host name if it is fully qualified, else the sender's domain.
///
/// The library's default is `[127.0.0.1]`, which some servers reject, including Google's relay.
async fn ehlo_name(settings: &Settings, sender: &Address) -> ClientId {
    if let Some(name) = settings.text("HELLO_NAME") {
        return ClientId::Domain(name.to_owned());
    }
    let own = tokio::fs::read_to_string(HOSTNAME_FILE).await.unwrap_or_default();
    let is_qualified = |name: &&str| name.contains('.') && !name.starts_with("localhost");
    ClientId::Domain(Some(own.trim()).filter(is_qualified).unwrap_or_else(|| sender.domain()).to_owned())
}

impl Server {
    pub(super) async fn from_settings(settings: &Settings) -> Result<Self, ProviderError> {
        let key = |role| key_of(settings.class, role);
        let port_key = if settings.class == ProviderClass::SmtpSms { "mailserver_port" } else { "SMTP_PORT" };
        let server = settings.required(key(Role::Server))?;
        let (host, port) = match server.rsplit_once(':') {
            Some((host, port)) if !host.contains(':') => (host, port.parse().ok()),
            _ => (server, None),
        };
        let (encryption, default_port) = match settings.encryption() {
            transport::Encryption::None => (Encryption::None, 25),
            transport::Encryption::Implicit => (Encryption::Implicit(tls_config(settings).await?), 465),
            transport::Encryption::StartTls => {
                let port = if settings.is_on(key(Role::StartTls)) { 587 } else { 25 };
                (Encryption::StartTls(tls_config(settings).await?), port)
            }
        };
        let sender = sender(settings)?.email;
        let (user, login) = login(settings, &sender);
        if matches!((&login, &encryption), (Login::Oauth, Encryption::None)) && !is_local(host) {
            return Err(refused_error(format!(
                "OAuth requires {} or {}",
                key(Role::StartTls),
                key(Role::ImplicitTls)
            )));
        }
        Ok(Self {
            host: host.to_owned(),
            port: settings.port(port_key).or(port).unwrap_or(default_port),
            connect_timeout: settings.total_timeout,
            deadline: settings.deadline,
            helo_name: ehlo_name(settings, &sender).await,
            encryption,
            tls_switch: key(Role::StartTls),
            user,
            login,
        })
    }
}

/// Returns the user name and the login method. With OAuth, the user defaults to the sender.
fn login(settings: &Settings, sender: &Address) -> (String, Login) {
    match (settings.text(key_of(settings.class, Role::Account)), settings.text(OAUTH_URL.key)) {
        (user, Some(_)) => (user.unwrap_or_else(|| sender.as_ref()).to_owned(), Login::Oauth),
        (Some(user), None) => {
            let password =
                settings.value(key_of(settings.class, Role::Password)).map(as_text).unwrap_or_default();
            (user.to_owned(), Login::Password(Credentials::new(user.to_owned(), password)))
        }
        (None, None) => (String::new(), Login::Anonymous),
    }
}

/// Builds the TLS configuration. An unusable client certificate is an error when testing the provider, but not when
/// sending a message for a login, because the server may not require the certificate.
async fn tls_config(settings: &Settings) -> Result<Arc<ClientConfig>, ProviderError> {
    let trusted = settings.trust_setting().await?;
    let config = settings.identity().await.and_then(|identity| {
        client_config_with_identity(&trusted, identity.as_ref().map(SecretText::expose))
            .map_err(|error| refused_error(error_chain(&error)))
    });
    match config {
        Err(problem) if !settings.is_test => {
            let config = client_config(&trusted).map_err(refused_error)?;
            tracing::warn!(%problem, "failed to load the client certificate; connecting without it");
            Ok(Arc::new(config))
        }
        config => config.map(Arc::new),
    }
}
