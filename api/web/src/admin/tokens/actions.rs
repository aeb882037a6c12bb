//! Actions on a single token.

use std::collections::BTreeMap;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::{self, Params};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::lifecycle::{Assign, AssignUnowned, Remove, Reset, SetActive, Unassign};
use tessera_core::decide::tokens::resync::Resync;
use tessera_core::decide::tokens::set_properties::{SetProperties, TokenProperty};
use tessera_core::decide::tokens::set_validity::SetValidity;
use tessera_core::decide::tokens::test_otp::{OtpTestResult, TestOtp};
use tessera_core::decide::tokens::token_realm::SetTokenRealms;
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;
use tessera_texts::{msg, text};

use super::row::Settings;
use crate::local_time::utc_seconds;

/// Runs an action that needs no further input.
pub(crate) async fn apply(call: &Call, action: &str, serial: &str) -> Result<(), Failure> {
    let selection = Selection::serial(serial);
    match action {
        "unlock" => call.run_as_action("admin/reset", Reset { selection }).await.map(drop),
        "enable" => call.run_as_action("admin/enable", SetActive { selection, active: true }).await.map(drop),
        "disable" => {
            call.run_as_action("admin/disable", SetActive { selection, active: false }).await.map(drop)
        }
        "unassign" => call
            .run_as_action("admin/unassign", Unassign { serial: Some(serial.to_owned()), pin: None })
            .await
            .map(drop),
        "remove" => {
            let request = Remove { serials: vec![serial.to_owned()], user: UserParams::default() };
            call.run_as_action("admin/remove", request).await.map(drop)
        }
        _ => Err(Refusal::Invalid(text!(common_unknown_action_action, action)).into()),
    }
}

pub(crate) async fn assign(call: &Call, serial: &str) -> Result<(), Failure> {
    let user = call.user();
    if user.user.trim().is_empty() {
        return Err(Refusal::MissingParameter("user").into());
    }
    let request = Assign { serials: vec![serial.to_owned()], user, pin: None };
    // Only the form that names the current owner takes a token away.
    match call.params.is_set("reassign") {
        true => call.run_as_action("admin/assign", request).await.map(drop),
        false => call.run_as_action("admin/assign", AssignUnowned(request)).await.map(drop),
    }
}

pub(super) fn invalid(problem: &str) -> Failure {
    Refusal::Invalid(problem.into()).into()
}

pub(crate) async fn set_pin(call: &mut Call, serial: &str) -> Result<(), Failure> {
    let Some(pin) = call.params.take_secret("pin").filter(|pin| !pin.expose().is_empty()) else {
        return Err(invalid(call.page_request.language.say(msg::token_enter_new_pin)));
    };
    store_pin(call, serial, pin).await
}

pub(super) async fn store_pin(call: &Call, serial: &str, pin: SecretText) -> Result<(), Failure> {
    let request =
        SetProperties { selection: Selection::serial(serial), changes: vec![TokenProperty::Pin(pin)] };
    call.run_as_action("admin/set", request).await.map(drop)
}

/// Checks a code. An invalid code is returned as an error for the form to display.
pub(crate) async fn test_code(call: &mut Call, serial: &str) -> Result<(), Failure> {
    let otp = call.params.take_secret("code").unwrap_or_else(|| SecretText::from(""));
    let language = call.page_request.language;
    let problem =
        match call.run_as_action("admin/getSerialByOtp", TestOtp { serial: serial.into(), otp }).await? {
            OtpTestResult::Valid => return Ok(()),
            OtpTestResult::Stale => language.say(msg::token_code_or_later_one),
            OtpTestResult::OutOfSync => language.say(msg::token_code_belongs_token_but),
            OtpTestResult::Wrong => language.say(msg::token_code_does_not_match),
        };
    Err(invalid(problem))
}

pub(crate) async fn resync(call: &mut Call, serial: &str) -> Result<bool, Failure> {
    let mut otp = |name| call.params.take_secret(name).unwrap_or_else(|| SecretText::from(""));
    let (otp1, otp2) = (otp("otp1"), otp("otp2"));
    call.run_as_action(
        "admin/resync",
        Resync { selection: Selection::serial(serial), otp1, otp2, challenges: None },
    )
    .await
}

