//! Composes e-mails, including those for an e-mail-to-SMS gateway.

use std::path::Path;

use lettre::Message;
use lettre::address::Envelope;
use lettre::message::Mailbox;
use tessera_core::message::template::{Headers, MailText, MessageValues};
use tessera_core::secret::SecretText;

use super::mime::{encode_mail, mailbox, new_message_id, plain_mail, sender, with_ascii_domain};
use super::settings::{Settings, read_text};
use super::{Concern, ProviderError, recipient_error, refused_error, rejection, smtp};

/// Sends an e-mail, using the provider's template if it has one and otherwise the text from the policies.
pub(super) async fn send(
    client: &smtp::Client,
    settings: &Settings,
    template_dir: Option<&Path>,
    to: &str,
    text: &MailText,
    values: MessageValues<'_>,
) -> Result<String, ProviderError> {
    let Some(template) = find_template(settings, template_dir).await? else {
        return send_plain(client, settings, to, text, values).await;
    };
    let from = sender(settings)?;
    let to = mailbox(to).map_err(recipient_error)?;
    let subject = settings.text("EMAIL_SUBJECT");

    if text.subject.is_some() || text.body.is_some() {
        tracing::warn!("emailtext and emailsubject have no effect: the provider has a template");
    }
    let now = Message::builder().date_now().from(from.clone()).to(to.clone()).body(String::new());
    let date = now.map_err(refused_error)?.headers().get_raw("Date").unwrap_or_default().to_owned();
    let (sender, recipient, id) = (from.to_string(), to.to_string(), new_message_id(&from.email)?);
    let headers = Headers { from: &sender, to: &recipient, date: &date, id: &id, subject };
    let mail = text.render(values, &template, &headers);
    let envelope = Envelope::new(Some(from.email), vec![to.email]).map_err(refused_error)?;
    client.submit(settings, &envelope, &encode_mail(&mail)).await
}

/// Tests the server and renders the template, but sends nothing.
pub(super) async fn probe(
    client: &smtp::Client,
    settings: &Settings,
    template_dir: Option<&Path>,
) -> Result<(), ProviderError> {
    /// Stands for the code, and occurs in no template.
    const MARKER: &str = "\u{fffc}code";
    client.probe(settings).await?;
    let Some(template) = find_template(settings, template_dir).await? else { return Ok(()) };
    let values = MessageValues { otp: &MARKER.into(), serial: "", transaction: "" };
    let headers = Headers { from: "", to: "", date: "", id: "", subject: settings.text("EMAIL_SUBJECT") };
    let mail = MailText::default().render(values, &template, &headers);
    let mut texts = mail.headers.iter().map(|(_, value)| value).chain([&mail.body]);
    if texts.any(|text| text.expose().contains(MARKER)) {
        return Ok(());
    }
    Err(refused_error("TEMPLATE does not show the code; write ${otp}, without filters or expressions"))
}

/// Sends an e-mail without a template.
pub(super) async fn send_plain(
    client: &smtp::Client,
    settings: &Settings,
    to: &str,
    text: &MailText,
    values: MessageValues<'_>,
) -> Result<String, ProviderError> {
    let from = sender(settings)?;
    let mail = text.fill(values, settings.text("EMAIL_SUBJECT"));
    let message =
        plain_mail(&from, mailbox(to).map_err(recipient_error)?, mail.subject.expose(), mail.body.expose())?;
    client.submit(settings, message.envelope(), &message.formatted()).await
}

/// Sends an SMS by e-mail: the gateway reads the phone number from the address, subject or body.
pub(super) async fn send_sms(
    client: &smtp::Client,
    settings: &Settings,
    to: &str,
    text: &SecretText,
) -> Result<String, ProviderError> {
    let fill = |template: &str| template.replace("<phone>", to).replace("<otp>", text.expose());
    let from = sender(settings)?;
    let subject = fill(settings.text_or_default("subject")).replace(['\r', '\n'], " ");
    let body = fill(settings.text_or_default("body"));
    let message = plain_mail(&from, gateway_address(settings, to)?, &subject, &body)?;
    client.submit(settings, message.envelope(), &message.formatted()).await
}

pub(super) fn gateway_address(settings: &Settings, phone: &str) -> Result<Mailbox, ProviderError> {
    let address = settings.required("mailto")?.replace("<phone>", phone).parse();
    let address = address.map_err(|_| rejection(Concern::Unclear, "mailto is not a valid e-mail address"))?;
    Ok(with_ascii_domain(Mailbox::new(None, address)))
}

/// Loads the provider's template, if any. `file://name` must be inside the template directory, so that an admin who
/// can edit providers cannot have arbitrary files mailed to them.
async fn find_template(settings: &Settings, dir: Option<&Path>) -> Result<Option<String>, ProviderError> {
    let Some(template) = settings.text("TEMPLATE") else { return Ok(None) };
    let Some(name) = template.strip_prefix("file://") else { return Ok(Some(template.to_owned())) };
    let refusal = |problem: String| ProviderError::Refused(format!("TEMPLATE {template}: {problem}"));
    let dir = dir.ok_or_else(|| {
        refusal("this node has no template directory; set mail_template_dir in [node]".to_owned())
    })?;
    let unreadable = |error: std::io::Error| refusal(error.to_string());
    let root = tokio::fs::canonicalize(dir).await.map_err(unreadable)?;
    // Resolves symlinks and `..`.
    let path = tokio::fs::canonicalize(root.join(name.trim_start_matches('/'))).await.map_err(unreadable)?;
    if !path.starts_with(&root) {
        return Err(refusal("the file is outside the template directory".to_owned()));
    }
    read_text(&path).await.map(Some).map_err(unreadable)
}
