//! SMTP sessions: connection limits, authentication and the mail transaction.

#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod reply;
mod server;
mod transport;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use data_encoding::BASE64;
use lettre::Address;
use lettre::address::Envelope;
use lettre::transport::smtp::Error;
use lettre::transport::smtp::authentication::{DEFAULT_MECHANISMS, Mechanism};
use lettre::transport::smtp::client::AsyncSmtpConnection;
use lettre::transport::smtp::commands::{Data, Mail, Noop, Rcpt};
use lettre::transport::smtp::extension::{Extension, MailBodyParameter, MailParameter};
use parking_lot::Mutex;
use tessera_core::configuration::fields::provider::MAX_CONNECTIONS;
use tessera_core::secret::SecretText;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{timeout, timeout_at};

use self::reply::{Stage, classify_at, classify_error};
use self::server::{Login, Server};
use self::transport::connect;
use super::oauth::TokenCache;
use super::retry::ATTEMPT_TIME_MIN;
use super::settings::Settings;
use super::{Concern, ProviderError, refused_error, rejection};

/// The timeout for QUIT. It is short because a connection counts towards the connection limit until it is closed.
const QUIT_TIMEOUT: Duration = Duration::from_millis(500);
/// Maximum length of an SMTP command line (RFC 5321, section 4.5.3.1.4).
const COMMAND_BYTES_MAX: usize = 512;
/// The reply code of a SASL challenge.
const AUTH_CHALLENGE_CODE: u16 = 334;

/// The state that this node's SMTP sessions share.
#[derive(Debug, Default)]
pub(super) struct Client {
    connection_limits: Mutex<BTreeMap<Account, Arc<Semaphore>>>,
    tokens: TokenCache,
}

/// An SMTP account. Providers that use the same account share one connection limit.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Account {
    host: String,
    port: u16,
    user: String,
    limit: u16,
}

/// What to do after logging in.
#[derive(Clone, Copy)]
enum Task<'a> {
    Submit(&'a Envelope, &'a [u8]),
    Probe,
}

impl Client {
    /// Submits an e-mail and returns the server's reply.
    pub(super) async fn submit(
        &self,
        settings: &Settings,
        envelope: &Envelope,
        source: &[u8],
    ) -> Result<String, ProviderError> {
        self.run_within_connection_limit(settings, Task::Submit(envelope, source)).await
    }

    /// Tests whether the server is reachable with the configured encryption and credentials.
    pub(super) async fn probe(&self, settings: &Settings) -> Result<(), ProviderError> {
        self.run_within_connection_limit(settings, Task::Probe).await.map(drop)
    }

    /// Runs a session as soon as the connection limit allows it.
    async fn run_within_connection_limit(
        &self,
        settings: &Settings,
        task: Task<'_>,
    ) -> Result<String, ProviderError> {
        let server = Server::from_settings(settings).await?;
        let limit = self.connection_limit(settings, &server);
        let session = |permit| Box::pin(self.run_session(settings, &server, task, permit));
        if let Ok(permit) = Arc::clone(&limit).try_acquire_owned() {
            return session(permit).await;
        }
        // Time spent waiting in the local queue does not indicate a server problem, so these timeouts must not mark the
        // provider as down.
        let busy = || {
            ProviderError::Busy(
                "timed out because all connections were in use (MAX_CONNECTIONS)".to_owned(),
                Concern::Account,
            )
        };
        let Ok(Ok(permit)) = timeout_at(settings.deadline - ATTEMPT_TIME_MIN, limit.acquire_owned()).await
        else {
            return Err(busy());
        };
        timeout_at(settings.deadline, session(permit)).await.unwrap_or_else(|_| Err(busy()))
    }

    fn connection_limit(&self, settings: &Settings, server: &Server) -> Arc<Semaphore> {
        let limit = settings.port_or_default(MAX_CONNECTIONS.key).max(1);
        let account =
            Account { host: server.host.clone(), port: server.port, user: server.user.clone(), limit };
        let mut limits = self.connection_limits.lock();
        // Keep only the accounts that are in use.
        limits.retain(|_, semaphore| Arc::strong_count(semaphore) > 1);
        Arc::clone(limits.entry(account).or_insert_with(|| Arc::new(Semaphore::new(limit.into()))))
    }

