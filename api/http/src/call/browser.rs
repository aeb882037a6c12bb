//! Sets, reads and clears the cookies of all sessions that a browser can have.

use tessera_core::decide::oidc::browser::BrowserSessions;
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::secret::{SecretText, constant_time_eq};

use super::Call;
use crate::auth::cookie;
use crate::auth::jwt::Claims;
use crate::auth::session::{self, IssuedSession, Session};
use crate::error::Failure;
use crate::reply::Reply;
use crate::selfservice_cookie::{derive_csrf_token, page_cookie_name};

impl Call {
    /// Completes an administrator's sign-in, and sets its cookies on the reply that `reply` makes.
    pub async fn begin_admin_session(
        &self,
        claims: &Claims,
        reply: impl FnOnce(&IssuedSession) -> Reply,
    ) -> Result<Reply, Failure> {
        let (node, settings) = (&self.shared.node, &self.shared.settings);
        let (issued, names) =
            Box::pin(session::begin(node, &self.caller, claims, settings.lifetime())).await?;
        Ok(settings.cookie_options().set(reply(&issued), &names, &issued.token, &issued.csrf))
    }

    /// Needs no CSRF token, so the result must serve only to end sessions or to name their user.
    pub fn browser_sessions(&self) -> BrowserSessions {
        let admin =
            self.admin_session().map(|Session { claims, .. }| (claims.administrator(), claims.session()));
        let [portal, oidc] =
            [SessionKind::Portal, SessionKind::Oidc].map(|kind| self.page_cookie(kind).map(SecretText::from));
        BrowserSessions { portal, oidc, admin }
    }

    /// Returns the token with which a page proves that the user has agreed to sign out, whichever sessions they have.
    pub fn sign_out_token(&self) -> Option<String> {
        let cookie = self.page_cookie(SessionKind::Oidc).or_else(|| self.page_cookie(SessionKind::Portal));
        cookie.map(derive_csrf_token).or_else(|| Some(self.admin_session()?.claims.csrf))
    }

    pub fn has_confirmed_sign_out(&self) -> bool {
        let tokens = self.params.control().csrf_token.as_ref().zip(self.sign_out_token());
        self.page_request.is_post
            && tokens.is_some_and(|(sent, own)| constant_time_eq(sent.as_bytes(), own.as_bytes()))
    }

    /// Clears only the cookies that the browser has sent. If it withheld one, that session has not ended.
    pub fn without_session_cookies(&self, mut reply: Reply) -> Reply {
        for kind in [SessionKind::Portal, SessionKind::Oidc] {
            if self.page_cookie(kind).is_some() {
                reply = self.with_page_cookie(reply, kind, None);
            }
        }
        let (state, keyring) = (self.shared.node.store().view(), self.shared.node.keyring());
        match session::presented_names(&*state, &keyring, &self.headers) {
            Some(names) => cookie::clear(reply, &names),
            None => reply,
        }
    }

    fn page_cookie(&self, kind: SessionKind) -> Option<&str> {
        cookie::read(&self.headers, page_cookie_name(&self.shared.settings, kind))
    }

    fn admin_session(&self) -> Option<Session> {
        session::peek(&self.shared.node, &self.headers, self.shared.settings.lifetime())
    }
}
