//! Endpoints for users to change or claim a token. LinOTP's self-service app expects exactly `1` or `true` on success.

use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decide::selfservice::claim_token::{ClaimToken, FindUnassignedToken};
use tessera_core::user::Serial;

use super::SESSION;
use crate::prelude::*;

const REPLIES: &[Content] = &[value::<JsonObject>()];

const fn token_doc(summary: &'static str) -> Doc {
    Doc::new(summary, REPLIES)
        .notes("Returns `{}` if the user does not own the token.")
        .with_params(&[SESSION, ONE_SERIAL])
}

async fn run(call: &Call, change: Change, key: &str) -> Result<Reply, Failure> {
    let name = call.caller.action.trim_start_matches("userservice/");
    let (is_flag, is_silent) = (
        matches!(change, Change::Unassign(_) | Change::Resync(..)),
        !matches!(change, Change::Description(_)),
    );
    match call.run_in_session(name, ChangeToken { serial: call.params.get_owned("serial"), change }).await {
        Ok(done) => {
            let response =
                reply::value(json!({ key: if is_flag { Value::from(done) } else { Value::from(1) } }));
            Ok(response.rejected_unless(done))
        }
        Err(Failure::Refused { refusal: refusal @ Refusal::UnknownSerial(_), .. }) if is_silent => {
            Ok(reply::value(json!({})).outcome(ReplyOutcome::Rejected).with_error(&refusal))
        }
        Err(other) => Err(other),
    }
}

pub(crate) const ENABLE: Doc = token_doc("Enables one of the user's tokens.")
    .differs_from_linotp("A token whose enrollment is unfinished cannot be enabled.");

pub(crate) async fn enable(call: Call) -> Result<Reply, Failure> {
    run(&call, Change::Enable, "enable token").await
}

pub(crate) const DISABLE: Doc = token_doc("Disables one of the user's tokens.");

pub(crate) async fn disable(call: Call) -> Result<Reply, Failure> {
    run(&call, Change::Disable, "disable token").await
}

pub(crate) const DELETE: Doc = token_doc("Deletes one of the user's tokens.");

pub(crate) async fn delete(call: Call) -> Result<Reply, Failure> {
    run(&call, Change::Delete, "delete token").await
}

pub(crate) const RESET: Doc = token_doc("Resets the fail counter of one of the user's tokens.");

pub(crate) async fn reset(call: Call) -> Result<Reply, Failure> {
    run(&call, Change::Reset, "reset Failcounter").await
}

pub(crate) const UNASSIGN: Doc = token_doc("Unassigns one of the user's tokens.").with_params(&[
    SESSION,
    ONE_SERIAL,
    &[optional("pin", Secret, "new PIN; cleared if omitted")],
]);

pub(crate) async fn unassign(mut call: Call) -> Result<Reply, Failure> {
    let change = Change::Unassign(call.params.take_secret("pin"));
    run(&call, change, "unassign token").await
}

pub(crate) const SET_PIN: Doc = token_doc("Sets the PIN of one of the user's tokens.").with_params(&[
    SESSION,
    ONE_SERIAL,
    &[required("userpin", Secret, "the PIN")],
]);

pub(crate) async fn set_pin(mut call: Call) -> Result<Reply, Failure> {
    let change = Change::Pin(call.params.take_secret("userpin"));
    run(&call, change, "set userpin").await
}

pub(crate) const SET_MPIN: Doc = token_doc("Sets the PIN that the user types into an mOTP app.")
    .with_params(&[SESSION, ONE_SERIAL, &[required("pin", Secret, "the PIN")]]);

pub(crate) async fn set_mpin(mut call: Call) -> Result<Reply, Failure> {
    let change = Change::DevicePin(call.params.take_secret("pin"));
    run(&call, change, "set userpin").await
}

pub(crate) const RESYNC: Doc = token_doc("Resyncs one of the user's tokens.").with_params(&[
    SESSION,
    ONE_SERIAL,
    &[required("otp1", Secret, "first OTP"), required("otp2", Secret, "the next OTP")],
]);

pub(crate) async fn resync(mut call: Call) -> Result<Reply, Failure> {
    let change = Change::Resync(call.params.take_secret("otp1"), call.params.take_secret("otp2"));
    run(&call, change, "resync Token").await
}

pub(crate) const SET_TOKEN_DESCRIPTION: Doc =
    Doc::new("Sets the description of one of the user's tokens.", REPLIES).with_params(&[
        SESSION,
        ONE_SERIAL,
        &[required("description", Text, "the description")],
    ]);

pub(crate) async fn set_token_description(call: Call) -> Result<Reply, Failure> {
    run(&call, Change::Description(call.params.text("description").map(str::to_owned)), "set description")
        .await
}

pub(crate) const ASSIGN: Doc = Doc::new("Assigns an unassigned token to the user.", REPLIES)
    .with_params(&[
        SESSION,
        ONE_SERIAL,
        &[optional("description", Text, "the description"), optional("pin", Secret, "the PIN")],
    ])
    .differs_from_linotp("Setting a PIN requires `setOTPPIN`, and the PIN rules apply.");

pub(crate) async fn assign(mut call: Call) -> Result<Reply, Failure> {
    let params = &mut call.params;
    let action = ClaimToken {
        serial: params.get_owned("serial"),
        description: params.get_owned("description"),
        pin: params.take_secret("pin"),
    };
    call.run_in_session("assign", action).await?;
    Ok(reply::value(json!({ "assign token": true })))
}

pub(crate) const FIND_TOKEN_BY_OTP: Doc =
    Doc::new("Finds the unassigned token that generated an OTP.", REPLIES).with_params(&[
        SESSION,
        &[required("otp", Secret, "the OTP (not consumed)"), optional("type", Text, "filter by token type")],
    ]);

pub(crate) async fn find(mut call: Call) -> Result<Reply, Failure> {
    let action = FindUnassignedToken {
        otp: call.params.take_secret("otp"),
        token_type: call.params.get_owned("type"),
    };
    let found = call.run_in_session("getSerialByOtp", action).await?;
    Ok(reply::value(json!({ "serial": found.as_ref().map_or("", Serial::as_str) }))
        .rejected_unless(found.is_some()))
}
