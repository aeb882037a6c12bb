//! `/selfservice/confirm`: asks for the second factor, either at sign-in or before a sensitive change.

use http::StatusCode;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other};
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::record::{SessionStage, TokenType};

use super::context::{PortalContext, find_token, form_action, next_url};
use super::layout::FormError;
use super::login::view::MfaStep;
use super::second_factor::handler::{Flow, OpenChallenge, Step};
use super::second_factor::view::{FactorForm, FactorInput};
use super::{enroll, second_factor, troubleshooting};
use crate::components::form::url_encode;

/// `ANY /selfservice/confirm`. On success, redirects to the URL in the `next` parameter, or starts enrolling a token of
/// the type given in the `then` parameter.
pub(crate) async fn confirm(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open_at_stage(&call, SessionStage::Password).await?;
    let chosen = call
        .params
        .non_empty("serial")
        .map(|serial| find_token(&portal.account.second_factors, serial))
        .transpose()?;
    let action = form_action(&call);
    let issued = match second_factor::handler::run_step(&mut call, Flow::PortalSignIn, &action, chosen)
        .await?
    {
        Step::Accepted(progress) => progress.session,
        Step::Prompt(open, error) => {
            let outcome = if call.page_request.is_post { ReplyOutcome::Rejected } else { ReplyOutcome::Ok };
            // Reload the account, because this attempt may have locked the token.
            let portal = if error.is_some() {
                &PortalContext::open_at_stage(&call, SessionStage::Password).await?
            } else {
                &portal
            };
            return Ok(page(&call, portal, open, error).outcome(outcome));
        }
    };
    match (issued, call.params.get_owned("then")) {
        (Some(issued), _) => Ok(call.with_portal_cookie(see_other(next_url(&call)), Some(&issued))),
        (None, Some(code)) if enroll::view::needs_no_input(&code) => {
            enroll::handler::begin(&mut call, &code).await
        }
        (None, _) => Ok(see_other(next_url(&call))),
    }
}

fn page(
    call: &Call,
    portal: &PortalContext,
    challenge: Option<OpenChallenge>,
    error: Option<FormError>,
) -> Reply {
    let retained_params = ["next", "then", "replaces"]
        .into_iter()
        .filter_map(|name| Some(format!("{name}={}", url_encode(call.params.non_empty(name)?))));
    let address = format!("/selfservice/confirm?{}", retained_params.collect::<Vec<_>>().join("&"));
    let (step, viewer) = (mfa_step(call, portal, &address, challenge, error), portal.viewer());
    portal.page(call, &step.render(viewer, &step.portal_links(viewer, portal.may_resync())))
}

/// Selects the methods to offer. Their forms are sent to `address`.
pub(crate) fn mfa_step<'a>(
    call: &Call,
    portal: &'a PortalContext,
    address: &'a str,
    challenge: Option<OpenChallenge>,
    error: Option<FormError>,
) -> MfaStep<'a> {
    let mut tokens = usable_methods(portal);
    let is_selected = |token: &&OwnToken| Some(token.row.serial.as_str()) == call.params.non_empty("serial");
    let chosen = tokens
        .iter()
        .copied()
        .find(is_selected)
        .filter(|token| challenge.is_some() || !token.needs_challenge());
    let preferred = tokens.first().copied().filter(|token| chosen.is_none() && token.needs_challenge());
    // A single input field accepts codes from any of the user's apps and hardware tokens.
    let mut code_tokens: Vec<&OwnToken> =
        tokens.iter().copied().filter(|token| troubleshooting::handler::can_drift(token)).collect();
    if chosen.is_some() || code_tokens.is_empty() {
        code_tokens =
            chosen.or(tokens.first().copied().filter(|_| preferred.is_none())).into_iter().collect();
    }
    let generic_form = |factor_input| FactorForm {
        address: String::new(),
        poll_url: String::new(),
        serial: String::new(),
        transaction: String::new(),
        name: String::new(),
        input: factor_input,
        pin: None,
        error: None,
        completes_enrollment: false,
    };
    let form = match code_tokens.as_slice() {
        [] => portal.account.is_verified_upstream.then(|| generic_form(FactorInput::Text)),
        [only] => Some(portal.factor_form(call, only, challenge, None)),
        several => Some(generic_form(FactorInput::Code(second_factor::handler::common_otp_length(several)))),
    };
    tokens.retain(|token| {
        !code_tokens.iter().chain(&preferred).any(|listed| listed.row.serial == token.row.serial)
    });
    MfaStep {
        name: portal.name(),
        is_step_up: portal.account.stage == SessionStage::Complete,
        address,
        preferred_token: preferred.map(|token| portal.token_card(call, token)),
        factor_form: form.map(|form| FactorForm { address: address.to_owned(), ..form }),
        other_tokens: tokens.iter().map(|token| portal.token_card(call, token)).collect(),
        error,
    }
}

/// Returns the usable methods, most recently used first and recovery codes last. All passkeys share a single entry.
fn usable_methods(portal: &PortalContext) -> Vec<&OwnToken> {
    let mut has_passkey = false;
    let mut tokens: Vec<&OwnToken> = portal
        .account
        .second_factors
        .iter()
        .filter(|token| token.is_usable() && !portal.account.is_verified_upstream)
        .collect();
    tokens.sort_by_key(|token| {
        (
            token.codes_left.is_some(),
            std::cmp::Reverse(token.row.last_success_at),
            token.effective_type != TokenType::Fido2,
        )
    });
    // Browsers no longer support the U2F API.
    tokens.retain(|token| {
        token.effective_type != TokenType::U2f
            && (token.effective_type != TokenType::Fido2 || !std::mem::replace(&mut has_passkey, true))
    });
    tokens
}

/// `GET /selfservice/waiting`: returns 204 while the session's challenge is open or the token `serial` is unpaired.
pub(crate) async fn poll(call: Call) -> Result<Reply, Failure> {
    let is_pending = match call.params.non_empty("serial") {
        Some(serial) => second_factor::handler::is_unpaired(
            PortalContext::open_at_stage(&call, SessionStage::Invited).await?.token(serial)?,
        ),
        None => Flow::PortalSignIn.has_open_challenge(&call).await?,
    };
    Ok(Reply::empty(if is_pending { StatusCode::NO_CONTENT } else { StatusCode::OK }, ReplyOutcome::Ok))
}
