//! Handlers for the portal's sign-in, sign-out and help pages.

use http::StatusCode;
use serde_json::json;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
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
    let params = &mut call.params;
    let otp = params.take_secret("otp").unwrap_or_default();
    let (credentials, error) = match params.take_secret("password") {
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
    };
    let request = SignIn { kind: SessionKind::Portal, credentials };
    let (issued, stage) = match call.sign_in("login", request).await? {
        Ok(session) => session,
        Err(failure) => {
            let (error, status) = match failure {
                SignInFailure::Undisclosed => (error, StatusCode::OK),
                SignInFailure::Restricted(restriction) => {
                    (FormError::Restricted(restriction), StatusCode::OK)
                }
                SignInFailure::Unavailable => (FormError::Outage, StatusCode::SERVICE_UNAVAILABLE),
            };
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
        let passkey = login_page.passkey.as_ref().map(|challenge| {
            let request = json!({ "challenge": challenge.challenge, "rpId": challenge.rp_id, "userVerification": challenge.user_verification });
            (request.to_string(), challenge.challenge.as_str())
        });
        let page = PasswordStep {
            login: call.params.text("username").unwrap_or_default(),
            next: next_url(call),
            realms: &realms,
            realm: call.params.non_empty("realm").or(login_page.default_realm.as_ref().map(RealmName::as_str)).unwrap_or_default(),
            has_code_field: login_page.requires_mfa && login_page.has_code_field,
            passkey: passkey.as_ref().map(|(request, transaction)| (request.as_str(), *transaction)),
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
