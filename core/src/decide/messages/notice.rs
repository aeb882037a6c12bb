//! Emails that notify users of token changes or carry an enrollment link.

use super::outbox::{Parcel, When, post};
use super::wording::{Recipient, providers};
use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::stored::quota::{Quota, Sent};
use crate::decide::stored::transaction_id::fresh_id;
use crate::decision::Stop;
use crate::message::text::{Content, MailText, Wording};
use crate::record::Channel;
use crate::secret::SecretText;
use crate::user::{Serial, TransactionId};

/// A change that the token's owner is notified of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum News {
    Added,
    Removed,
    Disabled,
    Enabled,
    Pin,
}

/// Notifies a user of a token change, if a provider and an address are available. The change applies either way.
///
/// The message contains no text controlled by the person who made the change.
pub(crate) fn announce(
    cx: &mut Context<'_>,
    user: &KnownUser,
    news: News,
    serial: &Serial,
) -> Result<(), Stop> {
    let (english, german) = match news {
        News::Added => ("A login method was added", "Ein Anmeldeweg wurde hinzugefügt"),
        News::Removed => ("A login method was removed", "Ein Anmeldeweg wurde entfernt"),
        News::Disabled => ("A login method was blocked", "Ein Anmeldeweg wurde gesperrt"),
        News::Enabled => {
            ("A login method was re-enabled", "Ein Anmeldeweg wurde wieder eingeschaltet")
        }
        News::Pin => ("Your PIN was changed", "Ihre PIN wurde geändert"),
    };
    let (login, realm, client) = (&user.login, &user.realm, &cx.facts.caller.client);
    let words = if writes_german(cx) {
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
    match parcel(cx, user, (serial, &id), words, SecretText::default())? {
        Some(parcel) if Quota::of_owner(&user.owner).spend(cx, Sent::Notice).is_ok() => {
            post(cx, parcel, When::Later)
        }
        Some(_) | None => Ok(()),
    }
}

/// Builds the email for a link that is valid for `hours`. Returns `None` if there is no provider or address.
pub(crate) fn with_link(
    cx: &mut Context<'_>,
    user: &KnownUser,
    about: (&Serial, &TransactionId),
    link: &SecretText,
    hours: u64,
) -> Result<Option<Parcel>, Stop> {
    let login = &user.login;
    let words = if writes_german(cx) {
        let text = format!(
            "Richten Sie hier den zweiten Faktor für {login} ein. Das dauert etwa eine Minute.\n\n<otp>\n\n\
             Der Link gilt einmal und {hours} Stunden lang. Geben Sie ihn nicht weiter.\n"
        );
        ("Richten Sie Ihre Anmeldung ein", text)
    } else {
        let text = format!(
            "Set up the second factor for {login} here. It takes about a minute.\n\n<otp>\n\n\
             The link can be used once and expires in {hours} hours. Do not share it.\n"
        );
        ("Set up your login", text)
    };
    parcel(cx, user, about, words, link.clone())
}

fn writes_german(cx: &mut Context<'_>) -> bool {
    cx.view.configuration().settings.text("selfservice.language").is_some_and(|code| code.trim() == "de")
}

fn parcel(
    cx: &mut Context<'_>,
    user: &KnownUser,
    (serial, id): (&Serial, &TransactionId),
    (subject, body): (&str, String),
    secret: SecretText,
) -> Result<Option<Parcel>, Stop> {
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
        wording: Wording::Notice(text),
    };
    Ok(Some(Parcel { channel: Channel::Email, providers, content, enrolled: None }))
}
