//! `/admin/login`, `getsession` and `logout`: administrators' sessions.

use data_encoding::BASE64;
use http::StatusCode;
use http::header::{AUTHORIZATION, HeaderMap, HeaderValue, WWW_AUTHENTICATE};
use tessera_api_http::auth::cookie;
use tessera_api_http::auth::session::{self, Session};
use tessera_core::decide::admins::mfa::{FirstFactor, SecondFactor, SecondFactorResult};
use tessera_core::decide::admins::session::{
    AdminLogin, AdminLoginResult, AuthenticatedAdmin, ExplainedAdminLogin,
};
use tessera_core::decide::admins::stored_session::EndSession;
use tessera_core::decide::login::ambiguous_encoding::EitherReading;
use tessera_core::decision::ErrorKind;
use zeroize::Zeroizing;

use crate::prelude::*;

pub(crate) const LOGIN: Doc = Doc::new(
    "Starts an administrator session.",
    &[value_with_detail::<bool, Rejection>(), value_with_detail::<bool, Message>()],
)
.notes(
    "Sets the cookies `access_token_cookie` and `csrf_access_token`, plus copies with \
     cluster-specific names. The copies let a browser sign in to two clusters on one host, and other \
     clients can ignore them. A 401 has a `detail.reason`: `bad_credentials`, `otp_required` or \
     `token_required`.\n\n\
     The session ends on all nodes when the administrator is removed, gets a new password or is \
     disabled or expired in the directory, or when their resolver leaves the admin realm. Each \
     node asks the resolver at most every ten seconds, and sessions wait while it is down.\n\n\
     A new password is detected by the stored hash or, in LDAP, by `pwdLastSet`, `krbLastPwdChange`, \
     `pwdChangedTime` or `pwdUpdateTime`. Without these, any change to the entry ends the session, unless \
     the entry records logins. A new password then goes unnoticed, and the resolver's test says so.",
)
.with_params(&[&[
    required("username", Text, "username"),
    required("password", Secret, "password"),
    optional("otp", Secret, "OTP of the administrator's own token, after its PIN if it has one"),
    optional("transactionid", Text, "transaction ID of the challenge being answered"),
]])
.statuses(&[
    (401, "The username or password is wrong, or an OTP is required."),
    (503, "The cluster, a resolver of the admin realm or the server that checks the OTP is unavailable."),
])
.differs_from_linotp(
    "The cookies have `SameSite=Lax`, so other sites can link to a page but cannot post with the \
     session.",
);

pub(crate) async fn login(mut call: Call) -> Result<Reply, Failure> {
    let password = call.params.take_secret("password").unwrap_or_default();
    let second = call.params.take_secret("otp").map(|otp| (otp, call.params.get_owned("transactionid")));
    Ok(
        match sign_in(&call, call.params.text("username").unwrap_or_default(), (password, None), second)
            .await?
        {
            Ok(admitted) => start_session(&call, &admitted, false).await?,
            Err(why) => login_rejected(why),
        },
    )
}

/// Checks the password and, unless the account is exempt, the OTP. `alternative` is a second reading of the password.
pub(crate) async fn sign_in(
    call: &Call,
    login: &str,
    (password, alternative): (SecretText, Option<SecretText>),
    second: Option<(SecretText, Option<String>)>,
) -> Result<Result<AuthenticatedAdmin, Rejection>, Failure> {
    let request = ExplainedAdminLogin(AdminLogin { login: login.to_owned(), password });
    let admin = match call.run(FirstFactor(EitherReading { request, alternative })).await {
        Ok(AdminLoginResult::Accepted(admin)) => *admin,
        Ok(AdminLoginResult::Unavailable)
        | Err(Failure::Refused { refusal: Refusal::Unavailable(_), .. }) => return Err(outage()),
        // Unknown users, ambiguous usernames and wrong passwords all get the same reply.
        Ok(AdminLoginResult::Rejected) | Err(Failure::Refused { .. }) => return Ok(Err(BAD_CREDENTIALS)),
        Err(other) => return Err(other),
    };
    let (otp, transaction) = second.unzip();
    let request =
        SecondFactor { administrator: admin.administrator.clone(), otp, transaction: transaction.flatten() };
    Ok(match call.run(request).await? {
        SecondFactorResult::NotNeeded(_) => Ok(admin),
        SecondFactorResult::Accepted(_, serial) => Ok(admin.with_token(Some(serial))),
        SecondFactorResult::Rejected => Err(BAD_CREDENTIALS),
        SecondFactorResult::Unavailable => return Err(outage()),
        SecondFactorResult::NoToken => Err(NEEDS_TOKEN),
        SecondFactorResult::Needed { .. } => Err(NEEDS_OTP),
    })
}

