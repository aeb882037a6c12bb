//! Token lifecycle: `remove`, `enable`, `disable`, `assign`, `unassign`, `reset`, `resync`, `unpair`.

use tessera_api_http::reply::status_false_reply;
use tessera_api_ops::undo::{OPERATION, join_operation};
use tessera_core::decide::rights::token_selection::{ChangeCount, UnmatchedSelector, UserChange};
use tessera_core::decide::tokens::lifecycle::{Assign, Remove, Reset, SetActive, Unassign};
use tessera_core::decide::tokens::resync::Resync;
use tessera_core::decide::tokens::unpair::Unpair;
use tessera_core::record::Key;
use tessera_core::state::StateRead as _;

use crate::prelude::*;

/// Replies with the number of affected tokens. If there are none, the reply explains why.
fn count_reply(count: ChangeCount) -> Reply {
    let is_found = count.tokens > 0 || count.missing.is_none() || count.user_change.is_some();
    let parameter = if matches!(count.missing, Some(UnmatchedSelector::User(_))) { "user" } else { "serial" };
    let detail = count.missing.map(|missing| Message {
        message: match missing {
            UnmatchedSelector::Serial(serial) => format!("No token with serial {serial}"),
            UnmatchedSelector::User(user) => format!("No tokens for this user: {user}"),
        },
        user_change: count.user_change.map(|change| match change {
            UserChange::Blocked => "blocked",
            UserChange::Unblocked => "unblocked",
            UserChange::RequirementLifted => "requirement_lifted",
        }),
    });
    reply::success(count.tokens, 1, detail).not_found_unless(is_found, "token", parameter)
}

/// The schema of the reply built by `count_reply`.
const COUNT_REPLY: Content = value_with_detail::<u64, Message>();
const NEW_PIN: Param = optional("pin", Secret, "a new PIN");

pub(crate) const REMOVE: Doc = Doc::new("Removes tokens.", &[COUNT_REPLY])
    .with_params(&[&[optional("serial", List, "serial numbers")], USER, OPERATION])
    .notes("Also ends the owners' sessions and enrollment links.")
    .differs_from_linotp("A copy is kept for `/admin/undo/restore`.");

pub(crate) async fn remove(mut call: Call) -> Result<Reply, Failure> {
    join_operation(&mut call)?;
    let request = Remove { serials: call.params.list("serial"), user: call.user() };
    Ok(count_reply(call.run(request).await?))
}

pub(crate) const ENABLE: Doc = Doc::new("Enables tokens.", &[COUNT_REPLY])
    .with_params(&[SERIAL, USER])
    .listing()
    .differs_from_linotp("Accepts a user and wildcards, as `/admin/disable` does.");

pub(crate) async fn enable(call: Call) -> Result<Reply, Failure> {
    set_active(call, true).await
}

pub(crate) const DISABLE: Doc = Doc::new("Disables tokens.", &[COUNT_REPLY])
    .with_params(&[SERIAL, USER, OPERATION])
    .listing()
    .notes("Also ends the owners' sessions and enrollment links.");

pub(crate) async fn disable(mut call: Call) -> Result<Reply, Failure> {
    join_operation(&mut call)?;
    set_active(call, false).await
}

async fn set_active(call: Call, active: bool) -> Result<Reply, Failure> {
    let counts = call.run_on_selected_tokens(move |selection| SetActive { selection, active }).await?;
    Ok(count_reply(ChangeCount::sum(counts)))
}

pub(crate) const ASSIGN: Doc = Doc::new("Assigns tokens to a user.", &[value::<bool>()])
    .notes(
        "The tokens are added to all of the user's realms. If no user is given, the tokens are unassigned.",
    )
    .with_params(&[&[required("serial", List, "serial numbers")], USER, &[NEW_PIN], OPERATION]);

/// Sets the reply's `id` to the number of serials, or to 0 on error.
pub(crate) async fn assign(mut call: Call) -> Result<Reply, Failure> {
    join_operation(&mut call)?;
    let pin = call.params.take_secret("pin");
    let request = Assign { serials: call.params.list("serial"), user: call.user(), pin };
    let serials = call.run(request).await.map_err(Failure::with_zero_id)?;
    Ok(reply::success(true, u64::from(serials), NO_DETAIL))
}

pub(crate) const UNASSIGN: Doc =
    Doc::new("Unassigns a token.", &[value::<bool>()]).with_params(&[ONE_SERIAL, &[NEW_PIN], OPERATION]);

pub(crate) async fn unassign(mut call: Call) -> Result<Reply, Failure> {
    join_operation(&mut call)?;
    let pin = call.params.take_secret("pin");
    call.run(Unassign { serial: call.params.get_owned("serial"), pin }).await?;
    Ok(reply::value(true))
}

pub(crate) const RESET: Doc =
    Doc::new("Resets token fail counters.", &[COUNT_REPLY]).with_params(&[SERIAL, USER]).listing();

pub(crate) async fn reset(call: Call) -> Result<Reply, Failure> {
    let counts = call.run_on_selected_tokens(|selection| Reset { selection }).await?;
    Ok(count_reply(ChangeCount::sum(counts)))
}

pub(crate) const RESYNC: Doc = Doc::new("Resyncs tokens using two consecutive OTPs.", &[value::<bool>()])
    .with_params(&[
        SERIAL,
        USER,
        &[
            required("otp1", Secret, "first OTP"),
            required("otp2", Secret, "the next OTP"),
            optional("challenge1", Text, "the challenge for `otp1`"),
            optional("challenge2", Text, "the challenge for `otp2`"),
        ],
    ])
    .notes(
        "An OCRA2 token also needs `challenge1` and `challenge2`, or two challenges that were issued \
         before.",
    );

pub(crate) async fn resync(mut call: Call) -> Result<Reply, Failure> {
    let mut otp = |name| call.params.take_secret(name).ok_or(Refusal::MissingParameter(name));
    let (otp1, otp2) = (otp("otp1")?, otp("otp2")?);
    let challenges = call.params.get_owned("challenge1").zip(call.params.get_owned("challenge2"));
    let request = Resync { selection: call.selection(), otp1, otp2, challenges };
    let serial =
        call.params.text("serial").filter(|serial| !serial.is_empty() && !request.selection.has_wildcard());
    let is_synced = call.run(request).await?;
    let exists = |serial: &str| call.shared.node.store().view().record(&Key::Token(serial.into())).is_some();
    Ok(reply::value(is_synced).not_found_unless(is_synced || serial.is_none_or(exists), "token", "serial"))
}

pub(crate) const UNPAIR: Doc =
    Doc::new("Unpairs a token from its app.", &[value::<bool>(), Content::FalseStatus])
        .with_params(&[SERIAL, USER])
        .differs_from_linotp("The next phone needs a new pairing URL from `/admin/init`.");

/// Unpairs a token. LinOTP's envelope does not say why a request was rejected.
pub(crate) async fn unpair(call: Call) -> Result<Reply, Failure> {
    match call.run(Unpair { selection: call.selection() }).await {
        Err(Failure::Refused { refusal, .. }) => Ok(status_false_reply().with_error(&refusal)),
        Err(failure @ (Failure::Unaudited(_) | Failure::Status { .. } | Failure::Run(_))) => Err(failure),
        Ok(()) => Ok(reply::value(true)),
    }
}
