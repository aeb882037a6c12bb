//! `/selfservice/confirm`: the second factor, after the password or before a change.

use http::StatusCode;
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::prove::{Aim, Watch};
use tessera_core::record::{Stage, TokenType};
use tessera_web::part::form::encoded;
use tessera_web::selfservice::frame::Snag;
use tessera_web::selfservice::question::{Question, Wanted};
use tessera_web::selfservice::sign_in::SecondStep;

use super::proof::{self, Open, Step};
use super::{Portal, among, next, wanted};
use crate::call::Call;
use crate::error::Failure;
use crate::reply::{Ending, Reply, see_other};

/// `ANY /selfservice/confirm`. Afterwards it goes to `next`, or begins a token of the type `then`.
pub(crate) async fn confirm(mut call: Call) -> Result<Reply, Failure> {
    let portal = Portal::also_at(&call, Stage::Password).await?;
    let chosen =
        call.params.filled("serial").map(|serial| among(&portal.account.proofs, serial)).transpose()?;
    let wanted = wanted(&call);
    let issued = match proof::step(&mut call, Aim::SignIn, &wanted, chosen).await? {
        Step::Right(issued) => issued,
        Step::Again(open, snag) => {
            let ending = if call.visit.posts { Ending::Rejected } else { Ending::Ok };
            // That may have been one wrong code too many.
            let portal =
                if snag.is_some() { &Portal::also_at(&call, Stage::Password).await? } else { &portal };
            return Ok(page(&call, portal, open, snag).ending(ending));
        }
    };
    match (issued, call.params.owned("then")) {
        (Some(issued), _) => Ok(call.with_portal_cookie(see_other(next(&call)), Some(&issued))),
        (None, Some(code)) if tessera_web::selfservice::add::begins_at_once(&code) => {
            super::add::begin(&mut call, &code).await
        }
        (None, _) => Ok(see_other(next(&call))),
    }
}

fn page(call: &Call, portal: &Portal, open: Option<Open>, snag: Option<Snag>) -> Reply {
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
        tokens.iter().copied().filter(|token| super::trouble::drifts(token)).collect();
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
        snag: None,
        finishes: false,
    };
    let question = match typed.as_slice() {
        [] => portal.account.is_checked_elsewhere.then(|| any(Wanted::Text)),
        [only] => Some(portal.question(call, only, open, None)),
        several => Some(any(Wanted::Code(proof::common_digits(several)))),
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
        snag,
    };
    portal.page(call, &page.show(portal.reader()))
}

/// The ways that work: the one that was used last comes first, recovery codes last, and one passkey stands for all.
fn offered(portal: &Portal) -> Vec<&OwnToken> {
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
    // Browsers have no interface for U2F any more.
    tokens.retain(|token| {
        token.answers_as != TokenType::U2f
            && (token.answers_as != TokenType::Fido2 || !std::mem::replace(&mut has_passkey, true))
    });
    tokens
}

/// `GET /selfservice/waiting`: 204 while the session's challenge is open, or the phone of the token `serial` has not sent its key.
pub(crate) async fn waiting(call: Call) -> Result<Reply, Failure> {
    let waits = match call.params.filled("serial") {
        Some(serial) => proof::is_unpaired(Portal::also_at(&call, Stage::Invited).await?.token(serial)?),
        None => call
            .errand("login", Watch { signs_in: true, ..Watch::default() })
            .await?
            .challenges
            .iter()
            .any(|status| status.open),
    };
    Ok(Reply::empty(if waits { StatusCode::NO_CONTENT } else { StatusCode::OK }, Ending::Ok))
}
