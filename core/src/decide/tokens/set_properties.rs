//! `admin/set`: changes individual token properties.

use super::enroll::DESCRIPTION_LEN_MAX;
use crate::decide::enrollment::policies::{EnrollmentScope, PinStorage, stored_pin};
use crate::decide::prelude::*;
use crate::decide::rights::require_permission_for_selection;
use crate::decide::rights::token_selection::{ChangesTokens, Selection};
use crate::decide::stored::tokens::change_token;
use crate::policy::catalogue::{Action, admin};
use crate::record::InfoValue;
use crate::time::validity_date::parse_validity;

/// Maximum look-ahead and resync window. LinOTP has no limit, but each step costs one HMAC per wrong OTP.
pub(crate) const WINDOW_MAX: u32 = 100_000;

const DIGITS_MAX: u32 = 64;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetProperties {
    pub selection: Selection,
    /// Applied in the declaration order of `TokenProperty`.
    pub changes: Vec<TokenProperty>,
}

/// A property and its new value. Variants are declared in processing order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TokenProperty {
    /// `pin`: the OTP PIN.
    Pin(SecretText),
    MaxFailCount(u32),
    SyncWindow(u32),
    Description(String),
    CounterWindow(u32),
    OtpLen(u32),
    /// `hashlib`: `sha1`, `sha256` or `sha512`.
    Hashlib(String),
    /// `timeWindow` in seconds.
    TimeWindow(u32),
    /// `timeStep` in seconds; needs an exact serial.
    TimeStep(u32),
    /// `timeShift` in seconds.
    TimeShift(i64),
    CountAuth(u32),
    CountAuthMax(u32),
    CountAuthSuccess(u32),
    CountAuthSuccessMax(u32),
    /// `validityPeriodStart`: the start of the validity period, in the format `DD/MM/YY HH:MM`.
    ValidityPeriodStart(String),
    /// `validityPeriodEnd`, `DD/MM/YY HH:MM`.
    ValidityPeriodEnd(String),
    Phone(String),
}

/// The `admin/set` parameters, in processing order.
const USAGE: &str = "pin, MaxFailCount, SyncWindow, description, CounterWindow, OtpLen, hashlib, timeWindow, timeStep, \
    timeShift, countAuth, countAuthMax, countAuthSuccess, countAuthSuccessMax, validityPeriodStart, \
    validityPeriodEnd, phone";

impl TokenProperty {
    /// Parses a request parameter with a case-insensitive name. Returns `None` for unknown names.
    pub fn parse(name: &str, value: &str) -> Result<Option<Self>, Refusal> {
        let Some(name) = USAGE.split(", ").find(|known| known.eq_ignore_ascii_case(name)) else {
            return Ok(None);
        };
        let number = || parse_int(name, value, u32::MAX);
        Ok(Some(match name {
            "pin" => Self::Pin(SecretText::from(value)),
            "MaxFailCount" => Self::MaxFailCount(number()?),
            "SyncWindow" => Self::SyncWindow(parse_int(name, value, WINDOW_MAX)?),
            "description" => Self::Description(value.chars().take(DESCRIPTION_LEN_MAX).collect()),
            "CounterWindow" => Self::CounterWindow(parse_int(name, value, WINDOW_MAX)?),
            "OtpLen" => Self::OtpLen(parse_int(name, value, DIGITS_MAX)?),
            "hashlib" => Self::Hashlib(hash_name(name, value)?),
            "timeWindow" => Self::TimeWindow(number()?),
            "timeStep" => Self::TimeStep(number()?),
            "timeShift" => Self::TimeShift(
                value
                    .trim()
                    .parse()
                    .map_err(|_| invalid_value(name, &format!("'{value}' is not a whole number")))?,
            ),
            "countAuth" => Self::CountAuth(number()?),
            "countAuthMax" => Self::CountAuthMax(number()?),
            "countAuthSuccess" => Self::CountAuthSuccess(number()?),
            "countAuthSuccessMax" => Self::CountAuthSuccessMax(number()?),
            "validityPeriodStart" => Self::ValidityPeriodStart(parse_date(name, value)?),
            "validityPeriodEnd" => Self::ValidityPeriodEnd(parse_date(name, value)?),
            _ => Self::Phone(value.to_owned()),
        }))
    }

