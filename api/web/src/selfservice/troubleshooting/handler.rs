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
use crate::selfservice::layout::FormError;
use crate::selfservice::second_factor;
use crate::selfservice::token::view::TokenCard;

/// Returns true if the token has a clock or counter that can get out of sync.
pub(crate) const fn can_drift(token: &OwnToken) -> bool {
    matches!(token.token_type, TokenType::Hmac | TokenType::Totp)
}

impl PortalContext {
    pub(crate) fn may_resync(&self) -> bool {
        self.account.is_permitted(&RESYNC)
            && self.account.tokens.iter().any(|token| token.is_finished() && can_drift(token))
    }

    /// Returns the authenticator app tokens that the user can replace when switching to a new phone.
    pub(crate) fn replaceable_app_tokens(&self, call: &Call) -> Vec<TokenCard> {
        let mut methods = self.token_cards(call, &|token| {
            self.account.may_replace(token) && (can_drift(token) || responds_out_of_band(token.token_type))
        });
        methods.retain(|method| method.kind().icon == Icon::Phone);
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

/// `GET /selfservice/moved`: the help page for users who have a new phone.
pub(crate) async fn new_phone(call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    let phones = portal.replaceable_app_tokens(&call);
    require_allowed(!phones.is_empty())?;
    Ok(portal.page(&call, &view::new_phone_page(portal.viewer(), &phones)))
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
