//! Policy lookups for OTP messages: providers, recipient, text, and whether the next OTP is sent automatically.
//!
//! The token types decide what to send and when.

use crate::decide::directory::user::KnownUser;
use crate::decide::policy_lookup::{PolicyTarget, is_on, is_set, resolve_owner, value};
use crate::decide::prelude::*;
use crate::message::template::{MailText, OTP_PLACEHOLDER, SmsText, VoiceCallText};
use crate::policy::PolicySet;
use crate::policy::action_syntax::RawValue;
use crate::policy::catalogue::Action;
use crate::policy::catalogue::authentication::{
    AUTOSMS, DYNAMIC_EMAIL_ADDRESS, EMAIL_PROVIDER, EMAILSUBJECT, EMAILTEXT, ENFORCE_SMSTEXT, PUSH_PROVIDER,
    SMS_DYNAMIC_MOBILE_NUMBER, SMS_PROVIDER, SMSTEXT, TRIGGER_SMS, VOICE_DYNAMIC_MOBILE_NUMBER,
    VOICE_LANGUAGE, VOICE_MESSAGE, VOICE_PROVIDER,
};
use crate::policy::value::words;
use crate::user::{PolicyName, ProviderName};

/// The recipient of a message, for policy matching.
#[derive(Clone, Debug)]
pub struct Recipient {
    user: Option<KnownUser>,
    /// The realm to use if there is no user.
    realm: Option<RealmName>,
}

impl Recipient {
    /// Returns the user who is logging in, or else the token's owner. For an unassigned token, policies are matched by
    /// realm only, using the token's first realm or the default realm.
    pub fn resolve(cx: &mut Context<'_>, user: Option<&KnownUser>, token: &TokenV1) -> Result<Self, Stop> {
        let user = match user {
            Some(user) => Some(user.clone()),
            None => resolve_owner(cx, token)?,
        };
        let default_realm = cx.view.configuration().settings.default_realm();
        Ok(Self { user, realm: token.realms.first().cloned().or(default_realm) })
    }

    pub(super) fn user(user: &KnownUser) -> Self {
        Self { user: Some(user.clone()), realm: None }
    }

