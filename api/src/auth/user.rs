//! The cookies of users in the self-service. Whether a session is good is decided with the errand that it comes with.

use std::time::Duration;

use http::Method;
use http::request::Parts;
use tessera_core::decide::selfservice::session::{Errand, InSession, Presented};
use tessera_core::decide::selfservice::sign_in::SignIn;
use tessera_core::decide::stored::sessions::Door;
use tessera_core::decide::stored::sessions::Issued;
use tessera_core::decision::Refusal;
use tessera_core::secret::{SecretText, equal, hmac_sha256};

use super::cookie;
use crate::call::Call;
use crate::error::Failure;
use crate::params::Params;
use crate::reply::Reply;
use crate::settings::ApiSettings;

/// LinOTP's cookies, in the order in which they are looked for.
pub(crate) const OF_LOGIN: &str = "user_selfservice";
pub(crate) const OF_AUTH: &str = "userauthcookie";

/// A refused password is answered no sooner than this, so that the time does not tell whether there was a user to check it for.
const REFUSAL_TIME: Duration = Duration::from_millis(500);

/// The cookie of a request.
pub(crate) struct UserCookie {
    pub(crate) presented: Presented,
    /// Whether the request also has what no other site can know: `session`, or the secret of our forms. Pages are shown without.
    pub(crate) is_repeated: bool,
}

impl UserCookie {
    pub(crate) fn read(settings: &ApiSettings, parts: &Parts, params: &Params) -> Option<Self> {
        let (path, headers, control) = (parts.uri.path(), &parts.headers, params.control());
        let is = |sent: &Option<String>, expected: &str| {
            sent.as_ref().is_some_and(|sent| equal(sent.as_bytes(), expected.as_bytes()))
        };
        let (door, secret, is_repeated) = if path.starts_with("/userservice/") {
            let secret = cookie::read(headers, OF_LOGIN).or_else(|| cookie::read(headers, OF_AUTH))?;
            (Door::Userservice, secret, is(&control.session, secret))
        } else if path.starts_with("/selfservice/") {
            let secret = cookie::read(headers, of_portal(settings))?;
            (
                Door::Portal,
                secret,
                parts.method != Method::POST || is(&control.csrf_token, &form_secret(secret)),
            )
        } else {
            return None;
        };
        Some(Self { presented: Presented { door, secret: SecretText::from(secret) }, is_repeated })
    }

    /// What the forms of this session carry.
    pub(crate) fn csrf(&self) -> String {
        form_secret(self.presented.secret.expose())
    }
}

fn form_secret(cookie: &str) -> String {
    tessera_core::base64url::encode(&hmac_sha256(cookie.as_bytes(), &[b"forms"]))
}

/// Browsers take a name with this prefix from no other host, and only with `Secure`.
const fn of_portal(settings: &ApiSettings) -> &'static str {
    if settings.cookie_secure { "__Host-tessera" } else { "tessera" }
}

impl Call {
    /// The session that the request has come with.
    pub(crate) fn presented(&self) -> Option<Presented> {
        self.user_cookie.as_ref().filter(|cookie| cookie.is_repeated).map(|cookie| cookie.presented.clone())
    }

    /// Runs an errand in that session, under the name that its call has below `/userservice`.
    pub(crate) async fn errand<E: Errand + 'static>(
        &self,
        name: &str,
        errand: E,
    ) -> Result<E::Reply, Failure> {
        let presented = self.presented().ok_or(Refusal::NoSession)?;
        self.run_as(&format!("userservice/{name}"), InSession(presented, errand)).await
    }

    /// Goes on in a session that has just begun.
    pub(crate) fn enter(&mut self, door: Door, issued: &Issued) {
        self.user_cookie = Some(UserCookie {
            presented: Presented { door, secret: issued.secret.clone() },
            is_repeated: true,
        });
    }

    /// Begins a session; `None` whatever was wrong.
    pub(crate) async fn sign_in(
        &mut self,
        name: &str,
        request: SignIn,
    ) -> Result<Option<(Issued, tessera_core::record::Stage)>, Failure> {
        let (door, earliest) = (request.door, tokio::time::Instant::now() + REFUSAL_TIME);
        match self.run_as(&format!("userservice/{name}"), request).await {
            Ok(Some((issued, stage))) => {
                self.enter(door, &issued);
                Ok(Some((issued, stage)))
            }
            Ok(None) | Err(Failure::Refused { .. }) => {
                tokio::time::sleep_until(earliest).await;
                Ok(None)
            }
            Err(other) => Err(other),
        }
    }

    /// Sets one of LinOTP's cookies, or clears it. Its application reads them.
    pub(crate) fn with_linotps_cookie(&self, reply: Reply, name: &str, issued: Option<&Issued>) -> Reply {
        let expires =
            issued.map(|issued| format!("Expires={}; ", crate::admin::show::http_date(issued.expires_at)));
        self.with_user_cookie(reply, name, issued, &format!("{}SameSite=Strict", expires.unwrap_or_default()))
    }

    /// Sets the portal's cookie, or clears it. It ends with the browser, which may be a shared one.
    pub(crate) fn with_portal_cookie(&self, reply: Reply, issued: Option<&Issued>) -> Reply {
        self.with_user_cookie(reply, of_portal(&self.shared.settings), issued, "HttpOnly; SameSite=Lax")
    }

    fn with_user_cookie(&self, reply: Reply, name: &str, issued: Option<&Issued>, rules: &str) -> Reply {
        let value = issued.map_or("; Max-Age=0", |issued| issued.secret.expose());
        let secure = if self.shared.settings.cookie_secure { "; Secure" } else { "" };
        cookie::with_cookie(reply, &format!("{name}={value}; Path=/; {rules}{secure}"))
    }
}
