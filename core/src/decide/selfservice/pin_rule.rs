//! Rules for user-chosen PINs: `otp_pin_minlength`, `otp_pin_maxlength`, `otp_pin_contents`.

use tessera_texts::{Label, Text, msg};

use crate::decide::enrollment::policies::{EnrollmentScope, PinStorage, stored_pin};
use crate::decide::policy_lookup::{PolicyTarget, value};
use crate::decide::prelude::*;
use crate::decide::selfservice::session::Session;
use crate::decide::stored::tokens::change_token;
use crate::decision::unless_refused;
use crate::policy::catalogue::authentication::{FIDO2_USER_VERIFICATION, OTPPIN};
use crate::policy::catalogue::selfservice::{
    OTP_PIN_CONTENTS, OTP_PIN_MAX_LENGTH, OTP_PIN_MIN_LENGTH, SET_OTP_PIN,
};
use crate::policy::condition::pattern::UnanchoredRegex;
use crate::policy::value::{OtpPinMode, WordList};
use crate::record::FirstFactor;
use crate::settings::Settings;
use crate::user::user_input::to_nfc;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PinRule {
    pub min_length: usize,
    pub max_length: Option<usize>,
    /// The listed character classes: `c` letters, `n` digits, `s` special characters, `o` others.
    pub character_classes: String,
    /// Whether every listed class is required, rather than at least one.
    pub requires_all_classes: bool,
    pub forbids_other_character_classes: bool,
}

impl PinRule {
    pub(super) fn load(cx: &mut Context<'_>, target: PolicyTarget<'_>) -> Result<Self, Stop> {
        let length = |number: Option<i64>| number.and_then(|number| usize::try_from(number).ok());
        let contents = value(cx, &OTP_PIN_CONTENTS, target)?.unwrap_or_default();
        Ok(Self {
            min_length: length(value(cx, &OTP_PIN_MIN_LENGTH, target)?).unwrap_or(0),
            max_length: length(value(cx, &OTP_PIN_MAX_LENGTH, target)?),
            character_classes: "cnso".chars().filter(|group| contents.contains(*group)).collect(),
            requires_all_classes: !contents.starts_with('+'),
            forbids_other_character_classes: contents.starts_with(['+', '-']),
        })
    }

    pub(super) fn check(&self, settings: &Settings, pin: &SecretText) -> Result<(), Refusal> {
        let invalid = |problem: Text| Err(Refusal::InvalidPin(problem));
        let pin = to_nfc(pin.expose());
        let length = pin.chars().count();
        if length < self.min_length {
            return invalid(text!(error_pin_too_short_needs, min_length = self.min_length));
        }
        if let Some(max) = self.max_length.filter(|max| length > *max) {
            return invalid(text!(error_pin_too_long_maximum, max));
        }
        if self.character_classes.is_empty() {
            if self.forbids_other_character_classes {
                return invalid(text!(error_policy_action_name_allows, name = OTP_PIN_CONTENTS.name));
            }
            return Ok(());
        }
        let found = char_classes(settings, &pin)?;
        if let Some(other) = found
            .iter()
            .find(|group| self.forbids_other_character_classes && !self.character_classes.contains(**group))
        {
            return invalid(text!(error_pin_must_not_contain, other = name(*other)));
        }
        match self.character_classes.chars().find(|group| !found.contains(group)) {
            Some(missing) if self.requires_all_classes || found.is_empty() => {
                invalid(text!(error_pin_must_contain_missing, missing = name(missing)))
            }
            Some(_) | None => Ok(()),
        }
    }
}

/// A character is in the first class that matches it, or else in class `o`.
fn char_classes(settings: &Settings, pin: &str) -> Result<BTreeSet<char>, Refusal> {
    let mut patterns = Vec::new();
    for (group, class) in
        [('c', settings.pin_letters()), ('n', settings.pin_digits()), ('s', settings.pin_symbols())]
    {
        let key = format!("linotpPolicy.pin_{group}");
        let pattern = UnanchoredRegex::parse(class);
        patterns.push((
            group,
            pattern.map_err(|error| Refusal::Conflict(format!("setting {key}: {error}").into()))?,
        ));
    }
    let classify = |ch: char| {
        let found = patterns.iter().find(|(_, pattern)| pattern.is_match(ch.encode_utf8(&mut [0; 4])));
        found.map_or('o', |(group, _)| *group)
    };
    Ok(pin.chars().map(classify).collect())
}

const fn name(group: char) -> Label {
    match group {
        'c' => msg::portal_letters,
        'n' => msg::portal_digits,
        's' => msg::error_special_characters,
        _ => msg::error_characters_other_than_letters,
    }
}

/// Returns true if the user may set a PIN and logins require it.
pub(super) fn can_choose_pin(cx: &mut Context<'_>, session: &Session) -> Result<bool, Stop> {
    if !session.is_permitted(cx, SET_OTP_PIN.name)? {
        return Ok(false);
    }
    let configuration = cx.view.configuration();
    let mut records = configuration.applications.values().map(|application| &application.record);
    if records.any(|record| record.first_factor == FirstFactor::Pin && record.realm == session.user.realm) {
        return Ok(true);
    }
    Ok(configuration.has_linotp_callers()
        && value(cx, &OTPPIN, session.policy_subject())?.unwrap_or_default() == OtpPinMode::TokenPin)
}

/// Returns true unless logins require the passkey to verify its user. Without user verification or a token PIN, anyone
/// who finds a security key could log in with it.
pub(super) fn passkeys_need_pin(cx: &mut Context<'_>, session: &Session) -> Result<bool, Stop> {
    let found = unless_refused(value(cx, &FIDO2_USER_VERIFICATION, session.policy_subject()))?;
    let requirement = found.flatten().and_then(|WordList(words)| words.into_iter().next());
    Ok(requirement.as_deref() != Some("required"))
}

/// Sets a user-chosen PIN after checking the permission and the PIN rules.
pub(super) fn set_pin(
    cx: &mut Context<'_>,
    session: &Session,
    serial: &Serial,
    pin: &SecretText,
) -> Result<(), Stop> {
    session.require_permission(cx, SET_OTP_PIN.name)?;
    PinRule::load(cx, session.policy_subject())?.check(&cx.view.configuration().settings, pin)?;
    let scope = EnrollmentScope::for_user(&session.user);
    let pin = stored_pin(cx, &scope, serial, pin, PinStorage::default())?;
    change_token(cx, serial, |token| token.pin = pin);
    Ok(())
}

/// Sets the initial PIN of a pending token, if it has none and the owner must choose one.
pub(super) fn set_first_pin(
    cx: &mut Context<'_>,
    session: &Session,
    (serial, token): (&Serial, &TokenV1),
    pin: Option<&SecretText>,
) -> Result<(), Stop> {
    if !session.is_enrolling(serial, token) || token.pin != Pin::Unset || !can_choose_pin(cx, session)? {
        return Ok(());
    }
    let pin = pin.filter(|pin| !pin.expose().is_empty());
    if pin.is_none() && token.token_type == TokenType::Fido2 && !passkeys_need_pin(cx, session)? {
        return Ok(());
    }
    set_pin(cx, session, serial, pin.ok_or_else(|| Refusal::InvalidPin(text!(error_pin_required)))?)
}
