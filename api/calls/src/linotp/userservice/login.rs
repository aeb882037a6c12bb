//! `/userservice/login`, `auth` and `logout`.

use data_encoding::BASE32;
use tessera_api_http::selfservice_cookie::{AUTH_COOKIE, LOGIN_COOKIE};
use tessera_core::decide::rejected_request::RejectedRequest;
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::selfservice::session::SignOut;
use tessera_core::decide::selfservice::sign_in::{Credentials, SignIn, SignInFailure, SignInFields};
use tessera_core::decide::selfservice::verify_factor::{
    PollChallenges, VerifyFactor, VerifyOutcome, VerifyPurpose, VerifyStep,
};
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::record::SessionStage;

use super::{SESSION, response};
use crate::prelude::*;

pub(crate) const LOGIN: Doc = Doc::new("Signs a user in to self-service, in one or more steps.", &[value_with_detail::<bool, JsonObject>()])
    .notes("Pass `session` to continue: `serial` issues a challenge, `otp` answers it, and `transactionid` polls for a phone's response. `session` alone polls the pending challenge, or issues one.")
    .with_params(&[
        SESSION,
        TRANSACTION_PARAMS,
        &[
            optional("username", Text, "username, optionally with a realm"),
            optional("login", Text, "alias of `username`"),
            optional("realm", Text, "the user's realm"),
            optional("password", Secret, "the user's password"),
            optional("otp", Secret, "the second factor, without the PIN"),
            optional("serial", Text, "restrict to this serial number"),
            optional("data", Text, "ignored: the server chooses the challenge text"),
            optional("content_type", Text, "ignored"),
        ],
    ])
    .differs_from_linotp(
        "Only the user's own tokens are accepted. Every step is bound to the client's address and \
         invalidates the previous cookie. The final reply has no `detail`, and polls are not audited.\n\n\
         `session` alone issues a new challenge once the previous one has expired. So does `serial` \
         without `otp` and `transactionid`, which lets users switch tokens. An empty `otp` is rejected \
         without counting a failure, because it is not a guess. Only `qr` tokens can answer at \
         `/validate/check_t`.",
    );

pub(crate) async fn login(mut call: Call) -> Result<Reply, Failure> {
    let otp = call.params.take_secret("otp");
    if call.user_session().is_none() {
        return first_step(call, otp.unwrap_or_default()).await;
    }
    let rejection = response::verdict_reply(false, 0, None);
    match next_step(&call, otp).await {
        Err(Failure::Refused { refusal: Refusal::NoSession, .. }) => {
            Ok(call.with_linotp_cookie(rejection, LOGIN_COOKIE, None))
        }
        Err(Failure::Refused { .. }) => Ok(rejection),
        done => done,
    }
}

fn read_credentials(call: &Call, password: SecretText, otp: SecretText) -> SignInFields {
    let login =
        call.params.get_owned("username").or_else(|| call.params.get_owned("login")).unwrap_or_default();
    SignInFields { login, realm: call.params.get_owned("realm"), password, otp }
}

fn rejection(failure: SignInFailure) -> Reply {
    let message = "sign-in is temporarily unavailable; try again later";
    let detail = (failure == SignInFailure::Unavailable).then(|| json!({ "message": message }));
    response::verdict_reply(false, 0, detail)
}

async fn first_step(mut call: Call, otp: SecretText) -> Result<Reply, Failure> {
    let password = call.params.take_secret("password").unwrap_or_default();
    let credentials = Credentials::Password(read_credentials(&call, password, otp));
    let request = SignIn { kind: SessionKind::Userservice, credentials };
    let (issued, stage) = match call.sign_in("login", request).await? {
        Ok(session) => session,
        Err(failure) => return Ok(rejection(failure)),
    };
    let mut detail = None;
    if stage != SessionStage::Complete {
        let account = call.run_in_session("login", ShowAccount).await?;
        let tokens: Vec<_> =
            account.tokens.iter().filter(|token| token.row.active).map(response::token).collect();
        detail = Some(
            json!({ "message": "credential verified - additional authentication parameter required", "tokenList": tokens }),
        );
    }
    Ok(call.with_linotp_cookie(
        response::verdict_reply(detail.is_none(), 0, detail),
        LOGIN_COOKIE,
        Some(&issued),
    ))
}