/// Saves the settings that differ from the stored ones.
pub(crate) async fn edit(call: &Call, serial: &str, stored: &Settings) -> Result<(), Failure> {
    let params = &call.params;
    reject_unusable_limits(call, stored)?;
    let (changes, limits) = (changed_properties(params, stored)?, parse_limits(params, stored)?);
    if !changes.is_empty() {
        call.run_as_action("admin/set", SetProperties { selection: Selection::serial(serial), changes })
            .await?;
    }
    if !limits.is_empty() {
        call.run_as_action(
            "admin/setValidity",
            SetValidity { serials: vec![serial.to_owned()], parameters: limits },
        )
        .await?;
    }
    let mut realms = params.list("realms[]");
    realms.extend(params.list("realms"));
    realms.sort_unstable();
    let before: Vec<&str> = stored.realms.split(", ").filter(|realm| !realm.is_empty()).collect();
    if realms != before {
        let realms = Some(realms.join(","));
        call.run_as_action("admin/tokenrealm", SetTokenRealms { serial: Some(serial.to_owned()), realms })
            .await?;
    }
    Ok(())
}

/// Rejects limits that no login can meet. The API accepts them, as LinOTP's does.
fn reject_unusable_limits(call: &Call, stored: &Settings) -> Result<(), Failure> {
    let (params, language) = (&call.params, call.page_request.language);
    if stored.max_fail_count > 0
        && params.text("maxfailcount").and_then(|text| text.trim().parse().ok()) == Some(0)
    {
        return Err(invalid(language.say(msg::token_maximum_0_failed_attempts)));
    }
    let [start, end] = ["starts", "ends"].map(|name| params.text(name).and_then(utc_seconds));
    if start.zip(end).is_some_and(|(start, end)| end <= start) {
        return Err(invalid(language.say(msg::token_validity_must_start_before)));
    }
    Ok(())
}

fn changed_properties(params: &Params, stored: &Settings) -> Result<Vec<TokenProperty>, Refusal> {
    let target = stored.target.as_ref();
    let step = stored.step.clone().unwrap_or_default();
    let details = [
        ("description", stored.description.clone()),
        ("maxfailcount", stored.max_fail_count.to_string()),
        ("otplen", stored.digits.to_string()),
        ("counterwindow", stored.window.to_string()),
        ("syncwindow", stored.sync_window.to_string()),
        ("timestep", step),
        (
            "phone",
            target.filter(|(name, _)| name == "phone").map(|(_, text)| text.clone()).unwrap_or_default(),
        ),
    ];
    let changed_value = |(name, before): &(&'static str, String)| {
        params.text(name).filter(|input| input.trim() != before).map(|input| (*name, input.trim().to_owned()))
    };
    let parsed =
        details.iter().filter_map(changed_value).map(|(name, text)| TokenProperty::parse(name, &text));
    Ok(parsed.collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect())
}

/// Returns the changed limits as `admin/setValidity` parameters. An empty field removes the limit.
fn parse_limits(params: &Params, stored: &Settings) -> Result<BTreeMap<String, String>, Refusal> {
    let mut limits = BTreeMap::new();
    let unlimited = || "unlimited".to_owned();
    for (name, before) in
        [("countauthmax", &stored.max_logins), ("countauthsuccessmax", &stored.max_successes)]
    {
        if let Some(input) = params.text(name).map(str::trim).filter(|input| input != before) {
            limits.insert(name.to_owned(), if input.is_empty() { unlimited() } else { input.to_owned() });
        }
    }
    for (field, name, before) in [
        ("starts", "validityperiodstart", &stored.valid_from),
        ("ends", "validityperiodend", &stored.valid_until),
    ] {
        if let Some(input) = params.text(field).map(str::trim).filter(|input| input != before) {
            let limit = match input {
                "" => unlimited(),
                _ => utc_seconds(input)
                    .ok_or_else(|| params::invalid_param(field, "expected a date and time"))?
                    .to_string(),
            };
            limits.insert(name.to_owned(), limit);
        }
    }
    Ok(limits)
}
