//! Context shared by all self-service pages: the user's account, and helpers for forms and errors.

use tessera_api_http::selfservice_cookie::UserCookie;
use tessera_core::decide::selfservice::account::{Account, OwnToken, ShowAccount};
use tessera_core::decide::selfservice::login_page::{GetLoginPageInfo, LoginPageInfo};
use tessera_core::record::SessionStage;

use super::form_error::FormError;
use super::layout::{HOME, PortalLayout, PortalPage, Viewer};
use crate::flow::{Flow, NO_SESSION};
use crate::prelude::*;

pub(crate) struct PortalContext {
    pub(crate) account: Box<Account>,
    pub(super) language: Language,
    pub(crate) flow: Flow,
    csrf: String,
}

impl PortalContext {
    /// Loads the context, requiring a fully authenticated session.
    pub(crate) async fn open(call: &Call) -> Result<Self, Failure> {
        Self::open_at_stage(call, SessionStage::Complete).await
    }

    /// Loads the context. In addition to fully authenticated sessions, accepts a session that is still at the given
    /// `stage`.
    pub(super) async fn open_at_stage(call: &Call, stage: SessionStage) -> Result<Self, Failure> {
        Self::load(call, &Flow::of(call).await?, stage).await
    }

    pub(crate) async fn load(call: &Call, flow: &Flow, stage: SessionStage) -> Result<Self, Failure> {
        let (account, _) = flow.run(call, "context", ShowAccount).await?;
        match account.stage {
            SessionStage::Password if stage != SessionStage::Password => {
                Err(refusal_to_failure(Refusal::StepUpRequired))
            }
            SessionStage::Invited if stage != SessionStage::Invited => Err(NO_SESSION),
            SessionStage::Password | SessionStage::Invited | SessionStage::Complete => {
                let csrf = call.user_cookie.as_ref().map(UserCookie::csrf).unwrap_or_default();
                Ok(Self { account, language: call.page_request.language, flow: flow.clone(), csrf })
            }
        }
    }

    /// Fails unless the user recently verified a second factor. Call this before showing a form, so that the user does
    /// not lose their input to a prompt after submitting it.
    pub(super) fn require_recent_mfa(&self) -> Result<(), Failure> {
        if self.account.needs_step_up { Err(refusal_to_failure(Refusal::StepUpRequired)) } else { Ok(()) }
    }

    pub(crate) fn viewer(&self) -> Viewer<'_> {
        Viewer { language: self.language, csrf: &self.csrf, flow: &self.flow }
    }

    /// Returns the user's given name, falling back to the username.
    pub(crate) fn name(&self) -> &str {
        let user = &self.account.user;
        user.entry
            .attributes
            .get("givenname")
            .map(|name| name.trim())
            .filter(|name| !name.is_empty())
            .unwrap_or(&user.login)
    }

    pub(crate) fn token(&self, serial: &str) -> Result<&OwnToken, Failure> {
        find_token(&self.account.tokens, serial)
    }

    pub(crate) fn page(&self, call: &Call, content: &PortalPage) -> Reply {
        let is_signed_in = self.account.stage == SessionStage::Complete && matches!(self.flow, Flow::Portal);
        PortalLayout { is_signed_in, ..PortalLayout::new(call, &self.account.login_page) }
            .page(self.viewer(), content)
    }
}

pub(crate) fn find_token<'t>(tokens: &'t [OwnToken], serial: &str) -> Result<&'t OwnToken, Failure> {
    let found = tokens.iter().find(|token| token.row.serial.as_str() == serial);
    found.ok_or_else(|| refusal_to_failure(Refusal::UnknownSerial(serial.to_owned())))
}

/// Renders a page that needs no session.
pub(crate) async fn public_page(
    call: &Call,
    content: &(dyn Fn(Viewer<'_>, &LoginPageInfo) -> PortalPage + Sync),
) -> Result<Reply, Failure> {
    let (login_page, viewer) = (call.run(GetLoginPageInfo).await?, Viewer::anonymous(call, &Flow::Portal));
    Ok(PortalLayout::new(call, &login_page).page(viewer, &content(viewer, &login_page)))
}

/// Returns the submitted action, or an empty string unless the request is a POST.
pub(crate) fn form_action(call: &Call) -> String {
    call.params.get_owned("do").filter(|_| call.page_request.is_post).unwrap_or_default()
}

/// Redirects to the home page with a flash message.
pub(super) fn redirect_home(action_name: &str) -> Reply {
    see_other(&format!("{HOME}?did={action_name}"))
}

/// Wraps a refusal without writing an audit log entry.
const fn refusal_to_failure(refusal: Refusal) -> Failure {
    Failure::Refused { refusal, id: 1 }
}

pub(super) fn require_allowed(is_allowed: bool) -> Result<(), Failure> {
    if is_allowed { Ok(()) } else { Err(refusal_to_failure(Refusal::NotAllowed(String::new().into()))) }
}

/// Converts a failure into a form error, or passes it on to the error page.
#[expect(clippy::wildcard_enum_match_arm, reason = "other refusals are shown with their own text")]
pub(super) fn form_error(failure: Failure) -> Result<FormError, Failure> {
    let Failure::Refused { refusal, .. } = &failure else { return Err(failure) };
    match refusal {
        Refusal::NoSession
        | Refusal::StepUpRequired
        | Refusal::OtherFactorRequired(_)
        | Refusal::NotAllowed(_) => Err(failure),
        Refusal::Unavailable(_) => Ok(FormError::Outage),
        Refusal::InvalidPin(_) => Ok(FormError::Message(msg::portal_pin_does_not_meet)),
        Refusal::QuotaExceeded(_) => Ok(FormError::Message(msg::portal_too_many_requests_or)),
        Refusal::TooManyTokens(_) | Refusal::TooManyTokensOfType(_) | Refusal::RealmFull(_) => {
            Ok(FormError::Message(msg::portal_cannot_add_any_more))
        }
        _ => Ok(FormError::Other(refusal.into())),
    }
}

pub(crate) fn next_url(call: &Call) -> &str {
    // If the session expired during sign-in, `next` may point to a sign-in step. Never redirect back to such a step.
    let is_sign_in_url = |address: &str| {
        ["/selfservice/login", "/selfservice/confirm", "/selfservice/try/", "/selfservice/link"]
            .iter()
            .any(|step| address.starts_with(step))
    };
    call.page_request.safe_redirect_target(
        call.params.text("next").filter(|address| !is_sign_in_url(address)).unwrap_or_default(),
    )
}
