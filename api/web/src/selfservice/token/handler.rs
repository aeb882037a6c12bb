//! `/selfservice/tokens/{serial}`: manages one sign-in method.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::selfservice::account::{ADDRESS_KEYS, OwnToken, mask_address};
use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decide::tokens::state::TokenState as State;
use tessera_core::decide::usage::limits::UnusableReason;
use tessera_core::policy::catalogue::selfservice::{
    DELETE, DISABLE, ENABLE, RESET, SET_DESCRIPTION, SET_MOTP_PIN, UNASSIGN, VERIFY,
};
use tessera_core::record::{TokenType, token_info};
use tessera_core::token::device::is_app;

use super::view::{TokenCard, TokenPage};
use crate::local_time;
use crate::selfservice::context::{PortalContext, form_action, form_error, redirect_home};

impl PortalContext {
    pub(crate) fn token_card(&self, call: &Call, token: &OwnToken) -> TokenCard {
        let state = match token.unusable_reason {
            _ if !token.is_finished() => State::Pending,
            None if token.codes_left == Some(0) => State::UsedUp,
            None | Some(UnusableReason::OutOfScope) => State::Ready,
            Some(UnusableReason::Inactive) if token.row.is_lost() => State::Lost,
            Some(UnusableReason::Inactive) => State::Disabled,
            Some(UnusableReason::Locked) => State::Locked,
            Some(UnusableReason::NotYetValid) => State::NotYetValid,
            Some(UnusableReason::RealmMismatch) => State::Forbidden,
            Some(UnusableReason::CountExceeded | UnusableReason::SuccessCountExceeded) => State::UsedUp,
            Some(UnusableReason::Expired) => State::Expired,
        };
        let target = ADDRESS_KEYS.into_iter().find_map(|key| token_info::text(&token.row.info.0, key));
        // Recovery codes cannot be tested, because the test would consume one.
        let can_test = token.is_usable() && token.codes_left.is_none() && self.account.is_permitted(&VERIFY);
        let can_finish =
            token.is_unconfirmed || (!token.is_finished() && self.account.types.contains(&token.token_type));
        TokenCard {
            serial: token.row.serial.to_string(),
            description: token.row.description.clone(),
            token_type: token.effective_type.name(),
            is_app: is_app(token.row.serial.as_str(), &token.row.info.0),
            target: target.map(mask_address).unwrap_or_default(),
            state,
            last_used: token.row.last_success_at.map(|at| local_time::format_timestamp(call, at)),
            codes_left: token.codes_left,
            may_verify: (can_test || can_finish) && token.effective_type != TokenType::U2f,
        }
    }

    /// Returns the user's matching tokens, excluding pending enrollments.
    pub(crate) fn token_cards(&self, call: &Call, is_selected: &dyn Fn(&OwnToken) -> bool) -> Vec<TokenCard> {
        let tokens = self.account.tokens.iter().filter(|token| !token.is_pending && is_selected(token));
        tokens.map(|token| self.token_card(call, token)).collect()
    }
}

/// `ANY /selfservice/tokens/{serial}`.
pub(crate) async fn detail_page(mut call: Call) -> Result<Reply, Failure> {
    let (serial, action) = (call.path_param("serial").to_owned(), form_action(&call));
    let change = match action.as_str() {
        "rename" => Some((
            "setdescription",
            Change::Description(call.params.text("description").map(|text| text.trim().to_owned())),
        )),
        "pin" => Some((
            "setmpin",
            Change::DevicePin(call.params.take_secret("pin").filter(|pin| !pin.expose().is_empty())),
        )),
        "reset" => Some(("reset", Change::Reset)),
        "enable" => Some(("enable", Change::Enable)),
        "disable" => Some(("disable", Change::Disable)),
        "unassign" => Some(("unassign", Change::Unassign(None))),
        "delete" => Some(("delete", Change::Delete)),
        _ => None,
    };
    let mut problem = None;
    if let Some((name, change)) = change {
        match call.run_in_session(name, ChangeToken { serial: Some(serial.clone()), change }).await {
            Ok(_) => return Ok(redirect_home(&action)),
            Err(failure) => problem = Some(form_error(failure)?),
        }
    }
    let portal = PortalContext::open(&call).await?;
    let (account, token) = (&portal.account, portal.token(&serial)?);
    let candidates = [
        ("rename", &SET_DESCRIPTION, true),
        ("pin", &SET_MOTP_PIN, token.token_type == TokenType::Motp),
        ("reset", &RESET, token.unusable_reason == Some(UnusableReason::Locked)),
        ("enable", &ENABLE, !token.row.active && token.is_finished()),
        ("disable", &DISABLE, token.row.active),
        ("unassign", &UNASSIGN, true),
        ("delete", &DELETE, true),
    ];
    let actions: Vec<&str> = candidates
        .into_iter()
        .filter(|(_, right, applies)| *applies && account.is_permitted(right))
        .map(|(action_name, ..)| action_name)
        .collect();
    let page = TokenPage {
        card: &portal.token_card(&call, token),
        allowed_actions: &actions,
        may_enable: account.is_permitted(&ENABLE),
        is_last: token.is_usable() && account.tokens.iter().filter(|other| other.is_usable()).count() == 1,
        may_add_token: !portal.enrollable_types().is_empty(),
        error: problem.as_ref(),
    };
    let content = match call.params.text("ask").filter(|action_name| actions.contains(action_name)) {
        Some(action_name @ ("delete" | "unassign" | "disable")) => {
            portal.require_recent_mfa()?;
            page.confirmation_page(portal.viewer(), action_name)
        }
        _ => page.render(portal.viewer()),
    };
    Ok(portal.page(&call, &content))
}
