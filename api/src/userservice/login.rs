//! `/userservice/login`, `auth` and `logout`.

use data_encoding::BASE32;
use serde_json::json;
use tessera_core::decide::rejected::Rejected;
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::selfservice::prove::{Aim, Move, Prove, Proven, Watch};
use tessera_core::decide::selfservice::session::SignOut;
use tessera_core::decide::selfservice::sign_in::{Credentials, SignIn, Typed};
use tessera_core::decide::stored::sessions::Door;
use tessera_core::decision::Refusal;
use tessera_core::record::Stage;
use tessera_core::secret::SecretText;

use super::{SESSION, shape};
use crate::auth::user::{OF_AUTH, OF_LOGIN};
use crate::call::Call;
use crate::describe::{Anything, Content, Doc, Kind, TRANSACTION, may, value, value_with};
use crate::error::Failure;
use crate::params::invalid;
use crate::reply::Reply;

pub(crate) const LOGIN: Doc = Doc::new("Signs a user in to the self-service, step by step.", &[value_with::<bool, Anything>()])
    .notes("With `session` it goes on: `serial` poses a challenge, `otp` answers, `transactionid` asks whether a phone has.")
    .takes(&[
        SESSION,
        TRANSACTION,
        &[
            may("username", Kind::Text, "the login, possibly with its realm"),
            may("login", Kind::Text, "the same"),
            may("realm", Kind::Text, "the user's realm"),
            may("password", Kind::Secret, "the password in the user store"),
            may("otp", Kind::Secret, "the second factor, without PIN"),
            may("serial", Kind::Text, "only this token"),
            may("data", Kind::Text, "ignored: the server words the challenge"),
            may("content_type", Kind::Text, "ignored"),
        ],
    ]);

pub(crate) async fn login(mut call: Call) -> Result<Reply, Failure> {
    let otp = call.params.take_secret("otp").filter(|otp| !otp.expose().is_empty());
    if call.presented().is_none() {
        return first_step(call, otp.unwrap_or_default()).await;
    }
    let no = shape::verdict(false, 0, None);
    match next_step(&call, otp).await {
        Err(Failure::Refused { refusal: Refusal::NoSession, .. }) => {
            Ok(call.with_linotps_cookie(no, OF_LOGIN, None))
        }
        Err(Failure::Refused { .. }) => Ok(no),
        done => done,
    }
}

fn typed(call: &Call, password: SecretText, otp: SecretText) -> Typed {
    let login = call.params.owned("username").or_else(|| call.params.owned("login")).unwrap_or_default();
    Typed { login, realm: call.params.owned("realm"), password, otp }
}

async fn first_step(mut call: Call, otp: SecretText) -> Result<Reply, Failure> {
    let password = call.params.take_secret("password").unwrap_or_default();
    let credentials = Credentials::Password(typed(&call, password, otp));
    let Some((issued, stage)) =
        call.sign_in("login", SignIn { door: Door::Userservice, credentials }).await?
    else {
        return Ok(shape::verdict(false, 0, None));
    };
    let mut detail = None;
    if stage != Stage::Complete {
        let account = call.errand("login", ShowAccount).await?;
        let tokens: Vec<_> =
            account.tokens.iter().filter(|token| token.row.active).map(shape::token).collect();
        detail = Some(
            json!({ "message": "credential verified - additional authentication parameter required", "tokenList": tokens }),
        );
    }
    Ok(call.with_linotps_cookie(shape::verdict(detail.is_none(), 0, detail), OF_LOGIN, Some(&issued)))
}

async fn next_step(call: &Call, otp: Option<SecretText>) -> Result<Reply, Failure> {
    let prove = |step| call.errand("login", Prove::new(Aim::SignIn, step, call.params.owned("serial")));
    let (proven, detail) = match (otp, call.params.transaction()) {
        (Some(otp), _) => (prove(Move::Answer(otp)).await?, None),
        (None, Some(id)) => {
            let watched = call
                .errand("login", Watch { transaction: Some(id.to_owned()), offline: false, signs_in: true })
                .await?;
            let proven = if watched.is_due { prove(Move::Collect).await? } else { Proven::default() };
            (proven, watched.challenges.first().map(shape::state))
        }
        (None, None) => (prove(Move::Ask).await?, None),
    };
    let detail = detail.or_else(|| proven.asked.as_ref().map(|asked| shape::asked(asked).into()));
    let reply = shape::verdict(proven.accepted, 0, detail);
    Ok(match &proven.issued {
        Some(issued) => call.with_linotps_cookie(reply, OF_LOGIN, Some(issued)),
        None => reply,
    })
}

pub(crate) const AUTH: Doc = Doc::new(
    "Signs a user in to the self-service in one step, as older portals do.",
    &[value::<bool>(), Content::Failure],
)
.takes(&[&[
    may("login", Kind::Text, "the login, possibly with its realm"),
    may("username", Kind::Text, "the same"),
    may("realm", Kind::Text, "the user's realm"),
    may("password", Kind::Secret, "OTP and password, each in base32, with a colon between them"),
]]);

pub(crate) async fn auth(mut call: Call) -> Result<Reply, Failure> {
    let both = call.params.take_secret("password").unwrap_or_else(|| SecretText::from(":"));
    let decode =
        |text: &str| String::from_utf8(BASE32.decode(text.as_bytes()).ok()?).ok().map(SecretText::new);
    let parts = both.expose().split_once(':').and_then(|(otp, password)| decode(otp).zip(decode(password)));
    let Some((otp, password)) = parts else {
        match call
            .run(Rejected::new(invalid("password", "expected two texts in base32 with a colon between them")))
            .await? {}
    };
    let credentials = Credentials::AtOnce(typed(&call, password, otp));
    Ok(match call.sign_in("auth", SignIn { door: Door::Userservice, credentials }).await? {
        Some((issued, _)) => call.with_linotps_cookie(shape::verdict(true, 0, None), OF_AUTH, Some(&issued)),
        None => shape::verdict(false, 0, None),
    })
}

pub(crate) const LOGOUT: Doc = Doc::new("Ends the session of a user, at all nodes.", &[value::<bool>()]);

pub(crate) async fn logout(call: Call) -> Result<Reply, Failure> {
    let secret = call.user_cookie.as_ref().map(|cookie| cookie.presented.secret.clone()).unwrap_or_default();
    call.run(SignOut(tessera_core::decide::selfservice::session::Presented {
        door: Door::Userservice,
        secret,
    }))
    .await?;
    Ok([OF_LOGIN, OF_AUTH]
        .iter()
        .fold(shape::verdict(true, 0, None), |reply, name| call.with_linotps_cookie(reply, name, None)))
}