    /// Returns the parameter name, which the API reports as `set <name>`.
    #[must_use]
    pub fn name(&self) -> &'static str {
        USAGE.split(", ").nth(self.position()).unwrap_or_default()
    }

    const fn position(&self) -> usize {
        match self {
            Self::Pin(_) => 0,
            Self::MaxFailCount(_) => 1,
            Self::SyncWindow(_) => 2,
            Self::Description(_) => 3,
            Self::CounterWindow(_) => 4,
            Self::OtpLen(_) => 5,
            Self::Hashlib(_) => 6,
            Self::TimeWindow(_) => 7,
            Self::TimeStep(_) => 8,
            Self::TimeShift(_) => 9,
            Self::CountAuth(_) => 10,
            Self::CountAuthMax(_) => 11,
            Self::CountAuthSuccess(_) => 12,
            Self::CountAuthSuccessMax(_) => 13,
            Self::ValidityPeriodStart(_) => 14,
            Self::ValidityPeriodEnd(_) => 15,
            Self::Phone(_) => 16,
        }
    }
}

/// Builds the error for an invalid value, replacing quotes and markup as LinOTP clients expect.
fn invalid_value(name: &str, problem: &str) -> Refusal {
    let text: String = format!("setting {name} failed: {problem}")
        .chars()
        .map(|c| match c {
            '"' => '|',
            '\'' => ':',
            '&' => '+',
            '<' => '[',
            '>' => ']',
            other => other,
        })
        .collect();
    Refusal::Invalid(format!("[set] {text}").into()).about(name)
}

fn parse_int(name: &str, value: &str, max: u32) -> Result<u32, Refusal> {
    match value.trim().parse::<u32>() {
        Ok(number) if number <= max => Ok(number),
        _ => Err(invalid_value(name, &format!("'{value}' is not a whole number from 0 to {max}"))),
    }
}

fn hash_name(name: &str, value: &str) -> Result<String, Refusal> {
    let hash = value.trim().to_ascii_lowercase();
    match hash.as_str() {
        "sha1" | "sha256" | "sha512" => Ok(hash),
        _ => Err(invalid_value(name, &format!("'{value}' is not one of sha1, sha256, sha512"))),
    }
}

/// Validates a date in the format `DD/MM/YY HH:MM`.
fn parse_date(name: &str, value: &str) -> Result<String, Refusal> {
    let text = value.trim();
    match parse_validity(text) {
        Some(_) => Ok(text.to_owned()),
        None => Err(invalid_value(name, &format!("'{value}' is not a date in the format DD/MM/YY HH:MM"))),
    }
}

