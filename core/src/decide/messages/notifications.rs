//! Emails that notify users of token changes or carry an enrollment link.

use super::compose::{Recipient, providers};
use super::outbox::{DeliveryMode, PreparedMessage, enqueue};
use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::stored::message_quota::{Quota, QuotaKind};
use crate::decide::stored::transaction_id::fresh_id;
use crate::decision::Stop;
use crate::message::template::{Content, MailText, MessageBody};
use crate::record::Channel;
use crate::secret::SecretText;
use crate::user::{Serial, TransactionId};

/// A change that the token's owner is notified of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TokenEvent {
    Added,
    Removed,
    Disabled,
    Enabled,
    PinChanged,
}

/// Emails a user about a token change. Does nothing if there is no provider or address.
///
/// The message contains no text controlled by the person who made the change.
pub(crate) fn notify_owner(
    cx: &mut Context<'_>,
    user: &KnownUser,
    event: TokenEvent,
    serial: &Serial,
) -> Result<(), Stop> {
    let (english, german) = match event {
        TokenEvent::Added => ("A login method was added", "Eine Anmeldemethode wurde hinzugefügt"),
        TokenEvent::Removed => ("A login method was removed", "Eine Anmeldemethode wurde entfernt"),
        TokenEvent::Disabled => ("A login method was blocked", "Eine Anmeldemethode wurde gesperrt"),
        TokenEvent::Enabled => ("A login method was re-enabled", "Eine Anmeldemethode wurde reaktiviert"),
        TokenEvent::PinChanged => ("Your PIN was changed", "Ihre PIN wurde geändert"),
    };
    let (login, realm, client) = (&user.login, &user.realm, &cx.facts.caller.client);
    let text = if is_german(cx) {
        let help =
            "Wenn Sie das nicht waren, ändern Sie Ihr Passwort und wenden Sie sich sofort an Ihren Helpdesk.";
        (german, format!("{german}.\n\nKonto: {login}@{realm}\nToken: <serial>\nVon: {client}\n\n{help}\n"))
    } else {
        let help = "If this was not you, change your password and contact your helpdesk immediately.";
        (
            english,
            format!("{english}.\n\nAccount: {login}@{realm}\nToken: <serial>\nFrom: {client}\n\n{help}\n"),
        )
    };
    let id = fresh_id(cx, 0)?;
    match build_email(cx, user, (serial, &id), text, SecretText::default())? {
        Some(email) if Quota::for_owner(&user.owner).consume(cx, QuotaKind::Notice).is_ok() => {
            enqueue(cx, email, DeliveryMode::Background)
        }
        Some(_) | None => Ok(()),
    }
}

/// Builds the email for a link that is valid for `hours`. Returns `None` if there is no provider or address.
pub(crate) fn compose_link_email(
    cx: &mut Context<'_>,
    user: &KnownUser,
    challenge_ref: (&Serial, &TransactionId),
    link: &SecretText,
    hours: u64,
) -> Result<Option<PreparedMessage>, Stop> {
    let login = &user.login;
    let content = if is_german(cx) {
        let text = format!(
            "Richten Sie hier den zweiten Faktor für {login} ein. Das dauert etwa eine Minute.\n\n<otp>\n\n\
             Der Link ist {hours} Stunden gültig und nur einmal verwendbar. Geben Sie ihn nicht weiter.\n"
        );
        ("Richten Sie Ihren zweiten Faktor ein", text)
    } else {
        let text = format!(
            "Use this link to set up a second factor for {login}. It takes about a minute.\n\n<otp>\n\n\
             The link can be used once and expires in {hours} hours. Do not share it.\n"
        );
        ("Set up your second factor", text)
    };
    build_email(cx, user, challenge_ref, content, link.clone())
}

fn is_german(cx: &mut Context<'_>) -> bool {
    cx.view.configuration().settings.text("selfservice.language").is_some_and(|code| code.trim() == "de")
}

fn build_email(
    cx: &mut Context<'_>,
    user: &KnownUser,
    (serial, id): (&Serial, &TransactionId),
    (subject, body): (&str, String),
    secret: SecretText,
) -> Result<Option<PreparedMessage>, Stop> {
    let recipient = Recipient::user(user);
    let Some(to) = recipient.attribute("email") else { return Ok(None) };
    let providers = match providers(cx, Channel::Email, &recipient) {
        Err(Stop::Refuse(_)) => return Ok(None),
        found => found?,
    };
    let text = MailText { subject: Some(subject.into()), body: Some(body.into()), ..MailText::default() };
    let content = Content {
        to: to.to_owned(),
        otp: secret,
        serial: serial.to_string(),
        transaction: id.to_string(),
        wording: MessageBody::Notice(text),
    };
    Ok(Some(PreparedMessage { channel: Channel::Email, providers, content, enrolled_serial: None }))
}
