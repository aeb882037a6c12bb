//! OpenID Connect RP-Initiated Logout 1.0.

use std::sync::Arc;

use super::request::{BrowserRequest, RequestError, is_registered, with_query};
use super::session;
use crate::audit::account::account_of;
use crate::configuration::application::LoginClient;
use crate::context::{Context, Request};
use crate::decide::stored::sessions::{self, SessionKind};
use crate::decision::Stop;
use crate::record::{Key, OidcSessionV1};

/// `oidc/logout`: ends the browser's sessions and the one that the hint names, with all their tokens. Works even if the
/// resolver is down.
#[derive(Clone, Debug)]
pub struct OidcSignOut {
    pub request: BrowserRequest,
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

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let step = self.sign_out(cx);
        if !cx.audit.success {
            cx.skip_commit();
        }
        Ok(step)
    }
}

impl OidcSignOut {
    fn sign_out(&self, cx: &mut Context<'_>) -> Result<SignOutStep, RequestError> {
        let (request, location) = (&self.request, self.validate(cx));
        if let Some(id) = request.cookie.as_ref().map(|cookie| SessionKind::Oidc.id(cookie))
            && let Some(record) = session::load(cx, &id)
        {
            let base = &record.base;
            let hint_matches = record.proof.as_ref().and_then(|proof| request.hint_matches(proof));
            // A faulty request gets no redirect, but must not leave the user unable to sign out.
            if !self.is_confirmed && (location.is_err() || hint_matches != Some(true)) {
                return Ok(SignOutStep::Confirm { login: base.login.to_string() });
            }
            end(cx, &id, &record);
            if location.is_ok() {
                self.end_hinted(cx);
            }
            return Ok(SignOutStep::Done { location: location.ok().flatten() });
        }
        let location = location?;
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
    let base = &record.base;
    if !cx.audit.success {
        (cx.audit.user, cx.audit.realm) = ((*base.login).into(), base.realm.as_str().into());
        (cx.audit.account, cx.audit.success) = (account_of(&base.owner), true);
    }
    session::end(cx, id, record);
}