/// The caller is not authenticated, so only the audit log has the cause.
fn outage() -> Failure {
    let text = "the credentials could not be checked because a service is unavailable; try again later";
    Failure::Status { refusal: Refusal::Unavailable(text.into()), status: StatusCode::SERVICE_UNAVAILABLE }
}

/// The `detail` of a rejected login.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "SignInRejection")]
pub(crate) struct Rejection {
    pub(crate) message: &'static str,
    /// A stable reason code: `bad_credentials`, `otp_required`, `token_required` or `basic_auth_required`. This field
    /// is a Tessera extension.
    reason: &'static str,
}

const BAD_CREDENTIALS: Rejection =
    Rejection { message: "Bad username or password", reason: "bad_credentials" };
const NEEDS_TOKEN: Rejection = Rejection {
    message: "Administrators need a token; ask an Owner for an enrollment link",
    reason: "token_required",
};
/// Do not change the message: existing clients use it to decide when to prompt for the OTP.
const NEEDS_OTP: Rejection =
    Rejection { message: "The OTP of your token is needed, too: parameter otp", reason: "otp_required" };

fn login_rejected(rejection: Rejection) -> Reply {
    let kind =
        if rejection == NEEDS_OTP { ErrorKind::SecondFactorRequired } else { ErrorKind::Unauthenticated };
    reply::success(false, 1, Some(rejection))
        .with_kind_header(kind)
        .status(StatusCode::UNAUTHORIZED)
        .outcome(ReplyOutcome::Rejected)
}

async fn start_session(call: &Call, admin: &AuthenticatedAdmin, is_legacy: bool) -> Result<Reply, Failure> {
    let detail = Message::new(format!("Login successful for {}", admin.administrator.login));
    let reply = reply::success(true, 1, Some(detail));
    let claims = session::claims_of(&call.shared.node, admin)?;
    call.begin_admin_session(&claims, |issued| match is_legacy {
        true => call.shared.settings.cookie_options().set_legacy_cookie(reply, &issued.id),
        false => reply,
    })
    .await
}

pub(crate) const GETSESSION: Doc = Doc::new(
    "Starts an administrator session using HTTP Basic authentication.",
    &[value_with_detail::<bool, Rejection>(), value_with_detail::<bool, Message>()],
)
.notes(
    "Sets the same cookies as `/admin/login`, plus `admin_session`, which later calls must pass as \
     `session`. A 401 has a `detail.reason`: `bad_credentials`, `otp_required` or \
     `basic_auth_required`.",
)
.statuses(&[(401, "The username or password is missing or wrong, or the account requires a second factor.")])
.differs_from_linotp(
    "This endpoint works as it did before LinOTP 3.2, but only with Basic authentication. Enable it \
     with `getsession` in `http.compatibility`.",
);

/// Serves `linotpadm.py` and scripts that predate LinOTP 3.2. Digest authentication would require storing every password
/// as a plain MD5 hash.
pub(crate) async fn getsession(call: Call) -> Result<Reply, Failure> {
    let call = call.audited_as("admin/login");
    let credentials = basic_credentials(&call.headers).unwrap_or_default();
    let admin = match str::from_utf8(&credentials).ok().and_then(|text| text.split_once(':')) {
        Some((login, password)) => sign_in(&call, login, (password.into(), None), None).await?,
        None => Err(Rejection {
            message: "HTTP Basic authentication is required: linotpadm.py --authtype=Basic",
            reason: "basic_auth_required",
        }),
    };
    let challenge = HeaderValue::from_static("Basic realm=\"LinOTP2 admin area\"");
    Ok(match admin {
        Ok(admin) => start_session(&call, &admin, true).await?,
        Err(rejection) => login_rejected(rejection).header(WWW_AUTHENTICATE, challenge),
    })
}

fn basic_credentials(headers: &HeaderMap) -> Option<Zeroizing<Vec<u8>>> {
    let (scheme, encoded) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    BASE64
        .decode(encoded.trim().as_bytes())
        .ok()
        .filter(|_| scheme.eq_ignore_ascii_case("basic"))
        .map(Zeroizing::new)
}

pub(crate) const LOGOUT: Doc =
    Doc::new("Ends the session on all nodes.", &[value_with_detail::<bool, Message>()])
        .differs_from_linotp("Renewed copies of the session cookie become invalid too.");

pub(crate) async fn logout(mut call: Call) -> Result<Reply, Failure> {
    // A browser sends the cookie along when another site links here.
    if call.headers.get("sec-fetch-site").is_some_and(|site| site == "cross-site") {
        return Err(Refusal::Denied("another site cannot end the session".into()).into());
    }
    let reply = reply::success(true, 1, Some(Message::new("Logout successful")));
    // An API key has no session.
    let Some(Session { claims, names, .. }) = call.session.take() else { return Ok(reply) };
    call.run(EndSession(claims.jti)).await?;
    Ok(cookie::clear(reply, &names))
}
