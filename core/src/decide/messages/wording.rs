//! What policies say about messages with an OTP: the providers, the recipient, the text, and whether the next one follows
//! automatically.
//!
//! Each function answers one question; what is sent, and when, is up to the token types.

use std::collections::BTreeMap;

use crate::audit::reason::FailureReason;
use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::policies::{Who, is_on, is_set, known_owner, value};
use crate::decision::{Refusal, Stop};
use crate::message::text::{CallText, MailText, OTP, SmsText};
use crate::policy::catalogue::Action;
use crate::policy::catalogue::access::AUTOENROLLMENT as NOTIFY_AUTOENROLLMENT;
use crate::policy::catalogue::authentication::{
    AUTOSMS, DYNAMIC_EMAIL_ADDRESS, EMAIL_PROVIDER, EMAILSUBJECT, EMAILTEXT, ENFORCE_SMSTEXT, PUSH_PROVIDER,
    SMS_DYNAMIC_MOBILE_NUMBER, SMS_PROVIDER, SMSTEXT, TRIGGER_SMS, VOICE_DYNAMIC_MOBILE_NUMBER,
    VOICE_LANGUAGE, VOICE_MESSAGE, VOICE_PROVIDER,
};
use crate::policy::items::Written;
use crate::policy::value::words;
use crate::policy::{Policy, PolicySet, Scope};
use crate::record::Channel;
use crate::record::TokenV1;
use crate::user::{PolicyName, ProviderName, RealmName};

/// The recipient of a message, as policies see them.
#[derive(Clone, Debug)]
pub struct Recipient {
    user: Option<KnownUser>,
    /// The realm of a message without a user.
    realm: Option<RealmName>,
}

impl Recipient {
    /// The user who logs in, or else the owner of the token. A token without an owner goes by its first realm, or else by the
    /// default realm; conditions on users do not matter then.
    ///
    /// # Errors
    /// To ask the user store.
    pub fn of(cx: &mut Context<'_>, user: Option<&KnownUser>, token: &TokenV1) -> Result<Self, Stop> {
        let user = match user {
            Some(user) => Some(user.clone()),
            None => known_owner(cx, token)?,
        };
        let default_realm = cx.view.configuration().settings.default_realm();
        Ok(Self { user, realm: token.realms.first().cloned().or(default_realm) })
    }

    pub(super) fn user(user: &KnownUser) -> Self {
        Self { user: Some(user.clone()), realm: None }
    }

    fn who(&self) -> Who<'_> {
        match &self.user {
            Some(user) => Who::user(user),
            None => Who { user: None, realm: self.realm.as_ref() },
        }
    }

    /// What the user store says, if it says anything.
    pub(super) fn attribute(&self, name: &str) -> Option<&str> {
        let text = self.user.as_ref()?.entry.attributes.get(name)?.trim();
        (!text.is_empty()).then_some(text)
    }
}

const fn provider_action(channel: Channel) -> &'static Action<Box<str>> {
    match channel {
        Channel::Sms => &SMS_PROVIDER,
        Channel::Email => &EMAIL_PROVIDER,
        Channel::Voice => &VOICE_PROVIDER,
        Channel::Push => &PUSH_PROVIDER,
    }
}

/// The names in such an action: a list for SMS, otherwise one.
fn provider_names(channel: Channel, written: &str) -> Vec<&str> {
    match channel {
        Channel::Sms => words(written).collect(),
        Channel::Email | Channel::Voice | Channel::Push => vec![written.trim()],
    }
}

/// The providers a message may be handed to, in this order. Only SMS can have several. A name that does not exist is skipped,
/// but never replaced by the default provider.
///
/// # Errors
/// When there is none.
pub fn providers(
    cx: &mut Context<'_>,
    channel: Channel,
    recipient: &Recipient,
) -> Result<Vec<ProviderName>, Stop> {
    let configured = cx.view.configuration().providers_of(channel);
    let action = provider_action(channel);
    let Some(wanted) = value(cx, action, recipient.who())?.filter(|text| !text.trim().is_empty()) else {
        let default = configured.default_provider().cloned();
        let missing = || Refusal::Other(format!("there is no {} provider", channel.name()));
        return Ok(vec![default.ok_or_else(missing)?]);
    };
    let mut known: Vec<ProviderName> = Vec::new();
    for name in provider_names(channel, &wanted).into_iter().map(ProviderName::from) {
        if !configured.names.contains(&name) {
            cx.note(&format!(
                "policy action {}: there is no {} provider '{name}'",
                action.name,
                channel.name()
            ));
        } else if !known.contains(&name) {
            known.push(name);
        }
    }
    if known.is_empty() {
        let text = format!("none of the {} providers named by a policy exists", channel.name());
        return Err(Refusal::Other(text).into());
    }
    Ok(known)
}

/// Number or address of a message: the token's, or the user store's if a policy says so and the store has one.
///
/// # Errors
/// As a policy look-up, and when there is none.
pub fn address(
    cx: &mut Context<'_>,
    channel: Channel,
    recipient: &Recipient,
    of_token: &str,
) -> Result<String, Stop> {
    let (action, attribute): (&Action<bool>, _) = match channel {
        Channel::Sms => (&SMS_DYNAMIC_MOBILE_NUMBER, "mobile"),
        Channel::Voice => (&VOICE_DYNAMIC_MOBILE_NUMBER, "mobile"),
        Channel::Email => (&DYNAMIC_EMAIL_ADDRESS, "email"),
        Channel::Push => return Ok(of_token.to_owned()),
    };
    let of_user = match recipient.attribute(attribute) {
        Some(text) if is_on(cx, action, recipient.who())? => Some(text),
        Some(_) | None => None,
    };
    let found = of_user.unwrap_or(of_token).trim();
    if found.is_empty() {
        return Err(Refusal::Other(format!("the token has no {attribute}")).into());
    }
    Ok(found.to_owned())
}

