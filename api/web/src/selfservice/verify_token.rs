//! `/selfservice/try/{serial}`: tests a token, or completes its enrollment.

use tessera_api_http::reply::ReplyOutcome;
use tessera_core::decide::enrollment::draft::EnrolledToken;
use tessera_core::decide::oidc::setup::FinishSetup;
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::enroll::EnrollmentStep;
use tessera_core::decide::selfservice::verify_factor::VerifyPurpose;
use tessera_core::record::SessionStage;
use tessera_core::token::init::EnrollmentDetail;

use super::application_exit::proceed;
use super::context::{PortalContext, form_action, form_error, redirect_home};
use super::form_error::FormError;
use super::layout::HOME;
use super::second_factor::{FactorInput, Step, can_drift, is_unpaired, run_step};
use super::setup_view::{before_application, recovery_codes, scan_page};
use crate::flow::{Flow, NO_SESSION, OIDC_AUDIT_ACTION};
use crate::prelude::*;

pub(crate) const READY: &str = "/selfservice/ready";

/// `ANY /selfservice/try/{serial}`.
pub(crate) async fn verify(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open_at_stage(&call, SessionStage::Invited).await?;
    let (token, action) = (portal.token(call.path_param("serial"))?, form_action(&call));
    let serial = Some(token.row.serial.to_string());
    let ends_setup = matches!(portal.flow, Flow::Setup(_)) && token.is_finished();
    let lacks_passkey = token.token_type == TokenType::Fido2 && !token.is_finished();
    let problem = match action.as_str() {
        "register" => {
            let (attestation, pin) =
                (call.params.get_owned("attestationResponse"), call.params.take_secret("pin"));
            let step = EnrollmentStep::Register { serial: serial.clone(), attestation, pin };
            match portal.flow.run(&call, "fido2_activate_finish", step).await {
                Ok(_) => return leave_setup(&call, &portal, token).await,
                Err(failure) => Some(form_error(failure)?),
            }
        }
        "" if ends_setup => return Ok(last_setup_page(&call, &portal, token)),
        "continue" if ends_setup => return enter_application(&call, &portal).await,
        "renew" => None,
        "ask" if lacks_passkey => None,
        _ => return continue_setup(&mut call, &portal, token, &action).await,
    };
    let (enrolled, _) = portal.flow.run(&call, "enroll", EnrollmentStep::Renew(serial)).await?;
    setup_page(&mut call, &enrolled, problem).await
}

/// Runs one verification step and renders the result.
pub(crate) async fn continue_setup(
    call: &mut Call,
    portal: &PortalContext,
    token: &OwnToken,
    action: &str,
) -> Result<Reply, Failure> {
    let step = match action {
        "ask" if is_unpaired(token) => {
            Step::Prompt(None, Some(FormError::Message(msg::portal_phone_not_responded_yet)))
        }
        _ => {
            let otp = call.params.take_secret("otp");
            run_step(call, &portal.flow, (VerifyPurpose::Test, action, otp), Some(token)).await?
        }
    };
    let Step::Prompt(open, problem) = step else { return leave_setup(call, portal, token).await };
    let outcome = if call.page_request.is_post { ReplyOutcome::Rejected } else { ReplyOutcome::Ok };
    // Reload the account for a pending token, because the verification step may have set the token's PIN.
    let portal = if token.is_pending {
        &PortalContext::open_at_stage(call, SessionStage::Invited).await?
    } else {
        portal
    };
    let token = portal.token(token.row.serial.as_str())?;
    let may_renew = token.is_pending && (can_drift(token) || is_unpaired(token));
    let prompt = portal.factor_form(call, token, open, problem);
    let content = portal.token_card(call, token).verify_page(portal.viewer(), &prompt, may_renew);
    Ok(portal.page(call, &content).outcome(outcome))
}

/// Leads to where the user was going.
async fn leave_setup(call: &Call, portal: &PortalContext, token: &OwnToken) -> Result<Reply, Failure> {
    Ok(match &portal.flow {
        Flow::Setup(_) => {
            let portal = PortalContext::load(call, &portal.flow, SessionStage::Complete).await?;
            if portal.recovery_code_offer(false).into_string().is_empty() {
                return enter_application(call, &portal).await;
            }
            see_other(&portal.token_card(call, token).verify_url(&portal.flow))
        }
        _ if portal.account.stage == SessionStage::Invited => see_other(READY),
        Flow::Portal | Flow::Oidc(_) | Flow::Admin { .. } => {
            redirect_home(if token.is_finished() { "try" } else { "add" })
        }
    })
}

fn last_setup_page(call: &Call, portal: &PortalContext, token: &OwnToken) -> Reply {
    let address = portal.token_card(call, token).verify_url(&portal.flow);
    portal.page(call, &before_application(portal.viewer(), &address, &portal.recovery_code_offer(false)))
}

async fn enter_application(call: &Call, portal: &PortalContext) -> Result<Reply, Failure> {
    let Flow::Setup(request) = &portal.flow else { return Err(NO_SESSION) };
    proceed(call, request, call.run_as_action(OIDC_AUDIT_ACTION, FinishSetup(request.clone())).await?).await
}

/// Returns the page at which a session continues whose newest token is set up, or is being set up.
pub(super) fn resume_url(call: &Call, portal: &PortalContext) -> String {
    let newest = portal.account.tokens.iter().rfind(|token| token.token_type != TokenType::Tan);
    match (newest, &portal.flow) {
        (Some(token), flow) if token.is_pending || matches!(flow, Flow::Setup(_)) => {
            portal.token_card(call, token).verify_url(flow)
        }
        _ if portal.account.stage == SessionStage::Invited => READY.to_owned(),
        _ => HOME.to_owned(),
    }
}

/// Renders the setup data for a new token and prompts for its first response.
pub(crate) async fn setup_page(
    call: &mut Call,
    enrolled: &EnrolledToken,
    problem: Option<FormError>,
) -> Result<Reply, Failure> {
    let portal = PortalContext::open_at_stage(call, SessionStage::Invited).await?;
    if let Some((_, EnrollmentDetail::Json(list))) = enrolled.detail.iter().find(|(name, _)| *name == "codes")
    {
        let codes: Vec<String> = serde_json::from_str(list).unwrap_or_default();
        return Ok(portal.page(call, &recovery_codes(portal.viewer(), &codes, &resume_url(call, &portal))));
    }
    let (token, viewer) = (portal.token(enrolled.serial.as_str())?, portal.viewer());
    let mut prompt = portal.factor_form(call, token, None, problem);
    let mut url = enrolled.otpauth_url.as_ref().map(SecretText::expose).filter(|_| can_drift(token));
    for (name, detail) in &enrolled.detail {
        match (*name, detail) {
            ("lse_qr_url", EnrollmentDetail::Pairing(_, _, text)) => url = Some(text),
            ("registerrequest", EnrollmentDetail::Json(options)) => {
                prompt.input = FactorInput::NewPasskey(options.clone());
                return Ok(
                    portal.page(call, &portal.token_card(call, token).verify_page(viewer, &prompt, false))
                );
            }
            _ => {}
        }
    }
    let Some(url) = url else { return continue_setup(call, &portal, token, "ask").await };
    Ok(portal.page(call, &scan_page(viewer, url, token.is_replacement, &prompt)))
}
