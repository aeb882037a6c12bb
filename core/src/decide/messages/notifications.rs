//! Emails that notify users of token changes or carry an enrollment link.

use super::compose::{Recipient, providers};
use super::outbox::{DeliveryMode, PreparedMessage, enqueue};
use crate::branding::mail::{MailKind, MailTemplate};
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
    let template = load_template(cx, MailKind::Notice);
    let text = template.with_values(&[
        ("event", template.translate([english, german])),
        ("username", &user.login),
        ("realm", user.realm.as_str()),
        ("client", &cx.facts.caller.client),
    ]);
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
    let text = link_text(cx, MailKind::Invitation, user, hours);
    build_email(cx, user, challenge_ref, text, link.clone())
}

/// Like [`compose_link_email`], for a user who has not used the link yet. `hours` is the link's remaining lifetime.
pub(crate) fn compose_reminder_email(
    cx: &mut Context<'_>,
    user: &KnownUser,
    challenge_ref: (&Serial, &TransactionId),
    link: &SecretText,
    hours: u64,
) -> Result<Option<PreparedMessage>, Stop> {
    let text = link_text(cx, MailKind::Reminder, user, hours);
    build_email(cx, user, challenge_ref, text, link.clone())
}

fn link_text(cx: &mut Context<'_>, kind: MailKind, user: &KnownUser, hours: u64) -> MailText {
    let (template, recipient) = (load_template(cx, kind), Recipient::user(user));
    let names: Vec<&str> =
        ["givenname", "surname"].into_iter().filter_map(|name| recipient.attribute(name)).collect();
    let name = if names.is_empty() { user.login.clone() } else { names.join(" ") };
    template.with_values(&[
        ("name", &name),
        ("givenname", recipient.attribute("givenname").unwrap_or(&name)),
        ("username", &user.login),
        ("realm", user.realm.as_str()),
        ("validity", &template.validity(hours)),
    ])
}

fn load_template(cx: &mut Context<'_>, kind: MailKind) -> MailTemplate {
    let configuration = cx.view.configuration();
    MailTemplate::load(kind, |key| configuration.settings.text(key))
}

fn build_email(
    cx: &mut Context<'_>,
    user: &KnownUser,
    (serial, id): (&Serial, &TransactionId),
    text: MailText,
    secret: SecretText,
) -> Result<Option<PreparedMessage>, Stop> {
    let recipient = Recipient::user(user);
    let Some(to) = recipient.attribute("email") else { return Ok(None) };
    let providers = match providers(cx, Channel::Email, &recipient) {
        Err(Stop::Refuse(_)) => return Ok(None),
        found => found?,
    };
    let content = Content {
        to: to.to_owned(),
        otp: secret,
        serial: serial.to_string(),
        transaction: id.to_string(),
        wording: MessageBody::Notice(text),
    };
    Ok(Some(PreparedMessage { channel: Channel::Email, providers, content, enrolled_serial: None }))
}
