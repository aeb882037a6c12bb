//! OpenID Connect RP-Initiated Logout 1.0.

use super::browser::{BrowserSessions, audit_sign_out};
use super::request::{BrowserRequest, RequestError, is_registered, with_query};
use super::session;
use crate::configuration::application::LoginClient;
use crate::decide::prelude::*;
use crate::decide::stored::sessions::{self, SessionKind};
use crate::record::OidcSessionV1;

/// `oidc/logout`: ends all of the browser's sessions and the one that the hint names, with all their tokens. Works even if the
/// resolver is down.
#[derive(Clone, Debug)]
pub struct OidcSignOut {
    pub request: BrowserRequest,
    pub browser: BrowserSessions,
    /// Whether the user has agreed on our own page.
    pub is_confirmed: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SignOutStep {
    /// Any site could have sent the request, so the user has to agree.
    Confirm {
        login: String,
    },
    Done {
        location: Option<String>,
    },
    /// The request names no session, so the user may still have one.
    NotFound,
}

impl Request for OidcSignOut {
    type Reply = Result<SignOutStep, RequestError>;
    /// A session may have just been created on another node, and finding none commits nothing.
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let location = self.validate(cx);
        let step = match self.browser.login(cx) {
            // A faulty request gets no redirect, but must not leave the user unable to sign out.
            Some(login) if !self.is_confirmed && (location.is_err() || !self.has_matching_hint(cx)) => {
                Ok(SignOutStep::Confirm { login })
            }
            Some(_) => {
                self.browser.end(cx)?;
                if location.is_ok() {
                    self.end_hinted(cx);
                }
                Ok(SignOutStep::Done { location: location.ok().flatten() })
            }
            None => location.and_then(|location| self.without_session(cx, location)),
        };
        if !cx.audit.success {
            cx.skip_commit();
        }
        Ok(step)
    }
}

impl OidcSignOut {
    fn has_matching_hint(&self, cx: &mut Context<'_>) -> bool {
        let own =
            self.request.cookie.as_ref().and_then(|cookie| session::load(cx, &SessionKind::Oidc.id(cookie)));
        own.and_then(|own| self.request.hint_matches(own.proof.as_ref()?)) == Some(true)
    }

    fn without_session(
        &self,
        cx: &mut Context<'_>,
        location: Option<String>,
    ) -> Result<SignOutStep, RequestError> {
        let request = &self.request;
        // A hashed `sid` names no session. A browser that still has a cookie has shown that its session is over.
        if request.cookie.is_none()
            && request.hint.as_ref().is_some_and(|hint| hint.session.len() != session::ID_LEN)
        {
            return Err(RequestError::UnknownSession);
        }
        if request.cookie.is_none() && request.hint.is_none() && location.is_none() {
            return Ok(SignOutStep::NotFound);
        }
        self.end_hinted(cx);
        Ok(SignOutStep::Done { location })
    }

    /// Also ends the sessions that have followed it in the same browser, because they would sign the user in again.
    fn end_hinted(&self, cx: &mut Context<'_>) {
        let Some(id) = self.request.hint.as_ref().map(|hint| Arc::from(hint.session.as_str())) else {
            return;
        };
        let Some(hinted) = session::load(cx, &id) else { return };
        for (key, _) in sessions::list_by_owner(cx, &hinted.base.owner) {
            if let Key::Session(other) = key
                && let Some(later) = session::load(cx, &other).filter(|later| later.earlier.contains(&id))
            {
                end(cx, &other, &later);
            }
        }
        end(cx, &id, &hinted);
    }

    /// Returns the address to continue at, if the client has asked for one.
    fn validate(&self, cx: &mut Context<'_>) -> Result<Option<String>, RequestError> {
        let (params, configuration) = (&self.request.params, cx.view.configuration());
        if params.malformed().next().is_some() {
            return Err(RequestError::Malformed);
        }
        let audience = self.request.hint.as_ref().map(|hint| hint.client_id.as_str());
        let client_id = params.get("client_id").or(audience);
        if self.request.has_invalid_hint() || (audience.is_some() && audience != client_id) {
            return Err(RequestError::InvalidHint);
        }
        let find = |id| configuration.oidc_application(id).ok_or(RequestError::UnknownClient);
        let application = client_id.map(find).transpose()?;
        cx.login.set_client(application.cloned().map(LoginClient::Application));
        let Some(uri) = params.get("post_logout_redirect_uri") else { return Ok(None) };
        let client = application.and_then(|found| found.oidc()).ok_or(RequestError::UnknownClient)?;
        if !is_registered(client, &client.logout_uris, uri) {
            return Err(RequestError::RedirectUri);
        }
        Ok(Some(with_query(uri, params.get("state").map(|state| ("state", state)))))
    }
}

fn end(cx: &mut Context<'_>, id: &Arc<str>, record: &OidcSessionV1) {
    audit_sign_out(cx, &record.base);
    session::end(cx, id, record);
}
