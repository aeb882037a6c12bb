//! `/selfservice/confirm`: the second factor, after the password or before a change.

use http::StatusCode;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other};
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::prove::{Aim, Watch};
use tessera_core::record::{Stage, TokenType};

use super::context::{PortalContext, among, form_action, next};
use super::layout::FormError;
use super::login::view::SecondStep;
use super::second_factor::handler::{OpenChallenge, Step};
use super::second_factor::view::{FactorInput, Question};
use super::{enroll, recovery, second_factor};
use crate::components::form::encoded;

/// `ANY /selfservice/confirm`. On success, redirects to `next` or starts enrolling a token of type `then`.
pub(crate) async fn confirm(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::also_at(&call, Stage::Password).await?;
    let chosen =
        call.params.filled("serial").map(|serial| among(&portal.account.proofs, serial)).transpose()?;
    let wanted = form_action(&call);
    let issued = match second_factor::handler::step(&mut call, Aim::SignIn, &wanted, chosen).await? {
        Step::Right(issued) => issued,
        Step::Again(open, error) => {
            let ending = if call.page_request.posts { ReplyOutcome::Rejected } else { ReplyOutcome::Ok };
            // Reload the account, because this attempt may have locked the token.
            let portal = if error.is_some() {
                &PortalContext::also_at(&call, Stage::Password).await?
            } else {
                &portal
            };
            return Ok(page(&call, portal, open, error).ending(ending));
        }
    };
    match (issued, call.params.owned("then")) {
        (Some(issued), _) => Ok(call.with_portal_cookie(see_other(next(&call)), Some(&issued))),
        (None, Some(code)) if enroll::view::begins_at_once(&code) => {
            enroll::handler::begin(&mut call, &code).await
        }
        (None, _) => Ok(see_other(next(&call))),
    }
}

fn page(call: &Call, portal: &PortalContext, open: Option<OpenChallenge>, error: Option<FormError>) -> Reply {
    let kept = ["next", "then", "replaces"]
        .into_iter()
        .filter_map(|name| Some(format!("{name}={}", encoded(call.params.filled(name)?))));
    let address = format!("/selfservice/confirm?{}", kept.collect::<Vec<_>>().join("&"));
    let mut tokens = offered(portal);
    let is_chosen = |token: &&OwnToken| Some(token.row.serial.as_str()) == call.params.filled("serial");
    let chosen =
        tokens.iter().copied().find(is_chosen).filter(|token| open.is_some() || !token.needs_challenge());
    let first = tokens.first().copied().filter(|token| chosen.is_none() && token.needs_challenge());
    // All apps and key fobs share one field.
    let mut typed: Vec<&OwnToken> =
        tokens.iter().copied().filter(|token| recovery::handler::drifts(token)).collect();
    if chosen.is_some() || typed.is_empty() {
        typed = chosen.or(tokens.first().copied().filter(|_| first.is_none())).into_iter().collect();
    }
    let any = |wanted| Question {
        address: String::new(),
        serial: String::new(),
        transaction: String::new(),
        name: String::new(),
        wanted,
        pin: None,
        error: None,
        finishes: false,
    };
    let question = match typed.as_slice() {
        [] => portal.account.is_checked_elsewhere.then(|| any(FactorInput::Text)),
        [only] => Some(portal.question(call, only, open, None)),
        several => Some(any(FactorInput::Code(second_factor::handler::common_digits(several)))),
    };
    tokens.retain(|token| !typed.iter().chain(&first).any(|shown| shown.row.serial == token.row.serial));
    let page = SecondStep {
        name: portal.name(),
        is_again: portal.account.stage == Stage::Complete,
        address: &address,
        first: first.map(|token| portal.way(call, token)),
        question: question.map(|question| Question { address: address.clone(), ..question }),
        others: tokens.iter().map(|token| portal.way(call, token)).collect(),
        may_mend: portal.may_mend(),
        error,
    };
    portal.page(call, &page.show(portal.reader()))
}

/// Returns the usable methods, most recently used first and recovery codes last. Passkeys are listed once.
fn offered(portal: &PortalContext) -> Vec<&OwnToken> {
    let mut has_passkey = false;
    let mut tokens: Vec<&OwnToken> = portal
        .account
        .proofs
        .iter()
        .filter(|token| token.works() && !portal.account.is_checked_elsewhere)
        .collect();
    tokens.sort_by_key(|token| {
        (
            token.codes_left.is_some(),
            std::cmp::Reverse(token.row.last_success_at),
            token.answers_as != TokenType::Fido2,
        )
    });
    // Browsers no longer support the U2F API.
    tokens.retain(|token| {
        token.answers_as != TokenType::U2f
            && (token.answers_as != TokenType::Fido2 || !std::mem::replace(&mut has_passkey, true))
    });
    tokens
}

/// `GET /selfservice/waiting`: returns 204 while the session's challenge is open or the token `serial` is unpaired.
pub(crate) async fn waiting(call: Call) -> Result<Reply, Failure> {
    let waits = match call.params.filled("serial") {
        Some(serial) => second_factor::handler::is_unpaired(
            PortalContext::also_at(&call, Stage::Invited).await?.token(serial)?,
        ),
        None => call
            .run_in_session("login", Watch { signs_in: true, ..Watch::default() })
            .await?
            .challenges
            .iter()
            .any(|status| status.open),
    };
    Ok(Reply::empty(if waits { StatusCode::NO_CONTENT } else { StatusCode::OK }, ReplyOutcome::Ok))
}
