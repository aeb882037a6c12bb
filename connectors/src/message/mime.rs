//! E-mail encoding: RFC 5322, RFC 2045 and, for non-ASCII headers, RFC 2047.

use data_encoding::HEXLOWER;
use lettre::message::header::{self, ContentType, HeaderName, HeaderValue, Headers};
use lettre::message::{Body, Mailbox, Mailboxes};
use lettre::{Address, Message};
use reqwest::Url;
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::message::template::RenderedMail;

use super::settings::Settings;
use super::{Concern, ProviderError, refused_error, rejection};

/// Parses an address with an optional display name.
pub(super) fn mailbox(text: &str) -> Result<Mailbox, ProviderError> {
    let mailbox: Mailbox =
        text.parse().map_err(|_| refused_error(format!("'{text}' is not a valid e-mail address")))?;
    Ok(with_ascii_domain(mailbox))
}

/// Returns the provider's sender. Unlike in a header, its display name needs no quotes.
pub(super) fn sender(settings: &Settings) -> Result<Mailbox, ProviderError> {
    let is_sms = settings.class == ProviderClass::SmtpSms;
    let text = if is_sms { settings.required("mailsender")? } else { settings.text_or_default("EMAIL_FROM") };
    mailbox(text).or_else(|error| {
        let (name, address) =
            text.trim_end().strip_suffix('>').and_then(|text| text.rsplit_once('<')).ok_or(error)?;
        Ok(Mailbox { name: Some(name.trim().to_owned()), ..mailbox(address)? })
    })
}

/// Converts the domain to Punycode (`xn--mller-kva.example`), because many servers accept only ASCII addresses.
pub(super) fn with_ascii_domain(mailbox: Mailbox) -> Mailbox {
    let domain = mailbox.email.domain();
    if domain.is_ascii() {
        return mailbox;
    }
    let plain = Url::parse(&format!("http://{domain}")).ok();
    let address = plain.and_then(|url| Address::new(mailbox.email.user(), url.host_str()?).ok());
    Mailbox { email: address.unwrap_or(mailbox.email), ..mailbox }
}

/// Generates a `Message-ID`. Many servers reject e-mails without one.
pub(super) fn new_message_id(sender: &Address) -> Result<String, ProviderError> {
    let mut random = [0; 16];
    getrandom::fill(&mut random).map_err(|_| refused_error("failed to generate a random Message-ID"))?;
    Ok(format!("<{}@{}>", HEXLOWER.encode(&random), sender.domain()))
}

pub(super) fn plain_mail(
    from: &Mailbox,
    to: Mailbox,
    subject: &str,
    body: &str,
) -> Result<Message, ProviderError> {
    Message::builder()
        .from(from.clone())
        .to(to)
        .subject(subject)
        .message_id(Some(new_message_id(&from.email)?))
        .header(ContentType::TEXT_PLAIN)
        .body(body.to_owned())
        .map_err(|error| rejection(Concern::Unclear, error))
}

/// Encodes an e-mail rendered from a template.
pub(super) fn encode_mail(mail: &RenderedMail) -> Vec<u8> {
    let value = |requested: &str| {
        let found = mail.headers.iter().find(|(name, _)| name.eq_ignore_ascii_case(requested));
        found.map(|(_, value)| value.expose())
    };
    let mut source: String =
        mail.headers.iter().map(|(name, value)| encode_header(name, value.expose())).collect();
    let kind = value("Content-Type");
    if kind.is_none() {
        source.push_str("Content-Type: text/plain; charset=utf-8\r\n");
    }
    let is_multipart = kind.is_some_and(|kind| kind.to_ascii_lowercase().starts_with("multipart/"));
    let text = mail.body.expose();
    if is_multipart || value("Content-Transfer-Encoding").is_some() {
        // The template specifies its own encoding.
        source.push_str("\r\n");
        source.push_str(&text.replace("\r\n", "\n").replace('\n', "\r\n"));
        return source.into_bytes();
    }
    let body = Body::new(text.to_owned());
    source.push_str(&format!("Content-Transfer-Encoding: {}\r\n\r\n", body.encoding()));
    [source.as_bytes(), body.as_ref()].concat()
}

/// Encodes a header. In address headers, only the display names may be encoded.
fn encode_header(name: &str, value: &str) -> String {
    if value.is_ascii() {
        return format!("{name}: {value}\r\n");
    }
    let mailboxes = || {
        let mailboxes: Mailboxes = value.parse().ok()?;
        Some(mailboxes.into_iter().map(with_ascii_domain).collect::<Mailboxes>())
    };
    let mut headers = Headers::new();
    match (name.to_ascii_lowercase().as_str(), mailboxes()) {
        ("from", Some(mailboxes)) => headers.set(header::From::from(mailboxes)),
        ("reply-to", Some(mailboxes)) => headers.set(header::ReplyTo::from(mailboxes)),
        ("to", Some(mailboxes)) => headers.set(header::To::from(mailboxes)),
        ("cc", Some(mailboxes)) => headers.set(header::Cc::from(mailboxes)),
        _ => {
            // Skip names that the library rejects as too long; no real header has such a name.
            if let Ok(name) = HeaderName::new_from_ascii(name.to_owned()) {
                headers.insert_raw(HeaderValue::new(name, value.to_owned()));
            }
        }
    }
    headers.to_string()
}
