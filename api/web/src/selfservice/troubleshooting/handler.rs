//! Handlers for the troubleshooting pages under `/selfservice`: `lost`, `moved`, `refused` and `pin`.

use http::header::ORIGIN;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, see_other};
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::change_token::{BlockTokens, Change, ChangeToken};
use tessera_core::decide::selfservice::verify_factor::responds_out_of_band;
use tessera_core::decide::tokens::state::TokenState as State;
use tessera_core::policy::catalogue::selfservice::{DISABLE, RESYNC};
use tessera_core::record::{SessionStage, TokenType};

use super::view;
use crate::components::{Icon, url_encode};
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

/// Returns the methods whose checkboxes the request has set.
fn selected<'m>(call: &Call, methods: &'m [TokenCard]) -> Vec<&'m TokenCard> {
    methods.iter().filter(|method| call.params.has(&view::checkbox_name(method))).collect()
}

fn serials(methods: &[&TokenCard]) -> Vec<String> {
    methods.iter().map(|method| method.serial.clone()).collect()
}

/// `ANY /selfservice/lost`: asks what was on the phone, blocks it, and offers the replacement.
pub(crate) async fn lost_phone(call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    require_allowed(portal.account.is_permitted(&DISABLE))?;
    let mut methods = portal.token_cards(&call, &|token| token.row.active);
    methods.sort_by_key(|method| !view::may_be_on_phone(method));
    let (is_submitted, chosen) = (form_action(&call) == "block", selected(&call, &methods));
    if is_submitted && !chosen.is_empty() {
        call.run_in_session("disable", BlockTokens(serials(&chosen))).await?;
        return Ok(see_other("/selfservice/lost?done=true"));
    }
    let lost = portal.token_cards(&call, &|token| token.row.is_lost());
    // A form that is sent twice finds its methods blocked.
    let is_done = call.params.is_set("done") || !selected(&call, &lost).is_empty();
    if lost.is_empty() || !(is_done || methods.is_empty()) {
        let error = is_submitted.then_some(&FormError::NothingSelected);
        return Ok(portal.page(&call, &view::lost_phone_page(portal.viewer(), &methods, error)));
    }
    let account = &portal.account;
    let may_change = !account.needs_step_up || account.second_factors.iter().any(OwnToken::is_usable);
    let mut replaceable = portal.phone_methods(&call);
    replaceable.retain(|method| may_change && method.state == State::Lost);
    let page = view::Blocked {
        lost: &lost,
        remaining: &methods,
        replaceable: &replaceable,
        may_add: may_change && !portal.enrollable_types().is_empty(),
    };
    Ok(portal.page(&call, &page.render(portal.viewer())))
}

/// `ANY /selfservice/moved`: asks what was on the old phone, and replaces it.
pub(crate) async fn new_phone(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    let methods = portal.phone_methods(&call);
    require_allowed(!methods.is_empty())?;
    portal.require_recent_mfa()?;
    let (action, chosen) = (form_action(&call), selected(&call, &methods));
    let content = match (chosen.first(), action.as_str()) {
        // An app reaches the new phone through its QR code, but a passkey stays on the device that shows this page.
        (Some(first), "begin" | "") if first.token_type == TokenType::Fido2.name() => {
            let address = (action == "begin").then(|| hand_over_url(&call, &chosen));
            view::passkey_page(portal.viewer(), &chosen, address.as_deref())
        }
        (Some(first), "begin" | "here") => {
            return enroll::handler::begin(&mut call, first.token_type, serials(&chosen)).await;
        }
        _ => view::new_phone_page(
            portal.viewer(),
            &methods,
            (!action.is_empty()).then_some(&FormError::NothingSelected),
        ),
    };
    Ok(portal.page(&call, &content))
}

/// Returns the address at which the new phone continues. It holds no secret, so that phone has to sign in itself.
fn hand_over_url(call: &Call, chosen: &[&TokenCard]) -> String {
    let configuration = call.shared.node.configuration();
    let origin = call.headers.get(ORIGIN).and_then(|origin| origin.to_str().ok());
    let base = configuration.settings.selfservice_base_url().or(origin).unwrap_or_default();
    let fields = chosen.iter().map(|method| format!("{}=true", url_encode(&view::checkbox_name(method))));
    format!("{base}/selfservice/moved?{}", fields.collect::<Vec<_>>().join("&"))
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