/// The text of an SMS. The last of these wins: the parameter `challenge`, the policy, the parameter `data` or else `message`
/// unless a policy forbids it.
///
/// # Errors
/// As a policy look-up.
pub fn sms_text(
    cx: &mut Context<'_>,
    recipient: &Recipient,
    options: &BTreeMap<String, String>,
) -> Result<SmsText, Stop> {
    let sent = options.get("data").or_else(|| options.get("message"));
    if let Some(sent) = sent
        && !is_on(cx, &ENFORCE_SMSTEXT, recipient.who())?
    {
        return Ok(SmsText::new(sent));
    }
    let written = value(cx, &SMSTEXT, recipient.who())?.filter(|text| &**text != OTP);
    let challenge = options.get("challenge").map(String::as_str);
    Ok(SmsText::new(written.as_deref().or(challenge).unwrap_or_default()))
}

/// The text of an e-mail. Policies are about the owner of a token; a token without an owner gets the standard text.
///
/// # Errors
/// As a policy look-up.
pub fn mail_text(cx: &mut Context<'_>, recipient: &Recipient) -> Result<MailText, Stop> {
    let Some(user) = &recipient.user else { return Ok(MailText::default()) };
    Ok(MailText {
        subject: value(cx, &EMAILSUBJECT, recipient.who())?,
        body: value(cx, &EMAILTEXT, recipient.who())?,
        attributes: user.entry.attributes.clone(),
    })
}

/// The text of a call.
///
/// # Errors
/// As a policy look-up.
pub fn call_text(cx: &mut Context<'_>, recipient: &Recipient) -> Result<CallText, Stop> {
    let mut given = |action: &Action<Box<str>>| -> Result<Option<Box<str>>, Stop> {
        Ok(value(cx, action, recipient.who())?.filter(|text| !text.trim().is_empty()))
    };
    let message = given(&VOICE_MESSAGE)?.unwrap_or_else(|| "{otp}".into());
    Ok(CallText { message, language: given(&VOICE_LANGUAGE)? })
}

/// The e-mail provider that tells users about tokens enrolled for them, if a policy names one: `email::<provider>`, the first
/// of several.
///
/// # Errors
/// As a policy look-up, and when there is no such provider.
pub fn notifier(cx: &mut Context<'_>, user: &KnownUser) -> Result<Option<ProviderName>, Stop> {
    let Some(written) = value(cx, &NOTIFY_AUTOENROLLMENT, Who::user(user))? else { return Ok(None) };
    let Some(name) = words(&written).find_map(|word| word.strip_prefix("email::")) else { return Ok(None) };
    let name = ProviderName::from(name);
    if !cx.view.configuration().providers_of(Channel::Email).names.contains(&name) {
        return Err(Refusal::Other(format!("there is no email provider '{name}' for notifications")).into());
    }
    Ok(Some(name))
}

/// Whether a login with an SMS token triggers the next SMS. The realm is that of the user who logs in, not of the token;
/// without a user it is the default realm.
///
/// # Errors
/// As a policy look-up.
pub fn sends_next_sms(cx: &mut Context<'_>, user: Option<&KnownUser>) -> Result<bool, Stop> {
    let default_realm = cx.view.configuration().settings.default_realm();
    is_set(cx, &AUTOSMS, user.map_or(Who { user: None, realm: default_realm.as_ref() }, Who::user))
}

/// Whether a request by serial may trigger an SMS without the PIN: if a policy allows it for the owner in any realm of the
/// token.
///
/// # Errors
/// As a policy look-up.
pub fn may_trigger_sms(cx: &mut Context<'_>, token: &TokenV1) -> Result<bool, Stop> {
    let owner = known_owner(cx, token)?;
    let default_realm = cx.view.configuration().settings.default_realm();
    let realms = if token.realms.is_empty() { default_realm.as_slice() } else { &token.realms };
    for realm in realms {
        let user = owner.as_ref().and_then(|owner| Who::user(owner).user);
        if is_set(cx, &TRIGGER_SMS, Who { user, realm: Some(realm) })? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The providers that a policy names, in the order in which they are tried.
#[must_use]
pub fn named_by(policy: &Policy, channel: Channel) -> Vec<&str> {
    let Ok(items) = policy.items() else { return Vec::new() };
    match policy.scope {
        Some(Scope::Authentication) => match items.get(provider_action(channel).name) {
            Some(Written::Text(text)) => provider_names(channel, text),
            Some(Written::On | Written::Off) | None => Vec::new(),
        },
        Some(Scope::Notification) if channel == Channel::Email => {
            let written = items.iter().map(|(_, written)| written);
            written
                .filter_map(|written| match written {
                    Written::Text(text) => text.strip_prefix("email::"),
                    Written::On | Written::Off => None,
                })
                .collect()
        }
        _ => Vec::new(),
    }
}

/// The active policies that name a provider, which must not be deleted then.
#[must_use]
pub fn policies_naming(policies: &PolicySet, channel: Channel, provider: &str) -> Vec<PolicyName> {
    let active = policies.iter().filter(|policy| policy.fields.active);
    let naming = active.filter(|policy| named_by(policy, channel).contains(&provider));
    naming.map(|policy| policy.name.clone()).collect()
}

/// The reason given when no provider took the message with an OTP.
pub(crate) const NOT_SENT: &str = FailureReason::MessageNotSent.sentence();
