//! Handlers for the portal's sign-in, sign-out and help pages.

use http::StatusCode;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::Params;
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other};
use tessera_core::decide::login::passkey::CheckPasskey;
use tessera_core::decide::selfservice::session::SignOut;
use tessera_core::decide::selfservice::sign_in::{Credentials, SignIn, SignInFailure, SignInFields};
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::decision::Refusal;
use tessera_core::record::{SessionStage, TokenType};
use tessera_core::user::RealmName;

use super::view::{self, PasswordStep};
use crate::components::form::url_encode;
use crate::selfservice::context::{PortalContext, next_url, public_page};
use crate::selfservice::enroll;
use crate::selfservice::layout::FormError;

/// `ANY /selfservice/login`.
pub(crate) async fn login(mut call: Call) -> Result<Reply, Failure> {
    if !call.page_request.is_post {
        return form(&call, None).await;
    }
    let (credentials, error) = take_credentials(&mut call.params);
    let request = SignIn { kind: SessionKind::Portal, credentials };
    let (issued, stage) = match call.sign_in("login", request).await? {
        Ok(session) => session,
        Err(failure) => {
            let (error, status) = explain(failure, error);
            return Ok(form(&call, Some(&error)).await?.status(status).outcome(ReplyOutcome::Rejected));
        }
    };
    let reply = if stage == SessionStage::Complete {
        after_sign_in(&mut call).await?
    } else {
        // A challenge is recorded as a rejected login. Only a correct response counts as a success.
        see_other(&format!("/selfservice/confirm?next={}", url_encode(next_url(&call))))
            .outcome(ReplyOutcome::Rejected)
    };
    Ok(call.with_portal_cookie(reply, Some(&issued)))
}

/// Returns the submitted credentials, and the error to show if they are wrong.
pub(crate) fn take_credentials(params: &mut Params) -> (Credentials, FormError) {
    let otp = params.take_secret("otp").unwrap_or_default();
    match params.take_secret("password") {
        Some(password) => {
            let login = params.get_owned("username").unwrap_or_default();
            (
                Credentials::Password(SignInFields {
                    login,
                    realm: params.get_owned("realm"),
                    password,
                    otp,
                }),
                FormError::Credentials,
            )
        }
        None => (
            Credentials::Passkey(CheckPasskey {
                transaction_id: params.get_owned("transaction"),
                answer: otp,
                ..CheckPasskey::default()
            }),
            FormError::Passkey,
        ),
    }
}

pub(crate) fn explain(failure: SignInFailure, undisclosed: FormError) -> (FormError, StatusCode) {
    match failure {
        SignInFailure::Undisclosed | SignInFailure::NoAccess => (undisclosed, StatusCode::OK),
        SignInFailure::PasswordNeeded => (FormError::PasswordNeeded, StatusCode::OK),
        SignInFailure::Restricted(restriction) => (FormError::Restricted(restriction), StatusCode::OK),
        SignInFailure::Unavailable => (FormError::Outage, StatusCode::SERVICE_UNAVAILABLE),
    }
}

/// Redirects after sign-in, or starts TOTP enrollment if the user has no tokens.
async fn after_sign_in(call: &mut Call) -> Result<Reply, Failure> {
    let account = PortalContext::open(call).await?.account;
    if account.tokens.is_empty() && !account.needs_step_up && account.may_add(TokenType::Totp) {
        return enroll::handler::begin(call, TokenType::Totp.name()).await;
    }
    Ok(see_other(next_url(call)))
}

async fn form(call: &Call, error: Option<&FormError>) -> Result<Reply, Failure> {
    public_page(call, &|viewer, login_page| {
        let realms: Vec<&str> = login_page.realms.iter().flatten().map(RealmName::as_str).collect();
        let page = PasswordStep {
            address: "/selfservice/login",
            login: call.params.text("username").unwrap_or_default(),
            next: next_url(call),
            realms: &realms,
            realm: call
                .params
                .non_empty("realm")
                .or(login_page.default_realm.as_ref().map(RealmName::as_str))
                .unwrap_or_default(),
            has_code_field: login_page.requires_mfa && login_page.has_code_field,
            passkey: login_page.passkey.as_ref(),
            error,
        };
        page.render(viewer)
    })
    .await
}

/// `POST /selfservice/logout`.
pub(crate) async fn logout(call: Call) -> Result<Reply, Failure> {
    call.run_as_action("userservice/logout", SignOut(call.user_session().ok_or(Refusal::NoSession)?)).await?;
    Ok(call.with_portal_cookie(see_other("/selfservice/login?did=leave"), None))
}

/// `GET /selfservice/help`.
pub(crate) async fn help(call: Call) -> Result<Reply, Failure> {
    public_page(&call, &|viewer, login_page| view::help(viewer, login_page.helpdesk.as_deref())).await
}
