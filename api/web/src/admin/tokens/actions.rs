//! Actions on a single token.

use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::lifecycle::{Assign, AssignUnowned, Remove, Reset, SetActive, Unassign};
use tessera_core::decide::tokens::resync::Resync;
use tessera_core::decide::tokens::set_properties::{SetProperties, TokenProperty};
use tessera_core::decide::tokens::test_otp::{OtpTestResult, TestOtp};

use crate::prelude::*;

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
    let otp = call.params.take_secret("code").unwrap_or_default();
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

pub(crate) async fn resync(call: &mut Call, serial: &str) -> Result<(), Failure> {
    let mut otp = |name| call.params.take_secret(name).unwrap_or_default();
    let (otp1, otp2) = (otp("otp1"), otp("otp2"));
    let request = Resync { selection: Selection::serial(serial), otp1, otp2, challenges: None };
    match call.run_as_action("admin/resync", request).await? {
        true => Ok(()),
        false => Err(invalid(call.page_request.language.say(msg::token_these_not_two_consecutive))),
    }
}
