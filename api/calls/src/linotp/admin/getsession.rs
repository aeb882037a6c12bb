//! `ANY /admin/getsession`: login for `linotpadm.py` and scripts that predate LinOTP 3.2.
//!
//! Only Basic authentication is offered. Digest authentication would require storing every password as a plain MD5
//! hash.

use data_encoding::BASE64;
use http::header::{AUTHORIZATION, HeaderMap, HeaderValue, WWW_AUTHENTICATE};
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, value_with_detail};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Message, Reply};
use zeroize::Zeroizing;

use super::login::{Rejection, login_rejected, sign_in, start_session};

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
