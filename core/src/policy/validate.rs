//! Validation of policies before they are stored.

use tessera_texts::{Text, text};

use super::action_syntax::{ActionMap, RawValue};
use super::catalogue::authentication::{AUTH_CACHE, OTP_SEPARATOR};
use super::catalogue::authorization::{PRIORITY, RADIUS_REPLY};
use super::catalogue::{self, AllowedValues, Definition, admin};
use super::condition::time;
use super::radius_reply::RadiusReply;
use super::scope::Scope;
use super::set::none_as_empty;
use super::value::{ActionValue, AuthCache, IntOrDuration, OtpSeparator, ValueType, words};
use crate::record::PolicyV1;
use crate::settings::parse_switch;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", Text::from(self))]
pub enum InvalidAction {
    /// The action does not exist in the scope.
    Unknown {
        scope: Scope,
        action: Box<str>,
    },
    Other(Text),
}

impl From<&InvalidAction> for Text {
    fn from(error: &InvalidAction) -> Self {
        match error {
            InvalidAction::Unknown { scope, action } => text!(error_unknown_action_action_in, action, scope),
            InvalidAction::Other(text) => text.clone(),
        }
    }
}

/// Normalizes the `active` column. In stored policies, `True` is the only word that means active.
pub fn normalize_active(text: &str) -> Result<&str, String> {
    if none_as_empty(text).is_empty() || matches!(text.trim(), word if word.eq_ignore_ascii_case("true")) {
        return Ok(text.trim());
    }
    match parse_switch(text) {
        Some(true) => Ok("True"),
        Some(false) => Ok("False"),
        None => Err(format!("active: '{text}' is not a boolean; use True or False")),
    }
}

/// Converts a policy to its stored form, which nodes of all versions interpret identically.
pub fn normalize_policy(record: PolicyV1) -> Result<PolicyV1, String> {
    let active = normalize_active(&record.active)?.into();
    let time = if none_as_empty(&record.time).is_empty() {
        record.time
    } else {
        time::normalize(&record.time).map_err(|error| format!("time: {error}"))?.into()
    };
    Ok(PolicyV1 { active, time, ..record })
}

/// Checks the names and values of a policy's actions.
pub fn check_actions(scope: &str, items: &ActionMap) -> Result<(), InvalidAction> {
    let known_scope = Scope::named(scope);
    if known_scope.is_none() && !is_misspelled_scope(scope, items) {
        return Err(InvalidAction::Other(text!(error_unknown_scope_name, name = scope)));
    }
    let Some(scope) = known_scope else { return Ok(()) };
    if matches!(scope, Scope::Ocra | Scope::Ocra2) {
        return Ok(());
    }
    items.iter().try_for_each(|(key, written)| check_action(scope, key, written))
}

/// Checks one action, as [`check_actions`] does.
pub fn check_action(scope: Scope, key: &str, raw: &RawValue) -> Result<(), InvalidAction> {
    let Some(definition) = catalogue::find(scope, key) else {
        if !is_accepted_unlisted_action(scope, key) {
            return Err(InvalidAction::Unknown { scope, action: key.into() });
        }
        return Ok(());
    };
    if *raw == RawValue::On && matches!(definition.kind, ValueType::Text | ValueType::Set) {
        return Err(InvalidAction::Other(text!(error_action_action_needs_value, action = definition.name)));
    }
    check_grammar(definition.name, raw)?;
    check_value(definition, raw)
}

/// Checks values that have their own syntax.
fn check_grammar(action: &'static str, raw: &RawValue) -> Result<(), InvalidAction> {
    let value = Box::<str>::read(raw).unwrap_or_default();
    let expected = if action == RADIUS_REPLY.name {
        RadiusReply::parse(&value).err()
    } else if action == AUTH_CACHE.name && AuthCache::read(raw).is_none() {
        Some("a duration of at most one day and a repeat count, such as 10s/2".to_owned())
    } else if action == PRIORITY.name && i64::read(raw).is_none() {
        Some("a number".to_owned())
    } else if action == OTP_SEPARATOR.name && OtpSeparator::read(raw).is_none() {
        Some("one punctuation character in quotes, such as \",\"".to_owned())
    } else {
        None
    };
    expected.map_or(Ok(()), |expected| Err(invalid_value(action, &value, &expected)))
}

fn invalid_value(action: &str, value: &str, expected: &str) -> InvalidAction {
    InvalidAction::Other(text!(error_action_action_cannot_value, action, value, expected))
}

/// Returns true for a `*` policy that uses LinOTP's misspelling of the `gettoken` scope. As in LinOTP, such a policy
/// is accepted but has no effect.
fn is_misspelled_scope(scope: &str, items: &ActionMap) -> bool {
    scope == "getToken" && items.iter().all(|(key, _)| key == "*")
}

fn is_accepted_unlisted_action(scope: Scope, key: &str) -> bool {
    (key == "*" && scope.applies_to_administrators()) || (scope == Scope::Admin && key == admin::INIT_ETNG)
}

fn check_value(definition: &Definition, raw: &RawValue) -> Result<(), InvalidAction> {
    let text = match raw {
        RawValue::On => "1",
        RawValue::Off if definition.kind == ValueType::Int => "0",
        RawValue::Off => "False",
        RawValue::Text(text) => text,
    };
    let has_valid_type = match definition.kind {
        ValueType::Bool => {
            ["true", "false", "yes", "no", "1", "0"].iter().any(|word| word.eq_ignore_ascii_case(text.trim()))
        }
        ValueType::Int => text.trim().parse::<i64>().is_ok(),
        ValueType::IntOrDuration => IntOrDuration::read(raw).is_some(),
        ValueType::Text | ValueType::Set => true,
    };
    if has_valid_type && is_allowed(definition.values, text) {
        return Ok(());
    }
    Err(invalid_value(definition.name, text, &describe_expected(definition)))
}

