//! `/selfservice/lost`, `moved`, `refused` and `pin`.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other};
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::change::{Change, ChangeToken};
use tessera_core::decide::selfservice::prove::answers_online;
use tessera_core::policy::catalogue::selfservice::{DISABLE, RESYNC};
use tessera_core::record::{Stage, TokenType};

use super::view;
use crate::components::Icon;
use crate::selfservice::context::{PortalContext, done, form_action, form_error, need};
use crate::selfservice::layout::FormError;
use crate::selfservice::second_factor;
use crate::selfservice::token::view::TokenCard;

/// Returns true if the token has a clock or counter that can get out of sync.
pub(crate) const fn drifts(token: &OwnToken) -> bool {
    matches!(token.token_type, TokenType::Hmac | TokenType::Totp)
}

impl PortalContext {
    pub(crate) fn may_mend(&self) -> bool {
        self.account.may(&RESYNC)
            && self.account.tokens.iter().any(|token| token.is_finished() && drifts(token))
    }

    /// Returns the app tokens that can be replaced on a new phone.
    pub(crate) fn phones(&self, call: &Call) -> Vec<TokenCard> {
        let mut ways = self.ways(call, &|token| {
            self.account.may_replace(token) && (drifts(token) || answers_online(token.token_type))
        });
        ways.retain(|way| way.kind().icon == Icon::Phone);
        ways
    }
}

/// `GET /selfservice/lost`.
pub(crate) async fn lost(call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    need(portal.account.may(&DISABLE))?;
    let mut ways = portal.ways(&call, &|token| token.row.active);
    ways.sort_by_key(|way| way.kind().icon != Icon::Phone);
    Ok(portal.page(&call, &view::lost(portal.reader(), &ways)))
}

/// `GET /selfservice/moved`.
pub(crate) async fn moved(call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    let phones = portal.phones(&call);
    need(!phones.is_empty())?;
    Ok(portal.page(&call, &view::moved(portal.reader(), &phones)))
}

/// `ANY /selfservice/refused`.
pub(crate) async fn refused(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::also_at(&call, Stage::Password).await?;
    need(portal.may_mend())?;
    let is_sent = form_action(&call) == "mend";
    if is_sent {
        let [first, second] = ["otp", "second"].map(|name| call.params.take_secret(name).unwrap_or_default());
        if call
            .run_in_session("resync", ChangeToken { serial: None, change: Change::Mend(first, second) })
            .await?
        {
            return Ok(if portal.account.stage == Stage::Complete {
                done("mend")
            } else {
                see_other("/selfservice/confirm?did=mend")
            });
        }
    }
    let tokens: Vec<&OwnToken> = portal.account.tokens.iter().filter(|token| drifts(token)).collect();
    let sheet = view::refused(
        portal.reader(),
        &portal.ways(&call, &drifts),
        second_factor::handler::common_digits(&tokens),
        is_sent.then_some(&FormError::Codes),
    );
    Ok(portal.page(&call, &sheet).ending(if call.page_request.posts {
        ReplyOutcome::Rejected
    } else {
        ReplyOutcome::Ok
    }))
}

/// `ANY /selfservice/pin`.
pub(crate) async fn pin(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    need(portal.account.pin_rule.is_some())?;
    portal.need_fresh()?;
    let [pin, again] = ["pin", "again"].map(|name| call.params.take_secret(name).unwrap_or_default());
    let problem = match form_action(&call).as_str() {
        "pin" if pin != again => Some(FormError::PinsDiffer),
        "pin" => {
            match call
                .run_in_session("setpin", ChangeToken { serial: None, change: Change::PinOfAll(pin) })
                .await
            {
                Ok(is_set) => return need(is_set).map(|()| done("pin")),
                Err(failure) => Some(form_error(failure)?),
            }
        }
        _ => None,
    };
    Ok(portal.page(
        &call,
        &crate::selfservice::pin::show(
            &portal.account.pin_rule.clone().unwrap_or_default(),
            portal.reader(),
            problem.as_ref(),
        ),
    ))
}
