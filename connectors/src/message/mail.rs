//! SMTP delivery of e-mails, and of SMS through an e-mail gateway.

use std::path::Path;
use std::time::Duration;

use lettre::address::Envelope;
use lettre::message::Mailbox;
use lettre::transport::smtp::Error;
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{AsyncSmtpConnection, Certificate, CertificateStore, TlsParameters};
use lettre::transport::smtp::commands::{Data, Mail, Rcpt};
use lettre::transport::smtp::extension::{ClientId, Extension, MailBodyParameter, MailParameter};
use lettre::{Address, Message};
use tessera_core::message::template::{Headers, MailText, MessageValues};
use tessera_core::secret::SecretText;
use tokio::time::timeout;

use super::mime::{encode_mail, mailbox, new_message_id, plain_mail, with_ascii_domain};
use super::settings::{Settings, TrustSetting, as_text};
use super::{ProviderError, mail_template, refused};

/// Default sender, whose domain is used in EHLO.
const DEFAULT_SENDER: &str = "linotp@example.com";
const HOSTNAME_FILE: &str = "/proc/sys/kernel/hostname";

const QUIT_TIMEOUT: Duration = Duration::from_secs(5);

/// Connection parameters of an SMTP server.
struct Server {
    host: String,
    port: u16,
    connect: Duration,
    hello: ClientId,
    /// Parameters for implicit TLS, as opposed to STARTTLS.
    implicit_tls: Option<TlsParameters>,
    start_tls: Option<TlsParameters>,
    login: Option<Credentials>,
}

/// The names of the SMTP settings, which differ between e-mail providers and SMS-by-e-mail providers.
struct SettingNames {
    server: &'static str,
    port: &'static str,
    user: &'static str,
    password: &'static str,
    start_tls: &'static str,
    use_ssl: &'static str,
    sender: &'static str,
}

const EMAIL: SettingNames = SettingNames {
    server: "SMTP_SERVER",
    port: "SMTP_PORT",
    user: "SMTP_USER",
    password: "SMTP_PASSWORD",
    start_tls: "START_TLS",
    use_ssl: "USE_SSL",
    sender: "EMAIL_FROM",
};

const SMS: SettingNames = SettingNames {
    server: "mailserver",
    port: "mailserver_port",
    user: "mailuser",
    password: "mailpassword",
    start_tls: "start_tls",
    use_ssl: "use_ssl",
    sender: "mailsender",
};

/// Returns the EHLO name: the configured one, else the host name if it is fully qualified, else the sender's domain.
///
/// The library's default is `[127.0.0.1]`, which some servers reject, including Google's relay.
async fn ehlo_name(settings: &Settings, names: &SettingNames) -> ClientId {
    if let Some(name) = settings.text("HELLO_NAME") {
        return ClientId::Domain(name.to_owned());
    }
    let own = tokio::fs::read_to_string(HOSTNAME_FILE).await.unwrap_or_default();
    let is_qualified = |name: &&str| name.contains('.') && !name.starts_with("localhost");
    if let Some(name) = Some(own.trim()).filter(is_qualified) {
        return ClientId::Domain(name.to_owned());
    }
    let sender = mailbox(settings.text(names.sender).unwrap_or(DEFAULT_SENDER));
    sender.map_or_else(|_| ClientId::default(), |sender| ClientId::Domain(sender.email.domain().to_owned()))
}

async fn server(settings: &Settings, names: &SettingNames) -> Result<Server, ProviderError> {
    let server = settings.required(names.server)?;
    let (host, port) = match server.rsplit_once(':') {
        Some((host, port)) if !host.contains(':') => (host, port.parse().ok()),
        _ => (server, None),
    };
    let (use_ssl, start_tls) = (settings.is_on(names.use_ssl), settings.is_on(names.start_tls));
    let default_port = if use_ssl {
        465
    } else if start_tls {
        587
    } else {
        25
    };
    let (mut smtps_params, mut starttls_params) = (None, None);
    if use_ssl || start_tls {
        if ["CERTFILE", "certfile"].iter().any(|name| settings.text(name).is_some()) {
            return Err(refused("client certificates are not supported for SMTP; remove CERTFILE"));
        }
        let parameters = tls_parameters(host, &settings.trust_setting().await?).map_err(refused)?;
        if use_ssl {
            smtps_params = Some(parameters);
        } else {
            starttls_params = Some(parameters);
        }
    }
    let login = settings.text(names.user).map(|user| {
        let password = settings.value(names.password).map(as_text).unwrap_or_default();
        Credentials::new(user.to_owned(), password)
    });
    Ok(Server {
        host: host.to_owned(),
        port: settings.port(names.port).or(port).unwrap_or(default_port),
        connect: settings.total_timeout,
        hello: ehlo_name(settings, names).await,
        implicit_tls: smtps_params,
        start_tls: starttls_params,
        login,
    })
}

fn tls_parameters(host: &str, trust: &TrustSetting) -> Result<TlsParameters, Error> {
    let builder = TlsParameters::builder(host.to_owned());
    match trust {
        TrustSetting::System => builder,
        TrustSetting::Only(pem) => builder
            .certificate_store(CertificateStore::None)
            .add_root_certificate(Certificate::from_pem(pem.as_bytes())?),
        TrustSetting::Any => builder.dangerous_accept_invalid_certs(true),
    }
    .build_rustls()
}

