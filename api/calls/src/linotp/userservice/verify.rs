//! `/userservice/verify`, and phone activation: `activate_init`, `activate_check_status`, `finishocra2token`.

use tessera_core::decide::login::transaction::TransactionStatus;
use tessera_core::decide::selfservice::verify_factor::{
    PollChallenges, PollResult, VerifyFactor, VerifyPurpose, VerifyStep,
};

use super::{SESSION, response};
use crate::linotp::validate::{self, check_status};
use crate::prelude::*;

pub(crate) const VERIFY: Doc = Doc::new(
    "Tests one of the user's tokens.",
    &[value_with_detail::<bool, JsonObject>()],
)
.notes(
    "`serial` alone issues a challenge; a transaction ID alone returns its status. A test counts as a login.",
)
.with_params(&[
    SESSION,
    TRANSACTION_PARAMS,
    &[
        optional("serial", Text, "token serial number"),
        optional("otp", Secret, "the OTP or challenge response"),
    ],
])
.differs_from_linotp("Only the named token is checked.");

pub(crate) async fn verify(mut call: Call) -> Result<Reply, Failure> {
    let (serial, transaction) =
        (call.params.get_owned("serial"), call.params.transaction().map(str::to_owned));
    let test = |step, serial| VerifyFactor::new(VerifyPurpose::Test, step, serial);
    if let Some(otp) = call.params.take_secret("otp") {
        let action = VerifyFactor { transaction, ..test(VerifyStep::Answer(otp), serial) };
        return Ok(response::verdict_reply(call.run_in_session("verify", action).await?.accepted, 1, None));
    }
    if transaction.is_none() {
        let prompt = call.run_in_session("verify", test(VerifyStep::Challenge, serial)).await?.prompt;
        let refusal = Refusal::Conflict("cannot issue a challenge for this token".into());
        let detail = response::challenge_detail(&prompt.ok_or(Failure::Refused { refusal, id: 1 })?);
        return Ok(response::verdict_reply(false, 1, Some(detail.into())));
    }
    let poll =
        call.run_in_session("verify", PollChallenges { transaction, ..PollChallenges::default() }).await?;
    let [status] = poll.challenges.as_slice() else {
        return Err(Refusal::NotFound("the transaction ID must match exactly one open challenge".into())
            .about("transactionid")
            .into());
    };
    if poll.phone_has_responded {
        call.run_in_session("verify", test(VerifyStep::CollectPhoneResponse, None)).await?;
    }
    Ok(response::verdict_reply(status.valid, 1, Some(response::challenge_state(status))))
}

/// Maps a refusal to `false`, because the only errors that these endpoints report are a missing session and a missing
/// permission.
fn refusal_as_false(result: Result<Reply, Failure>) -> Result<Reply, Failure> {
    match result {
        Err(Failure::Refused { refusal, .. })
            if !matches!(
                refusal,
                Refusal::NoSession | Refusal::NotAllowed(_) | Refusal::OtherFactorRequired(_)
            ) =>
        {
            Ok(response::verdict_reply(false, 0, None))
        }
        result => result,
    }
}

pub(crate) const ACTIVATE: Doc =
    Doc::new("Issues the first challenge to a paired phone.", &[value_with_detail::<bool, JsonObject>()])
        .with_params(&[SESSION, ONE_SERIAL]);

pub(crate) async fn activate(call: Call) -> Result<Reply, Failure> {
    let action =
        VerifyFactor::new(VerifyPurpose::Activate, VerifyStep::Challenge, call.params.get_owned("serial"));
    refusal_as_false(call.run_in_session("activate_init", action).await.map(|proven| {
        let detail = proven
            .prompt
            .and_then(|prompt| prompt.challenge)
            .map(|issued| validate::response::challenge_fields(&issued).into());
        response::verdict_reply(detail.is_some(), 0, detail)
    }))
}

pub(crate) const STATUS: Doc = Doc::new(
    "Checks whether a phone has answered its first challenge.",
    &[value_with_detail::<bool, JsonObject>()],
)
.with_params(&[
    SESSION,
    TRANSACTION_PARAMS,
    &[optional("use_offline", Text, "if present, include offline login data")],
])
.differs_from_linotp("Calls are not audited.");

pub(crate) async fn status(call: Call) -> Result<Reply, Failure> {
    let transaction = Some(call.params.transaction().unwrap_or_default().to_owned());
    let action = PollChallenges { transaction, offline: call.params.has("use_offline"), is_sign_in: false };
    refusal_as_false(call.run_in_session("activate_check_status", action).await.map(
        |PollResult { challenges, .. }| check_status::render(&TransactionStatus { challenges, detail: None }),
    ))
}

pub(crate) const FINISH_OCRA: Doc =
    Doc::new("Runs the last step of an OCRA2 rollout.", &[value::<JsonObject>()]).with_params(&[
        SESSION,
        TRANSACTION_PARAMS,
        &[required("pass", Secret, "the app's response")],
    ]);

pub(crate) async fn finish_ocra(mut call: Call) -> Result<Reply, Failure> {
    let pass = call.params.take_secret("pass").ok_or(Refusal::MissingParameter("pass"))?;
    let transaction =
        Some(call.params.transaction().ok_or(Refusal::MissingParameter("transactionid"))?.to_owned());
    let proven = call
        .run_in_session(
            "finishocra2token",
            VerifyFactor {
                transaction,
                ..VerifyFactor::new(VerifyPurpose::FinishOcra, VerifyStep::Answer(pass), None)
            },
        )
        .await?;
    Ok(reply::value(json!({ "value": proven.accepted, "failcount": proven.fail_count })))
}