    fn policy_subject(&self) -> PolicyTarget<'_> {
        match &self.user {
            Some(user) => PolicyTarget::user(user),
            None => PolicyTarget { user: None, realm: self.realm.as_ref() },
        }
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

/// Returns the providers to try, in order. Unknown names are skipped, never replaced by the default provider.
///
/// # Errors
/// Fails if there is no usable provider.
pub fn providers(
    cx: &mut Context<'_>,
    channel: Channel,
    recipient: &Recipient,
) -> Result<Vec<ProviderName>, Stop> {
    let configured = cx.view.configuration().providers_of(channel);
    let action = provider_action(channel);
    let Some(requested) =
        value(cx, action, recipient.policy_subject())?.filter(|text| !text.trim().is_empty())
    else {
        let default = configured.default_provider().cloned();
        let missing = || Refusal::Conflict(text!(error_no_name_provider_configured, name = channel.name()));
        return Ok(vec![default.ok_or_else(missing)?]);
    };
    let mut known: Vec<ProviderName> = Vec::new();
    for name in words(&requested).map(ProviderName::from) {
        if !configured.names.contains(&name) {
            cx.note(&format!(
                "policy action {}: {} provider '{name}' not found",
                action.name,
                channel.name()
            ));
        } else if !known.contains(&name) {
            known.push(name);
        }
    }
    if known.is_empty() {
        let text = text!(error_none_name_providers_listed, name = channel.name());
        return Err(Refusal::Conflict(text).into());
    }
    Ok(known)
}

/// Like [`providers`], but a provider that the token names replaces the default one.
pub(crate) fn token_providers(
    cx: &mut Context<'_>,
    channel: Channel,
    recipient: &Recipient,
    token: &TokenV1,
) -> Result<Vec<ProviderName>, Stop> {
    let own =
        token_info::text(&token.info, &format!("{}.identifier", channel.name())).map(ProviderName::from);
    if let Some(name) = own
        && cx.view.configuration().providers_of(channel).names.contains(&name)
        && value(cx, provider_action(channel), recipient.policy_subject())?.is_none()
    {
        return Ok(vec![name]);
    }
    providers(cx, channel, recipient)
}

/// Returns the recipient's phone number or email address, or fails if there is none.
///
/// Prefers the resolver's value if a policy requires it, and falls back to the one in the token info `key`. A token
/// from privacyIDEA may have a flag in place of an address, which also selects the resolver's value.
pub fn address(
    cx: &mut Context<'_>,
    channel: Channel,
    recipient: &Recipient,
    token: &TokenV1,
    key: &str,
) -> Result<String, Stop> {
    let token_address = token_info::text(&token.info, key).unwrap_or_default();
    let (action, attribute, flag): (&Action<bool>, _, _) = match channel {
        Channel::Sms => (&SMS_DYNAMIC_MOBILE_NUMBER, "mobile", "dynamic_phone"),
        Channel::Voice => (&VOICE_DYNAMIC_MOBILE_NUMBER, "mobile", "dynamic_phone"),
        Channel::Email => (&DYNAMIC_EMAIL_ADDRESS, "email", "dynamic_email"),
        Channel::Push => return Ok(token_address.to_owned()),
    };
    let is_dynamic = token_address.is_empty()
        && token_info::text(&token.info, flag)
            .is_some_and(|text| text == "1" || text.eq_ignore_ascii_case("true"));
    let user_address = match recipient.user.as_ref().and_then(|user| user.entry.attribute(attribute)) {
        Some(text) if is_dynamic || is_on(cx, action, recipient.policy_subject())? => Some(text),
        Some(_) | None => None,
    };
    let found = user_address.unwrap_or(token_address).trim();
    if found.is_empty() {
        return Err(Refusal::Conflict(text!(error_token_no_recipient_attribute, attribute)).into());
    }
    Ok(found.to_owned())
}

/// Returns the SMS text. In order of precedence: the `data` or `message` parameter (unless a policy forbids it), the
/// policy text, the `challenge` parameter.
pub fn sms_text(
    cx: &mut Context<'_>,
    recipient: &Recipient,
    options: &BTreeMap<String, String>,
) -> Result<SmsText, Stop> {
    let client_text = options.get("data").or_else(|| options.get("message"));
    if let Some(client_text) = client_text
        && !is_on(cx, &ENFORCE_SMSTEXT, recipient.policy_subject())?
    {
        return Ok(SmsText::new(client_text));
    }
    let policy_text =
        value(cx, &SMSTEXT, recipient.policy_subject())?.filter(|text| &**text != OTP_PLACEHOLDER);
    let challenge = options.get("challenge").map(String::as_str);
    Ok(SmsText::new(policy_text.as_deref().or(challenge).unwrap_or_default()))
}

/// Returns the email text from the owner's policies, or the default text for an unassigned token.
pub fn mail_text(cx: &mut Context<'_>, recipient: &Recipient) -> Result<MailText, Stop> {
    let Some(user) = &recipient.user else { return Ok(MailText::default()) };
    Ok(MailText {
        subject: value(cx, &EMAILSUBJECT, recipient.policy_subject())?,
        body: value(cx, &EMAILTEXT, recipient.policy_subject())?,
        attributes: user.entry.attributes.clone(),
    })
}

pub fn voice_call_text(cx: &mut Context<'_>, recipient: &Recipient) -> Result<VoiceCallText, Stop> {
    let mut lookup = |action: &Action<Box<str>>| -> Result<Option<Box<str>>, Stop> {
        Ok(value(cx, action, recipient.policy_subject())?.filter(|text| !text.trim().is_empty()))
    };
    let message = lookup(&VOICE_MESSAGE)?.unwrap_or_else(|| "{otp}".into());
    Ok(VoiceCallText { message, language: lookup(&VOICE_LANGUAGE)? })
}

/// Returns the first `email::<provider>` in a `notification` policy. Fails if that provider does not exist.
pub fn notification_provider(
    cx: &mut Context<'_>,
    action: &Action<Box<str>>,
    user: &KnownUser,
) -> Result<Option<ProviderName>, Stop> {
    let Some(raw) = value(cx, action, PolicyTarget::user(user))? else { return Ok(None) };
    let Some(name) = words(&raw).find_map(|word| word.strip_prefix("email::")) else { return Ok(None) };
    let name = ProviderName::from(name);
    if !cx.view.configuration().providers_of(Channel::Email).names.contains(&name) {
        return Err(Refusal::Conflict(text!(error_notification_email_provider_name, name)).into());
    }
    Ok(Some(name))
}

/// Returns true if a login with an SMS token triggers the next SMS. Uses the user's realm rather than the token's, or
/// the default realm if there is no user.
pub fn should_send_next_sms(cx: &mut Context<'_>, user: Option<&KnownUser>) -> Result<bool, Stop> {
    let default_realm = cx.view.configuration().settings.default_realm();
    is_set(
        cx,
        &AUTOSMS,
        user.map_or(PolicyTarget { user: None, realm: default_realm.as_ref() }, PolicyTarget::user),
    )
}

/// Returns true if a request with only the serial and no PIN may trigger an SMS. Checks the owner's policies in each of
/// the token's realms.
pub fn may_trigger_sms(cx: &mut Context<'_>, token: &TokenV1) -> Result<bool, Stop> {
    let owner = resolve_owner(cx, token)?;
    let default_realm = cx.view.configuration().settings.default_realm();
    let realms = if token.realms.is_empty() { default_realm.as_slice() } else { &token.realms };
    for realm in realms {
        let user = owner.as_ref().and_then(|owner| PolicyTarget::user(owner).user);
        if is_set(cx, &TRIGGER_SMS, PolicyTarget { user, realm: Some(realm) })? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the providers that a policy refers to, in the order they are tried.
#[must_use]
pub fn providers_in_policy(policy: &Policy, channel: Channel) -> Vec<&str> {
    let Ok(items) = policy.parsed_actions() else { return Vec::new() };
    match policy.scope {
        Some(Scope::Authentication) => match items.get(provider_action(channel).name) {
            Some(RawValue::Text(text)) => words(text).collect(),
            Some(RawValue::On | RawValue::Off) | None => Vec::new(),
        },
        Some(Scope::Notification) if channel == Channel::Email => {
            let raw = items.iter().map(|(_, raw)| raw);
            raw.filter_map(|raw| match raw {
                RawValue::Text(text) => text.strip_prefix("email::"),
                RawValue::On | RawValue::Off => None,
            })
            .collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the active policies that refer to a provider. The provider cannot be deleted while there are any.
#[must_use]
pub fn policies_using_provider(policies: &PolicySet, channel: Channel, provider: &str) -> Vec<PolicyName> {
    let active = policies.iter().filter(|policy| policy.fields.active);
    let matches = active.filter(|policy| providers_in_policy(policy, channel).contains(&provider));
    matches.map(|policy| policy.name.clone()).collect()
}

/// The failure reason when no provider accepted an OTP message.
pub(crate) const NOT_SENT: &str = FailureReason::MessageNotSent.sentence();
