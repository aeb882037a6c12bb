//! Emails that notify users of token changes or carry an enrollment link.

use tessera_texts::{Label, msg};

use super::compose::{Recipient, notification_provider, providers};
use super::outbox::PreparedMessage;
use crate::decide::directory::user::KnownUser;
use crate::decide::prelude::*;
use crate::decision::unless_refused;
use crate::message::template::{Content, MailText, MessageBody};
use crate::policy::catalogue::{Action, access};
use crate::record::{NoticeV1, TokenEvent};
use crate::settings::branding::mail::{MailKind, MailTemplate};
use crate::user::ProviderName;

impl TokenEvent {
    /// Returns the action of LinOTP's `notification` scope that asks for this notice and names its provider.
    const fn policy_action(self) -> Option<&'static Action<Box<str>>> {
        match self {
            Self::Added | Self::Replaced => Some(&access::ENROLLMENT),
            Self::PinChanged => Some(&access::SET_PIN),
            Self::Removed | Self::Disabled | Self::Enabled | Self::Locked | Self::LockedElsewhere => None,
        }
    }

    const fn headline(self) -> Label {
        match self {
            Self::Added => msg::mail_login_method_added,
            Self::Replaced => msg::mail_login_method_replaced,
            Self::Removed => msg::mail_login_method_removed,
            Self::Disabled => msg::mail_login_method_blocked,
            Self::Enabled => msg::mail_login_method_re_enabled,
            Self::PinChanged => msg::mail_pin_changed,
            Self::Locked => msg::mail_login_method_locked_after,
            Self::LockedElsewhere => msg::mail_login_method_locked_for,
        }
    }
}

/// Returns false if no user can get a notice of this event.
pub(crate) fn may_notify(configuration: &Configuration, event: TokenEvent) -> bool {
    let has_policy = |action: &Action<Box<str>>| configuration.policies.may_set(action.scope, action.name);
    configuration.providers.keys().any(|(channel, _)| *channel == Channel::Email)
        && (configuration.settings.notifies_of(event) || event.policy_action().is_some_and(has_policy))
}

/// Builds a notice's email. Returns `None` if the user has no address or is not to be notified, and fails if there is
/// no provider. The email omits token descriptions, which the person who made the change controls.
pub(super) fn compose_notice(
    cx: &mut Context<'_>,
    user: &KnownUser,
    notice: &NoticeV1,
    id: &TransactionId,
) -> Result<Option<PreparedMessage>, Stop> {
    let requested = notice.event.policy_action().map(|action| notification_provider(cx, action, user));
    let providers = match requested.transpose()?.flatten() {
        Some(provider) => vec![provider],
        None if cx.view.configuration().settings.notifies_of(notice.event) => {
            providers(cx, Channel::Email, &Recipient::user(user))?
        }
        None => return Ok(None),
    };
    let template = load_template(cx, MailKind::Notice);
    let origin = match &*notice.client {
        _ if notice.is_by_administrator => template.language.say(msg::mail_administrator),
        "" => template.language.say(msg::mail_automatic_job),
        address => address,
    };
    let text = template.with_values(&[
        ("event", template.language.say(notice.event.headline())),
        ("username", &user.login),
        ("realm", user.realm.as_str()),
        ("client", origin),
        ("time", &notice.changed_at.format("%F %H:%M UTC")),
    ]);
    let serials = notice.serials.iter().map(Serial::as_str).collect::<Vec<_>>().join(", ");
    Ok(address_email(user, providers, (&serials, id), text, SecretText::default()))
}

/// Builds the email for a link that is valid for `hours`. Returns `None` if there is no provider or address.
pub(crate) fn compose_link_email(
    cx: &mut Context<'_>,
    kind: MailKind,
    user: &KnownUser,
    (serial, id): (&Serial, &TransactionId),
    link: &SecretText,
    hours: u64,
) -> Result<Option<PreparedMessage>, Stop> {
    let template = load_template(cx, kind);
    let names: Vec<&str> =
        ["givenname", "surname"].into_iter().filter_map(|name| user.entry.attribute(name)).collect();
    let name = if names.is_empty() { user.login.clone() } else { names.join(" ") };
    let text = template.with_values(&[
        ("name", &name),
        ("givenname", user.entry.attribute("givenname").unwrap_or(&name)),
        ("username", &user.login),
        ("realm", user.realm.as_str()),
        ("validity", &template.validity(hours)),
    ]);
    let found = unless_refused(providers(cx, Channel::Email, &Recipient::user(user)))?;
    Ok(found.and_then(|found| address_email(user, found, (serial.as_str(), id), text, link.clone())))
}

fn load_template(cx: &mut Context<'_>, kind: MailKind) -> MailTemplate {
    let configuration = cx.view.configuration();
    MailTemplate::load(kind, |key| configuration.settings.text(key))
}

fn address_email(
    user: &KnownUser,
    providers: Vec<ProviderName>,
    (serial, id): (&str, &TransactionId),
    text: MailText,
    secret: SecretText,
) -> Option<PreparedMessage> {
    let content = Content {
        to: user.entry.attribute("email")?.to_owned(),
        otp: secret,
        serial: serial.to_owned(),
        transaction: id.to_string(),
        wording: MessageBody::Notice(text),
    };
    Some(PreparedMessage { channel: Channel::Email, providers, content, enrolled_serial: None })
}