fn is_allowed(values: AllowedValues, text: &str) -> bool {
    match values {
        AllowedValues::Any => true,
        AllowedValues::OneOf(list) => list.contains(&text.trim()),
        AllowedValues::Range(min, max) => {
            text.trim().parse::<i64>().is_ok_and(|number| (min..=max).contains(&number))
        }
        AllowedValues::ListOf(list) => words(text).all(|word| list.contains(&word)),
    }
}

fn describe_expected(definition: &Definition) -> String {
    match (definition.values, definition.kind) {
        (AllowedValues::OneOf(list), _) => format!("one of {}", list.join(", ")),
        (AllowedValues::Range(min, max), _) => format!("a number from {min} to {max}"),
        (AllowedValues::ListOf(list), _) => format!("a space-separated list of {}", list.join(", ")),
        (AllowedValues::Any, ValueType::Bool) => "true or false".to_owned(),
        (AllowedValues::Any, ValueType::Int) => "a number".to_owned(),
        (AllowedValues::Any, ValueType::IntOrDuration) => "a number or a duration such as '8d 1m'".to_owned(),
        (AllowedValues::Any, ValueType::Text | ValueType::Set) => "a string".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(scope: &str, action: &str, expected: bool) {
        let result = check_actions(scope, &ActionMap::parse(action).unwrap());
        assert_eq!(result.is_ok(), expected, "{scope}: {action}: {result:?}");
    }

    #[test]
    fn normalizes_active_flag() {
        for (text, stored) in [
            ("True", "True"),
            ("TRUE ", "TRUE"),
            ("yes", "True"),
            ("On", "True"),
            ("1", "True"),
            ("", ""),
            ("None", "None"),
            ("False", "False"),
            ("no", "False"),
            ("OFF", "False"),
            ("0", "False"),
        ] {
            let record = PolicyV1 { active: text.into(), ..PolicyV1::default() };
            assert_eq!(normalize_policy(record).map(|record| record.active), Ok(stored.into()), "{text}");
        }
        for text in ["2", "maybe", "Flase", "wahr"] {
            let expected = format!("active: '{text}' is not a boolean; use True or False");
            assert_eq!(normalize_active(text), Err(expected));
        }
    }

    #[test]
    fn actions_and_values_are_checked_by_type() {
        for (scope, action, expected) in [
            ("authentication", "autosms", true),
            ("authentication", "!autosms", true),
            ("authentication", "autosms=TRUE, passthru=no, passOnNoToken=1", true),
            ("authentication", "autosms=maybe", false),
            ("authentication", "autosms=on", false),
            ("authentication", "nosuch", false),
            ("authentication", "*", false),
            ("getToken", "*", true),
            ("getToken", "max_count_hotp=3", false),
            ("nowhere", "*", false),
            ("authentication", "otppin=0", true),
            ("authentication", "otppin=token_pin", true),
            ("authentication", "otppin=4", false),
            ("authentication", "otppin=Password", false),
            ("authentication", "otppin", false),
            ("authentication", "!otppin", false),
            ("authentication", "challenge_response=HMAC TOTP", true),
            ("authentication", "challenge_response=HMAC,TOTP", false),
            ("authentication", "support_offline=qr forward", true),
            ("authentication", "support_offline=hmac", true),
            ("authentication", "support_offline=totp", false),
            ("authentication", "smstext=Hello, your otp is <otp>", false),
            ("authentication", "smstext=\"Hello, your otp is <otp>\"", true),
            ("authentication", "smstext=", true),
            ("authentication", "smstext", false),
            ("authentication", "forward_server", false),
            ("authentication", "qrtanurl.app2=https://a", true),
            ("authentication", "fido2_user_verification_requirement=preferred", true),
            ("authentication", "fido2_user_verification_requirement=always", false),
            ("enrollment", "maxtoken=3, maxtokenHMAC=1, tokencount=100", true),
            ("enrollment", "maxtoken=many", false),
            ("enrollment", "maxtoken", true),
            ("enrollment", "otp_pin_random=99", true),
            ("enrollment", "otp_pin_random=100", false),
            ("enrollment", "otp_pin_encrypt=1", true),
            ("enrollment", "otp_pin_encrypt=2", false),
            ("enrollment", "lostTokenValid=8d 1m", true),
            ("enrollment", "lostTokenValid=P1DT2H", true),
            ("enrollment", "lostTokenValid=10", true),
            ("enrollment", "lostTokenValid=soon", false),
            ("enrollment", "partition=1", false),
            ("selfservice", "enrollHMAC, reset, hmac_otplen=8", true),
            ("selfservice", "hmac_otplen=7", false),
            ("selfservice", "*", false),
            ("admin", "*", true),
            ("admin", "initETNG, initSPASS, initHMAC, show", true),
            ("admin", "initNOSUCH", false),
            ("system", "*", true),
            ("system", "read, write", true),
            ("system", "delete", false),
            ("reporting.access", "*", true),
            ("gettoken", "*", false),
            ("gettoken", "max_count_dpw=3", true),
            ("ocra", "anything goes=here", true),
            ("ocra2", "*", true),
            ("nosuch", "a", false),
        ] {
            check(scope, action, expected);
        }
    }
}