async fn next_step(call: &Call, otp: Option<SecretText>) -> Result<Reply, Failure> {
    let verify_factor = |step| {
        call.run_in_session(
            "login",
            VerifyFactor::new(VerifyPurpose::SignIn, step, call.params.get_owned("serial")),
        )
    };
    let transaction = call.params.transaction().map(str::to_owned);
    let has_transaction = transaction.is_some();
    let (proven, detail) = match otp {
        Some(otp) if !otp.expose().is_empty() => (verify_factor(VerifyStep::Answer(otp)).await?, None),
        _ if !has_transaction && call.params.non_empty("serial").is_some() => {
            (verify_factor(VerifyStep::Challenge).await?, None)
        }
        empty_otp => {
            let poll = call
                .run_in_session("login", PollChallenges { transaction, offline: false, is_sign_in: true })
                .await?;
            let state = poll.challenges.first().map(response::challenge_state);
            match empty_otp {
                _ if poll.phone_has_responded => {
                    (verify_factor(VerifyStep::CollectPhoneResponse).await?, state)
                }
                _ if !has_transaction && state.is_none() => {
                    (verify_factor(VerifyStep::Challenge).await?, None)
                }
                Some(otp) if !has_transaction => (verify_factor(VerifyStep::Answer(otp)).await?, None),
                Some(_) | None => (VerifyOutcome::default(), state),
            }
        }
    };
    let detail =
        detail.or_else(|| proven.prompt.as_ref().map(|prompt| response::challenge_detail(prompt).into()));
    let reply = response::verdict_reply(proven.accepted, 0, detail);
    Ok(match &proven.new_session {
        Some(issued) => call.with_linotp_cookie(reply, LOGIN_COOKIE, Some(issued)),
        None => reply,
    })
}

pub(crate) const AUTH: Doc = Doc::new(
    "Signs a user in to self-service in one step, as older portals do.",
    &[value::<bool>(), Content::Failure],
)
.with_params(&[&[
    optional("login", Text, "username, optionally with a realm"),
    optional("username", Text, "alias of `login`"),
    optional("realm", Text, "the user's realm"),
    optional("password", Secret, "base32-encoded OTP and password, separated by a colon"),
]])
.differs_from_linotp("`passthru` and `passOnNoToken` do not apply.");

pub(crate) async fn auth(mut call: Call) -> Result<Reply, Failure> {
    let both = call.params.take_secret("password").unwrap_or_else(|| SecretText::from(":"));
    let decode =
        |text: &str| String::from_utf8(BASE32.decode(text.as_bytes()).ok()?).ok().map(SecretText::new);
    let parts = both.expose().split_once(':').and_then(|(otp, password)| decode(otp).zip(decode(password)));
    let Some((otp, password)) = parts else {
        match call
            .run(RejectedRequest::new(invalid_param(
                "password",
                "expected two base32 strings separated by a colon",
            )))
            .await? {}
    };
    let credentials = Credentials::SingleStep(read_credentials(&call, password, otp));
    Ok(match call.sign_in("auth", SignIn { kind: SessionKind::Userservice, credentials }).await? {
        Ok((issued, _)) => {
            call.with_linotp_cookie(response::verdict_reply(true, 0, None), AUTH_COOKIE, Some(&issued))
        }
        Err(failure) => rejection(failure),
    })
}

pub(crate) const LOGOUT: Doc = Doc::new("Ends a user's session on all nodes.", &[value::<bool>()])
    .differs_from_linotp("The cookie is cleared.");

pub(crate) async fn logout(call: Call) -> Result<Reply, Failure> {
    let secret =
        call.user_cookie.as_ref().map(|cookie| cookie.credentials.secret.clone()).unwrap_or_default();
    call.run(SignOut(tessera_core::decide::selfservice::session::SessionCredential {
        kind: SessionKind::Userservice,
        secret,
    }))
    .await?;
    Ok([LOGIN_COOKIE, AUTH_COOKIE].iter().fold(response::verdict_reply(true, 0, None), |reply, name| {
        call.with_linotp_cookie(reply, name, None)
    }))
}
