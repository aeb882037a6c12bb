//! Handlers for the troubleshooting pages under `/selfservice`: `lost`, `moved`, `refused` and `pin`.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other};
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decide::selfservice::verify_factor::responds_out_of_band;
use tessera_core::policy::catalogue::selfservice::{DISABLE, RESYNC};
use tessera_core::record::{SessionStage, TokenType};

use super::view;
use crate::components::Icon;
use crate::selfservice::context::{PortalContext, form_action, form_error, redirect_home, require_allowed};
use crate::selfservice::form_error::FormError;
use crate::selfservice::second_factor::handler::can_drift;
use crate::selfservice::token::view::TokenCard;
use crate::selfservice::{enroll, second_factor};

impl PortalContext {
    pub(crate) fn may_resync(&self) -> bool {
        self.account.is_permitted(&RESYNC)
            && self.account.tokens.iter().any(|token| token.is_finished() && can_drift(token))
    }

    /// Returns the methods that may be on the user's old phone and that they can replace: apps, then passkeys.
    pub(crate) fn phone_methods(&self, call: &Call) -> Vec<TokenCard> {
        let is_app = |token: &OwnToken| can_drift(token) || responds_out_of_band(token.token_type);
        let mut methods = self.token_cards(call, &|token| self.account.may_replace(token) && is_app(token));
        methods.retain(|method| method.kind().icon == Icon::Phone);
        let is_passkey =
            |token: &OwnToken| self.account.may_replace(token) && token.token_type == TokenType::Fido2;
        methods.extend(self.token_cards(call, &is_passkey));
        methods
    }
}

/// `GET /selfservice/lost`.
pub(crate) async fn handle_lost_token(call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    require_allowed(portal.account.is_permitted(&DISABLE))?;
    let mut methods = portal.token_cards(&call, &|token| token.row.active);
    methods.sort_by_key(|method| method.kind().icon != Icon::Phone);
    Ok(portal.page(&call, &view::lost_phone_page(portal.viewer(), &methods)))
}

/// `ANY /selfservice/moved`: asks what was on the old phone, and replaces it.
pub(crate) async fn new_phone(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    let methods = portal.phone_methods(&call);
    require_allowed(!methods.is_empty())?;
    portal.require_recent_mfa()?;
    let is_submitted = form_action(&call) == "begin";
    let chosen: Vec<&TokenCard> = methods
        .iter()
        .filter(|method| is_submitted && call.params.has(&view::checkbox_name(method)))
        .collect();
    if let Some(first) = chosen.first() {
        let serials = chosen.iter().map(|method| method.serial.clone()).collect();
        return enroll::handler::begin(&mut call, first.token_type, serials).await;
    }
    let error = is_submitted.then_some(&FormError::NothingSelected);
    Ok(portal.page(&call, &view::new_phone_page(portal.viewer(), &methods, error)))
}

/// `ANY /selfservice/refused`.
pub(crate) async fn resync(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open_at_stage(&call, SessionStage::Password).await?;
    require_allowed(portal.may_resync())?;
    let is_submitted = form_action(&call) == "resync";
    if is_submitted {
        let [first, second] = ["otp", "second"].map(|name| call.params.take_secret(name).unwrap_or_default());
        if call
            .run_in_session(
                "resync",
                ChangeToken { serial: None, change: Change::ResyncAnyToken(first, second) },
            )
            .await?
        {
            return Ok(if portal.account.stage == SessionStage::Complete {
                redirect_home("resync")
            } else {
                see_other("/selfservice/confirm?did=resync")
            });
        }
    }
    let tokens: Vec<&OwnToken> = portal.account.tokens.iter().filter(|token| can_drift(token)).collect();
    let content = view::resync(
        portal.viewer(),
        &portal.token_cards(&call, &can_drift),
        second_factor::handler::common_otp_length(&tokens),
        is_submitted.then_some(&FormError::ResyncFailed),
    );
    Ok(portal.page(&call, &content).outcome(if call.page_request.is_post {
        ReplyOutcome::Rejected
    } else {
        ReplyOutcome::Ok
    }))
}

/// `ANY /selfservice/pin`.
pub(crate) async fn pin(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    require_allowed(portal.account.pin_rule.is_some())?;
    portal.require_recent_mfa()?;
    let [pin, confirmation] = ["pin", "again"].map(|name| call.params.take_secret(name).unwrap_or_default());
    let problem = match form_action(&call).as_str() {
        "pin" if pin != confirmation => Some(FormError::PinMismatch),
        "pin" => {
            match call
                .run_in_session("setpin", ChangeToken { serial: None, change: Change::AllPins(pin) })
                .await
            {
                Ok(is_set) => return require_allowed(is_set).map(|()| redirect_home("pin")),
                Err(failure) => Some(form_error(failure)?),
            }
        }
        _ => None,
    };
    Ok(portal.page(
        &call,
        &crate::selfservice::pin::render(
            &portal.account.pin_rule.clone().unwrap_or_default(),
            portal.viewer(),
            problem.as_ref(),
        ),
    ))
}