    async fn run_session(
        &self,
        settings: &Settings,
        server: &Server,
        task: Task<'_>,
        permit: OwnedSemaphorePermit,
    ) -> Result<String, ProviderError> {
        let mut connection = match &server.login {
            Login::Anonymous => connect(server).await?,
            Login::Password(credentials) => {
                let mut connection = connect(server).await?;
                connection.auth(DEFAULT_MECHANISMS, credentials).await.map_err(classify_error)?;
                connection
            }
            Login::Oauth => self.connect_with_oauth(settings, server).await?,
        };
        let result = match task {
            Task::Submit(envelope, source) => mail_transaction(&mut connection, envelope, source).await,
            Task::Probe => connection.command(Noop).await.map(|_| String::new()).map_err(classify_error),
        };
        // The result is already known, so send QUIT in the background.
        tokio::spawn(async move {
            let _ = timeout(QUIT_TIMEOUT, connection.abort()).await;
            drop((connection, permit));
        });
        result
    }

    /// Connects and logs in with an access token. A cached token may have been revoked, so a rejected token is replaced
    /// and the login is retried once.
    async fn connect_with_oauth(
        &self,
        settings: &Settings,
        server: &Server,
    ) -> Result<AsyncSmtpConnection, ProviderError> {
        let mut is_first_try = true;
        loop {
            let token = self.tokens.get(settings).await?;
            let mut connection = connect(server).await?;
            if !connection.server_info().supports_auth_mechanism(Mechanism::Xoauth2) {
                return Err(refused_error("the server does not offer XOAUTH2"));
            }
            let response = format!("user={}\x01auth=Bearer {}\x01\x01", server.user, token.secret.expose());
            let response = SecretText::new(BASE64.encode(SecretText::new(response).expose().as_bytes()));
            let Err(error) = xoauth2(&mut connection, &response).await else { return Ok(connection) };
            if error.is_permanent() {
                self.tokens.invalidate(settings, &token).await;
                if token.was_cached && is_first_try {
                    is_first_try = false;
                    continue;
                }
            }
            return Err(classify_error(error).without(response.expose()).without(token.secret.expose()));
        }
    }
}

async fn xoauth2(connection: &mut AsyncSmtpConnection, response: &SecretText) -> Result<(), Error> {
    let mut line = SecretText::new(format!("AUTH XOAUTH2 {}\r\n", response.expose()));
    // A response that does not fit into the command is sent separately (RFC 4954, section 4).
    if line.expose().len() > COMMAND_BYTES_MAX {
        connection.command("AUTH XOAUTH2\r\n").await?;
        line = SecretText::new(format!("{}\r\n", response.expose()));
    }
    // Some servers describe an authentication failure in a SASL challenge, and send the error code only after the
    // client has sent an empty response.
    if connection.command(line.expose()).await?.has_code(AUTH_CHALLENGE_CODE) {
        connection.command("\r\n").await?;
    }
    Ok(())
}

/// Runs a mail transaction (RFC 5321, section 3.3). Unlike the library's version, does not wait for the reply to QUIT.
async fn mail_transaction(
    connection: &mut AsyncSmtpConnection,
    envelope: &Envelope,
    source: &[u8],
) -> Result<String, ProviderError> {
    let mut parameters = Vec::new();
    let is_ascii = |address: &Address| AsRef::<str>::as_ref(address).is_ascii();
    if !envelope.from().into_iter().chain(envelope.to()).all(is_ascii) {
        if !connection.server_info().supports_feature(Extension::SmtpUtfEight) {
            let concern =
                if envelope.from().is_none_or(is_ascii) { Concern::Unclear } else { Concern::Account };
            return Err(rejection(concern, "the server does not accept non-ASCII addresses"));
        }
        parameters.push(MailParameter::SmtpUtfEight);
    }
    if !source.is_ascii() {
        if !connection.server_info().supports_feature(Extension::EightBitMime) {
            return Err(rejection(Concern::Unclear, "the server does not accept non-ASCII messages"));
        }
        parameters.push(MailParameter::Body(MailBodyParameter::EightBitMime));
    }
    connection.command(Mail::new(envelope.from().cloned(), parameters)).await.map_err(classify_error)?;
    for recipient in envelope.to() {
        connection
            .command(Rcpt::new(recipient.clone(), Vec::new()))
            .await
            .map_err(|error| classify_at(Stage::Recipient, error))?;
    }
    connection.command(Data).await.map_err(|error| classify_at(Stage::Message, error))?;
    let reply = connection.message(source).await.map_err(|error| classify_at(Stage::Message, error))?;
    Ok(format!("{} {}", reply.code(), reply.message().collect::<Vec<_>>().join("\n")))
}
