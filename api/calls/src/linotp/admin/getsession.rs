//! `ANY /admin/getsession`: how `linotpadm.py` and scripts from before LinOTP 3.2 sign in.
//!
//! Only Basic authentication is offered. Digest would need every password stored as a plain MD5.

use data_encoding::BASE64;
use http::header::{AUTHORIZATION, HeaderMap, HeaderValue, WWW_AUTHENTICATE};
use tessera_api_http::call::Call;
use tessera_api_http::describe::{Doc, value_with};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use zeroize::Zeroizing;

use super::Message;
use super::login::{refused, sign_in, welcome};

pub(crate) const GETSESSION: Doc = Doc::new(
    "Begins the session of an administrator, by HTTP Basic authentication.",
    &[value_with::<bool, Message>()],
)
.notes("Sets the cookies of `/admin/login`, and `admin_session`, which later calls repeat as `session`.")
.statuses(&[(401, "Name or password are missing or wrong, or the account has a second factor.")]);

pub(crate) async fn getsession(call: Call) -> Result<Reply, Failure> {
    let call = call.audited_as("admin/login");
    let sent = basic(&call.headers).unwrap_or_default();
    let admitted = match str::from_utf8(&sent).ok().and_then(|text| text.split_once(':')) {
        Some((login, password)) => sign_in(&call, login, password.into(), None).await?,
        None => Err("HTTP Basic authentication is needed: linotpadm.py --authtype=Basic"),
    };
    let challenge = HeaderValue::from_static("Basic realm=\"LinOTP2 admin area\"");
    Ok(match admitted {
        Ok(admitted) => welcome(&call, &admitted, true),
        Err(why) => refused(why).header(WWW_AUTHENTICATE, challenge),
    })
}

fn basic(headers: &HeaderMap) -> Option<Zeroizing<Vec<u8>>> {
    let (scheme, encoded) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    BASE64
        .decode(encoded.trim().as_bytes())
        .ok()
        .filter(|_| scheme.eq_ignore_ascii_case("basic"))
        .map(Zeroizing::new)
}
