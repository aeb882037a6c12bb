//! `/userservice/verify`, and the first answers of phones: `activate_init`, `activate_check_status`, `finishocra2token`.

use serde_json::json;
use tessera_core::decide::login::transaction::TransactionStatus;
use tessera_core::decide::selfservice::prove::{Aim, Move, Prove, Watch, Watched};
use tessera_core::decision::Refusal;

use super::{SESSION, shape};
use crate::call::Call;
use crate::describe::{Anything, Doc, Kind, ONE_SERIAL, TRANSACTION, may, must, value, value_with};
use crate::error::Failure;
use crate::reply;
use crate::reply::Reply;

pub(crate) const VERIFY: Doc = Doc::new("Tries a token of the user out.", &[value_with::<bool, Anything>()])
    .notes("`serial` alone poses a challenge, a transaction alone tells how far it is. It counts as a login does.")
    .takes(&[SESSION, TRANSACTION, &[may("serial", Kind::Text, "the token"), may("otp", Kind::Secret, "its answer")]]);

pub(crate) async fn verify(mut call: Call) -> Result<Reply, Failure> {
    let (serial, transaction) = (call.params.owned("serial"), call.params.transaction().map(str::to_owned));
    if let Some(otp) = call.params.take_secret("otp") {
        let proven = call
            .errand("verify", Prove { transaction, ..Prove::new(Aim::Try, Move::Answer(otp), serial) })
            .await?;
        return Ok(shape::verdict(proven.accepted, 1, None));
    }
    if transaction.is_none() {
        let asked = call.errand("verify", Prove::new(Aim::Try, Move::Ask, serial)).await?.asked;
        let refusal = Refusal::Other("the token cannot be challenged".to_owned());
        return Ok(shape::verdict(
            false,
            1,
            Some(shape::asked(&asked.ok_or(Failure::Refused { refusal, id: 1 })?).into()),
        ));
    }
    let watched = call.errand("verify", Watch { transaction, ..Watch::default() }).await?;
    let [status] = watched.challenges.as_slice() else {
        return Err(Refusal::Other("no single open challenge has this transaction id".to_owned()).into());
    };
    if watched.is_due {
        call.errand("verify", Prove::new(Aim::Try, Move::Collect, None)).await?;
    }
    Ok(shape::verdict(status.valid, 1, Some(shape::state(status))))
}

/// These calls say no instead of naming a reason.
fn or_no(done: Result<Reply, Failure>) -> Result<Reply, Failure> {
    match done {
        Err(Failure::Refused { refusal, .. }) if refusal != Refusal::NoSession => {
            Ok(shape::verdict(false, 0, None))
        }
        done => done,
    }
}

pub(crate) const ACTIVATE: Doc =
    Doc::new("Poses the first challenge to a phone that was paired.", &[value_with::<bool, Anything>()])
        .takes(&[SESSION, ONE_SERIAL]);

pub(crate) async fn activate(call: Call) -> Result<Reply, Failure> {
    let errand = Prove::new(Aim::Activate, Move::Ask, call.params.owned("serial"));
    or_no(call.errand("activate_init", errand).await.map(|proven| {
        let detail = proven
            .asked
            .and_then(|asked| asked.challenge)
            .map(|posed| crate::validate::challenge_members(&posed).into());
        shape::verdict(detail.is_some(), 0, detail)
    }))
}

pub(crate) const STATUS: Doc =
    Doc::new("Tells whether a phone has answered its first challenge.", &[value_with::<bool, Anything>()])
        .takes(&[
            SESSION,
            TRANSACTION,
            &[may("use_offline", Kind::Text, "if present, with what is needed for offline logins")],
        ]);

pub(crate) async fn status(call: Call) -> Result<Reply, Failure> {
    let transaction = Some(call.params.transaction().unwrap_or_default().to_owned());
    let errand = Watch { transaction, offline: call.params.has("use_offline"), signs_in: false };
    or_no(call.errand("activate_check_status", errand).await.map(|Watched { challenges, .. }| {
        crate::validate::check_status::render(&TransactionStatus { challenges, detail: None })
    }))
}

pub(crate) const FINISH_OCRA: Doc =
    Doc::new("The last step of the roll-out of an OCRA2 token.", &[value::<Anything>()]).takes(&[
        SESSION,
        TRANSACTION,
        &[must("pass", Kind::Secret, "the answer of the app")],
    ]);

pub(crate) async fn finish_ocra(mut call: Call) -> Result<Reply, Failure> {
    let pass = call.params.take_secret("pass").ok_or(Refusal::MissingParameter("pass"))?;
    let transaction =
        Some(call.params.transaction().ok_or(Refusal::MissingParameter("transactionid"))?.to_owned());
    let proven = call
        .errand(
            "finishocra2token",
            Prove { transaction, ..Prove::new(Aim::FinishOcra, Move::Answer(pass), None) },
        )
        .await?;
    Ok(reply::value(json!({ "value": proven.accepted, "failcount": proven.fail_count })))
}