impl Server {
    /// Connects, with TLS and authentication as configured.
    async fn connect(&self) -> Result<AsyncSmtpConnection, Error> {
        let (address, limit) = ((self.host.as_str(), self.port), Some(self.connect));
        let connect_future =
            AsyncSmtpConnection::connect_tokio1(address, limit, &self.hello, self.implicit_tls.clone(), None);
        let mut connection = connect_future.await?;
        if let Some(parameters) = &self.start_tls {
            connection.starttls(parameters.clone(), &self.hello).await?;
        }
        if let Some(login) = &self.login {
            connection.auth(DEFAULT_MECHANISMS, login).await?;
        }
        Ok(connection)
    }

    /// Submits an e-mail and returns the server's reply. Another provider is tried only if the server does not reply.
    async fn submit(&self, envelope: &Envelope, source: &[u8]) -> Result<String, ProviderError> {
        let mut connection = self.connect().await.map_err(classify_error)?;
        let result = mail_transaction(&mut connection, envelope, source).await;
        quit(connection);
        result
    }
}

fn classify_error(error: Error) -> ProviderError {
    if error.is_permanent() || error.is_transient() || error.is_client() {
        return refused(error);
    }
    ProviderError::Unavailable(error.to_string())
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
            return Err(refused("the server does not accept non-ASCII addresses"));
        }
        parameters.push(MailParameter::SmtpUtfEight);
    }
    if !source.is_ascii() {
        if !connection.server_info().supports_feature(Extension::EightBitMime) {
            return Err(refused("the server does not accept non-ASCII messages"));
        }
        parameters.push(MailParameter::Body(MailBodyParameter::EightBitMime));
    }
    connection.command(Mail::new(envelope.from().cloned(), parameters)).await.map_err(classify_error)?;
    for recipient in envelope.to() {
        connection.command(Rcpt::new(recipient.clone(), Vec::new())).await.map_err(classify_error)?;
    }
    connection.command(Data).await.map_err(classify_error)?;
    let reply = connection.message(source).await.map_err(classify_error)?;
    Ok(format!("{} {}", reply.code(), reply.message().collect::<Vec<_>>().join("\n")))
}

/// Sends QUIT in the background, since the result of the delivery is already known.
fn quit(mut connection: AsyncSmtpConnection) {
    tokio::spawn(async move { timeout(QUIT_TIMEOUT, connection.abort()).await });
}

/// Tests whether the server is reachable with the configured encryption and credentials.
async fn probe(settings: &Settings, names: &SettingNames) -> Result<(), ProviderError> {
    let mut connection = server(settings, names).await?.connect().await.map_err(refused)?;
    let is_connected = connection.test_connected().await;
    quit(connection);
    if is_connected { Ok(()) } else { Err(refused("the server closed the connection")) }
}

pub(super) async fn probe_mail(settings: &Settings) -> Result<(), ProviderError> {
    probe(settings, &EMAIL).await
}

pub(super) async fn probe_sms(settings: &Settings) -> Result<(), ProviderError> {
    probe(settings, &SMS).await
}

/// Sends an e-mail, using the provider's template if it has one and otherwise the text from the policies.
pub(super) async fn send(
    settings: &Settings,
    template_dir: Option<&Path>,
    to: &str,
    text: &MailText,
    values: MessageValues<'_>,
) -> Result<String, ProviderError> {
    let Some(template) = mail_template::find(settings, template_dir).await? else {
        return send_plain(settings, to, text, values).await;
    };
    let from = mailbox(settings.text_or_default("EMAIL_FROM"))?;
    let to = mailbox(to)?;
    let server = server(settings, &EMAIL).await?;
    let subject = settings.text("EMAIL_SUBJECT");

    if text.subject.is_some() || text.body.is_some() {
        tracing::warn!("emailtext and emailsubject have no effect: the provider has a template");
    }
    let now = Message::builder().date_now().from(from.clone()).to(to.clone()).body(String::new());
    let date = now.map_err(refused)?.headers().get_raw("Date").unwrap_or_default().to_owned();
    let (sender, recipient, id) = (from.to_string(), to.to_string(), new_message_id(&from.email)?);
    let headers = Headers { from: &sender, to: &recipient, date: &date, id: &id, subject };
    let mail = text.render(values, &template, &headers);
    let envelope = Envelope::new(Some(from.email), vec![to.email]).map_err(refused)?;
    server.submit(&envelope, &encode_mail(&mail)).await
}

/// Sends an e-mail without a template.
pub(super) async fn send_plain(
    settings: &Settings,
    to: &str,
    text: &MailText,
    values: MessageValues<'_>,
) -> Result<String, ProviderError> {
    let from = mailbox(settings.text_or_default("EMAIL_FROM"))?;
    let mail = text.fill(values, settings.text("EMAIL_SUBJECT"));
    let message = plain_mail(&from, mailbox(to)?, mail.subject.expose(), mail.body.expose())?;
    server(settings, &EMAIL).await?.submit(message.envelope(), &message.formatted()).await
}

/// Sends an SMS by e-mail: the gateway reads the phone number from the address, subject or body.
pub(super) async fn send_sms(
    settings: &Settings,
    to: &str,
    text: &SecretText,
) -> Result<String, ProviderError> {
    let fill = |template: &str| template.replace("<phone>", to).replace("<otp>", text.expose());
    let from = mailbox(settings.required("mailsender")?)?;
    let address: Address = settings
        .required("mailto")?
        .replace("<phone>", to)
        .parse()
        .map_err(|_| refused("mailto is not a valid e-mail address"))?;
    let address = with_ascii_domain(Mailbox::new(None, address));
    let subject = fill(settings.text_or_default("subject")).replace(['\r', '\n'], " ");
    let body = fill(settings.text_or_default("body"));
    let message = plain_mail(&from, address, &subject, &body)?;
    server(settings, &SMS).await?.submit(message.envelope(), &message.formatted()).await
}