impl Request for SetProperties {
    /// Each property name with the number of tokens changed, in processing order.
    type Reply = Vec<(&'static str, u32)>;
    /// A wildcard requires scanning all tokens, so the state must be up to date.
    const NEEDS_READ_BARRIER: bool = true;

    fn queue_key(&self) -> Option<String> {
        self.selection.queue_key()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<(&'static str, u32)>, Stop> {
        if self.changes.is_empty() {
            return Err(Refusal::Usage(USAGE).into());
        }
        let mut changes: Vec<&TokenProperty> = self.changes.iter().collect();
        changes.sort_by_key(|change| change.position());
        let selected = self.selection.resolve(cx)?;
        for action in self.actions() {
            require_permission_for_selection(cx, action, &self.selection, &selected)?;
        }
        let serials = selected.serials;
        let mut results = Vec::with_capacity(changes.len());
        for change in changes {
            if let TokenProperty::TimeStep(seconds) = change {
                results.push((change.name(), self.set_time_step(cx, *seconds)?));
                continue;
            }
            for serial in &serials {
                apply(cx, serial, change)?;
            }
            results.push((change.name(), u32::try_from(serials.len()).unwrap_or(u32::MAX)));
        }
        let names: Vec<&str> = results.iter().map(|(name, _)| *name).collect();
        cx.audit.action_detail = format!("{}{}", cx.audit.action_detail, names.join(", ")).into();
        cx.audit.success = results.iter().any(|(_, tokens)| *tokens > 0);
        Ok(results)
    }
}

impl ChangesTokens for SetProperties {
    /// Changing the PIN has its own permission. All other properties require `set`, because even the phone number is
    /// sensitive: it determines where OTPs are sent.
    fn actions(&self) -> Vec<&'static Action<bool>> {
        let is_pin = |change: &TokenProperty| matches!(change, TokenProperty::Pin(_));
        let mut rights = Vec::new();
        if self.changes.iter().any(is_pin) {
            rights.push(&admin::SET_OTP_PIN);
        }
        if !self.changes.iter().all(is_pin) {
            rights.push(&admin::SET);
        }
        rights
    }
}

impl SetProperties {
    /// Changes the time step and rescales the TOTP counter, so that no used OTP becomes valid again.
    fn set_time_step(&self, cx: &mut Context<'_>, seconds: u32) -> Result<u32, Stop> {
        let requested = self.selection.serial_pattern().unwrap_or_default();
        if requested.contains('*') {
            return Err(Refusal::AmbiguousSerial(requested.to_owned()).into());
        }
        let serial = Serial::from(requested);
        let token = cx.view.token(&serial).ok_or_else(|| Refusal::UnknownSerial(requested.to_owned()))?;
        let (mut token, mut usage) = (TokenV1::clone(&token), UsageV1::clone(&cx.view.usage(&serial)));
        token
            .token_type
            .rules()
            .change_time_step(&mut token, &mut usage, u64::from(seconds))
            .map_err(|refusal| invalid_value("timeStep", &refusal.to_string()))?;
        cx.view.put_token(&serial, token);
        cx.view.put_usage(&serial, usage);
        Ok(1)
    }
}

fn apply(cx: &mut Context<'_>, serial: &Serial, change: &TokenProperty) -> Result<(), Stop> {
    let mut set_info =
        |key: &str, value| change_token(cx, serial, |token| drop(token.info.insert(key.into(), value)));
    let (text, number) =
        (|text: &str| InfoValue::Text(text.into()), |number: u32| InfoValue::Integer(number.into()));
    match change {
        TokenProperty::Pin(pin) => {
            let Some(token) = cx.view.token(serial) else { return Ok(()) };
            let policy_scope = EnrollmentScope::for_token(cx, &token)?;
            let storage = PinStorage { reversible: false, realms: &token.realms };
            let pin = stored_pin(cx, &policy_scope, serial, pin, storage)?;
            change_token(cx, serial, |token| token.pin = pin);
        }
        TokenProperty::TimeShift(seconds) => update_usage(cx, serial, |usage| usage.time_shift = *seconds),
        TokenProperty::CountAuth(count) => update_usage(cx, serial, |usage| usage.count_auth = Some(*count)),
        TokenProperty::CountAuthSuccess(count) => {
            update_usage(cx, serial, |usage| usage.count_auth_success = Some(*count));
        }
        // The caller handles this case, because it also has to rescale the counter.
        TokenProperty::TimeStep(_) => {}
        TokenProperty::MaxFailCount(max) => change_token(cx, serial, |token| token.fail_count_max = *max),
        TokenProperty::SyncWindow(size) => change_token(cx, serial, |token| token.sync_window = *size),
        TokenProperty::CounterWindow(size) => change_token(cx, serial, |token| token.count_window = *size),
        TokenProperty::OtpLen(digits) => change_token(cx, serial, |token| token.digits = *digits),
        TokenProperty::Description(new) => {
            change_token(cx, serial, |token| token.description = new.as_str().into());
        }
        TokenProperty::Hashlib(name) => set_info("hashlib", text(name)),
        TokenProperty::TimeWindow(seconds) => set_info("timeWindow", number(*seconds)),
        TokenProperty::CountAuthMax(max) => set_info("count_auth_max", number(*max)),
        TokenProperty::CountAuthSuccessMax(max) => set_info("count_auth_success_max", number(*max)),
        TokenProperty::ValidityPeriodStart(date) => set_info("validity_period_start", text(date)),
        TokenProperty::ValidityPeriodEnd(date) => set_info("validity_period_end", text(date)),
        TokenProperty::Phone(phone) => set_info("phone", text(phone)),
    }
    Ok(())
}

fn update_usage(cx: &mut Context<'_>, serial: &Serial, change: impl FnOnce(&mut UsageV1)) {
    let stored = cx.view.usage(serial);
    let mut usage = UsageV1::clone(&stored);
    change(&mut usage);
    if usage != *stored {
        cx.view.put_usage(serial, usage);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, add_token, root_admin};
    use crate::decide::test_state::TestState;
    use crate::record::{Pin, TokenType};

    fn state() -> TestState {
        let mut state = TestState::with_users();
        add_token(&mut state, "H1", Some(("staff", "u1")), &["corp"]);
        add_token(&mut state, "H2", Some(("staff", "u1")), &["corp"]);
        add_token(&mut state, "T1", None, &[]);
        state.change_token("T1", |token| {
            token.token_type = TokenType::Totp;
            token.info.insert("timeStep".into(), InfoValue::Integer(30));
        });
        state.change_usage("T1", |usage| usage.next_counter = 1001);
        state
    }

    fn set(serial: &str, changes: &[(&str, &str)]) -> SetProperties {
        let changes =
            changes.iter().map(|(name, value)| TokenProperty::parse(name, value).unwrap().unwrap()).collect();
        SetProperties { selection: Selection::serial(serial), changes }
    }

    fn text(token: &TokenV1, key: &str) -> Option<InfoValue> {
        token.info.get(key).cloned()
    }

    /// Names are case-insensitive, and results are in processing order.
    #[test]
    fn every_property_is_set_and_reported_in_order() {
        let mut state = state();
        let request = set(
            "H1",
            &[
                ("PHONE", "123"),
                ("validityperiodend", "31/12/26 23:59"),
                ("validityPeriodStart", "01/01/26 00:00"),
                ("countauthsuccessmax", "4"),
                ("countauthsuccess", "3"),
                ("countauthmax", "2"),
                ("countauth", "1"),
                ("timeshift", "-30"),
                ("timewindow", "300"),
                ("hashlib", "SHA256"),
                ("otplen", "8"),
                ("counterwindow", "20"),
                ("description", "new"),
                ("syncwindow", "500"),
                ("maxfailcount", "5"),
                ("pin", "1234"),
            ],
        );
        let order: Vec<&str> = USAGE.split(", ").filter(|name| *name != "timeStep").collect();
        let reply = state.run(&request).unwrap();
        assert_eq!(reply, order.iter().map(|name| (*name, 1)).collect::<Vec<_>>());
        let token = state.token("H1");
        assert_eq!(
            (token.fail_count_max, token.sync_window, token.count_window, token.digits),
            (5, 500, 20, 8)
        );
        assert_eq!(&*token.description, "new");
        let Pin::Hashed(hash) = &token.pin else { panic!("no PIN") };
        assert!(state.keyring.verify_pin(hash, "1234").unwrap());
        let texts = [
            ("hashlib", "sha256"),
            ("phone", "123"),
            ("validity_period_start", "01/01/26 00:00"),
            ("validity_period_end", "31/12/26 23:59"),
        ];
        for (key, value) in texts {
            assert_eq!(text(&token, key), Some(InfoValue::Text(value.into())), "{key}");
        }
        for (key, value) in [("timeWindow", 300), ("count_auth_max", 2), ("count_auth_success_max", 4)] {
            assert_eq!(text(&token, key), Some(InfoValue::Integer(value)), "{key}");
        }
        let usage = state.usage("H1");
        assert_eq!((usage.time_shift, usage.count_auth, usage.count_auth_success), (-30, Some(1), Some(3)));
        assert!(state.last_audit().action_detail.starts_with("pin, MaxFailCount, SyncWindow"));
        assert!(!format!("{:?}", state.last_audit()).contains("1234"));
    }

    #[test]
    fn reports_the_number_of_selected_tokens() {
        let mut state = state();
        assert_eq!(state.run(&set("H*", &[("otplen", "8")])), Ok(vec![("OtpLen", 2)]));
        assert_eq!(state.run(&set("H9", &[("otplen", "8")])), Ok(vec![("OtpLen", 0)]));
        assert!(!state.last_audit().success);
        let user_request = SetProperties {
            selection: Selection {
                user: crate::decide::directory::user::UserParams::login("alice"),
                ..Selection::default()
            },
            changes: vec![TokenProperty::OtpLen(6)],
        };
        assert_eq!(state.run(&user_request), Ok(vec![("OtpLen", 2)]));
        assert_eq!(state.run(&set("H1", &[])), Err(Refusal::Usage(USAGE)));
    }

    /// `Count = floor(Count * oldStep / newStep)`; 1001 steps of 30 s are 500 whole steps of 60 s.
    #[test]
    fn changing_time_step_requires_an_exact_serial() {
        let mut state = state();
        assert_eq!(state.run(&set("T1", &[("timestep", "60")])), Ok(vec![("timeStep", 1)]));
        assert_eq!(state.usage("T1").next_counter, 500);
        let table = [
            ("T*", "60", Refusal::AmbiguousSerial("T*".into())),
            ("T9", "60", Refusal::UnknownSerial("T9".into())),
            ("", "60", Refusal::UnknownSerial("".into())),
        ];
        for (serial, seconds, refusal) in table {
            assert_eq!(state.run(&set(serial, &[("timestep", seconds)])), Err(refusal), "{serial}");
        }
        let Err(Refusal::Detailed { message, .. }) =
            state.run(&set("T1", &[("pin", "9"), ("timestep", "45")]))
        else {
            panic!("45 seconds were accepted");
        };
        assert!(message.to_string().starts_with("[set] setting timeStep failed: "), "{message}");
        // Everything is rolled back.
        assert_eq!(state.token("T1").pin, Pin::Unset);
    }

    /// As in LinOTP, the time step is stored for every token type.
    #[test]
    fn time_step_is_stored_for_other_token_types() {
        let mut state = state();
        assert_eq!(state.run(&set("H1", &[("timestep", "30")])), Ok(vec![("timeStep", 1)]));
        assert_eq!(text(&state.token("H1"), "timeStep"), Some(InfoValue::Integer(30)));
    }

    /// Quotes and markup characters are replaced.
    #[test]
    fn rejects_invalid_values() {
        let table = [
            ("otplen", "six"),
            ("OtpLen", "-1"),
            ("OtpLen", "65"),
            ("maxfailcount", ""),
            ("syncwindow", "100001"),
            ("timeshift", "soon"),
            ("hashlib", "md5"),
            ("countauth", "1.5"),
            ("validityperiodend", "2026-12-31"),
            ("validityperiodend", "31/02/26 12:00"),
        ];
        for (name, value) in table {
            let Err(Refusal::Detailed { message, .. }) = TokenProperty::parse(name, value) else {
                panic!("{name}={value}")
            };
            assert!(message.to_string().starts_with("[set] setting "), "{message}");
        }
        let Err(Refusal::Detailed { message, .. }) = TokenProperty::parse("otplen", "<\"&'>") else {
            panic!("accepted")
        };
        assert!(message.to_string().contains(":[|+:]:"), "{message}");
        assert_eq!(TokenProperty::parse("serial", "H1"), Ok(None));
    }

    #[test]
    fn every_property_requires_realm_permission() {
        let mut state = state();
        state.caller.administrator = Some(root_admin());
        add_token(&mut state, "L1", None, &["lab"]);
        let is_denied = |result| matches!(result, Err(Refusal::NotAllowed(_)));
        for name in USAGE.split(", ") {
            let value = if name.starts_with("validity") { "01/01/30 00:00" } else { "1" };
            let value = if name == "hashlib" { "sha1" } else { value };
            let right = if name == "pin" { "setOTPPIN" } else { "set" };
            let request = |serial| set(serial, &[(name, value)]);
            for (action, realm) in [("show, enable, setMOTPPIN", "lab"), (right, "corp")] {
                add_policy(&mut state, "p", "admin", action, realm);
                assert!(is_denied(state.run(&request("L1"))), "{name} with {action} in {realm}");
            }
            for pattern in ["*", "L*"] {
                // The error must not reveal which tokens exist.
                let refusal = format!("you do not have the '{right}' permission for token {pattern}");
                assert_eq!(state.run(&request(pattern)), Err(Refusal::NotAllowed(refusal.into())), "{name}");
            }
            add_policy(&mut state, "p", "admin", right, "lab");
            // The time step may be invalid for this token, so check only that access is not denied.
            assert!(!is_denied(state.run(&request("L1"))), "{name} with permission");
        }
    }

    #[test]
    fn descriptions_are_truncated_to_80_characters() {
        let long = "ä".repeat(81);
        assert_eq!(
            TokenProperty::parse("description", &long),
            Ok(Some(TokenProperty::Description("ä".repeat(80))))
        );
    }
}
