//! `ANY /validate/smspin`: sends an SMS if the PIN is correct.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, USER, value_with_detail};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome};
use tessera_core::decide::login::validate::{Check, Verdict};

use super::check::{self, OPTIONS};
use super::detail_schema::DetailSchema;
use super::idempotency::hide_refusal;
use super::response::{login_failed, render_as};

pub(crate) const SMSPIN: Doc =
    Doc::new("Sends an OTP by SMS if the PIN is correct.", &[value_with_detail::<bool, DetailSchema>()])
        .notes("`true` means that the SMS is being sent.")
        .with_params(&[USER, OPTIONS])
        .extra_params("an option specific to the token type")
        .differs_from_linotp("The challenge is returned in `detail`, not in `id`.");

pub(crate) async fn smspin(mut call: Call) -> Result<Reply, Failure> {
    let request =
        Check { token_type: Some("sms".to_owned()), idempotency_key: None, ..check::read(&mut call) };
    match call.run(request).await {
        // `true` means that the message is on its way, not that the login succeeded.
        Ok(Verdict { challenge: Some(challenge), .. }) => {
            Ok(render_as(&true, &Verdict { challenge: Some(challenge), ..Verdict::default() })
                .outcome(ReplyOutcome::Ok))
        }
        Ok(verdict) if verdict.remote_challenge().is_some() => {
            Ok(render_as(&true, &verdict).outcome(ReplyOutcome::Ok))
        }
        Ok(_) => Ok(login_failed()),
        Err(failure) => hide_refusal(failure, login_failed),
    }
}
