//! `/selfservice/tokens/{serial}`: a sign-in method as its owner sees it, and its actions.

use tessera_core::decide::selfservice::account::{ADDRESS_KEYS, OwnToken, mask_address};
use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decide::tokens::state::TokenState as State;
use tessera_core::decide::usage::limits::UnusableReason;
use tessera_core::policy::catalogue::selfservice::{
    DELETE, DISABLE, ENABLE, RESET, SET_DESCRIPTION, SET_MOTP_PIN, UNASSIGN, VERIFY,
};
use tessera_core::record::token_info;
use tessera_core::token::device::is_app;

use super::context::{PortalContext, form_action, form_error, redirect_home};
use super::form_error::{FormError, error_note};
use super::layout::{Layout, PortalPage, Viewer};
use super::second_factor::FactorForm;
use crate::components::Timestamp;
use crate::components::timestamp::format_timestamp;
use crate::components::token::{TokenTypeLabel, state_badge};
use crate::flow::Flow;
use crate::prelude::*;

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
            last_used: token.row.last_success_at.map(|at| format_timestamp(call, at)),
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
    let description = call.params.text("description").map(|text| text.trim().to_owned());
    let pin = call.params.take_secret("pin").filter(|pin| !pin.expose().is_empty());
    let change = match action.as_str() {
        "rename" => Some(("setdescription", Change::Description(description))),
        "pin" => Some(("setmpin", Change::DevicePin(pin))),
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
    let method = portal.token_card(&call, token);
    let is_last = token.is_usable() && account.tokens.iter().filter(|other| other.is_usable()).count() == 1;
    let content = match call.params.text("ask").filter(|action_name| actions.contains(action_name)) {
        Some(action_name @ ("delete" | "unassign" | "disable")) => {
            portal.require_recent_mfa()?;
            confirmation_page(&portal, &method, action_name, is_last)
        }
        _ => render(&portal, &method, &actions, is_last, problem.as_ref()),
    };
    Ok(portal.page(&call, &content))
}

/// A token as its owner sees it.
#[derive(Clone, Debug)]
pub(crate) struct TokenCard {
    pub(crate) serial: String,
    pub(crate) description: String,
    /// The API name of the token type that handles authentication.
    pub(crate) token_type: &'static str,
    pub(crate) is_app: bool,
    /// The masked phone number or email address that receives codes.
    pub(crate) target: String,
    pub(crate) state: State,
    pub(crate) last_used: Option<Timestamp>,
    pub(crate) codes_left: Option<usize>,
    /// Whether the token can be tested or its setup completed.
    pub(crate) may_verify: bool,
}

impl TokenCard {
    pub(crate) fn kind(&self) -> TokenTypeLabel {
        TokenTypeLabel::new(self.token_type, self.is_app)
    }

    pub(crate) fn name(&self, language: Language) -> &str {
        if self.description.trim().is_empty() { self.kind().name(language) } else { &self.description }
    }

    pub(crate) fn url(&self) -> String {
        format!("/selfservice/tokens/{}", url_encode(&self.serial))
    }

    pub(crate) fn verify_url(&self, flow: &Flow) -> String {
        flow.url(&format!("try/{}", url_encode(&self.serial)))
    }

    pub(crate) fn button_label(&self, viewer: Viewer<'_>) -> String {
        let (language, name, target) = (viewer.language, self.name(viewer.language), &self.target);
        let label = match self.token_type {
            "sms" | "email" if !target.is_empty() => {
                return say!(language, portal_send_code_target, target);
            }
            "voice" if !target.is_empty() => return say!(language, portal_call_target, target),
            "tan" => return viewer.say(msg::portal_use_recovery_code).to_owned(),
            "fido2" => return viewer.say(msg::common_use_my_passkey).to_owned(),
            "push" | "qr" => viewer.say(msg::portal_confirm_on_my_phone),
            _ => return say!(language, portal_use_name, name),
        };
        if self.description.is_empty() { label.to_owned() } else { format!("{label} ({name})") }
    }

    pub(crate) fn list_item(&self, viewer: Viewer<'_>, buttons: &Html) -> Html {
        let language = viewer.language;
        html! {
            li.way {
                (self.kind().icon)
                div {
                    b { (self.name(language)) }
                    p.soft {
                        @if !self.description.is_empty() { span { (self.kind().name(language)) } " " }
                        @if let Some(left) = self.codes_left { span { (say!(language, portal_left_left, left)) } " " }
                        @else if !self.target.is_empty() { span { (self.target) } " " }
                        @else if self.description.is_empty() { span { (self.serial) } " " }
                        @if let Some(used) = &self.last_used { span { (viewer.say(msg::common_last_used)) (used.render_inline(language)) } }
                    }
                    @if self.state != State::Ready { p { (state_badge(language, self.state)) } }
                }
                div.buttons { (buttons) }
            }
        }
    }

    /// Renders the page that tests the token or completes its setup, without showing the seed again.
    pub(crate) fn verify_page(&self, viewer: Viewer<'_>, prompt: &FactorForm, may_renew: bool) -> PortalPage {
        let body = html! {
            div.card.form-card data-address=(prompt.address) { (prompt.render(viewer, "main")) }
            @if may_renew {
                div.else { (viewer.form(&prompt.address, "renew", "", &html! { button.plain.link { (viewer.say(msg::portal_start_over)) } })) }
            }
            (viewer.other_method_link())
        };
        let title = if prompt.completes_enrollment {
            viewer.say(msg::common_finish_setting_up)
        } else {
            viewer.say(msg::portal_test_sign_in_method)
        };
        PortalPage::narrow(title, format!("{} {}", self.name(viewer.language), self.target).trim(), body)
    }
}

/// `is_last` tells whether this is the user's only usable token.
fn render(
    portal: &PortalContext,
    method: &TokenCard,
    actions: &[&str],
    is_last: bool,
    error: Option<&FormError>,
) -> PortalPage {
    let (viewer, address) = (portal.viewer(), method.url());
    let is_allowed = |label: &str| actions.contains(&label);
    let ask = |label: &str, class: &str, text: &str| html! { @if is_allowed(label) { a.button.(class) href={ (address) "?ask=" (label) } { (text) "…" } } };
    let body = html! {
        div.block.question {
            (error_note(viewer, error))
            p { (state_badge(viewer.language, method.state)) }
            @if is_allowed("rename") {
                (viewer.form(&address, "rename", "card form-card", &html! {
                    (field("description", viewer.say(msg::common_name), viewer.say(msg::portal_for_example_work_phone), None,
                        &html! { input.input #description name="description" value=(method.description) maxlength="80" aria-describedby="description-help"; }))
                    div.buttons { button.button.main { (viewer.say(msg::common_save)) } }
                }))
            }
            @if is_allowed("pin") {
                (viewer.form(&address, "pin", "card form-card", &html! {
                    (field("pin", viewer.say(msg::common_app_pin), "", None, &html! { input.input #pin type="password" name="pin" autocomplete="off" required; }))
                    div.buttons { button.button { (viewer.say(msg::portal_set_pin)) } }
                }))
            }
            div.buttons {
                @if is_allowed("reset") { (viewer.button(&address, "reset", "", viewer.say(msg::common_unlock))) }
                @if is_allowed("enable") { (viewer.button(&address, "enable", "", viewer.say(msg::common_enable))) }
                @if is_last || !portal.account.is_permitted(&ENABLE) { (ask("disable", "", viewer.say(msg::common_disable))) }
                @else if is_allowed("disable") { (viewer.button(&address, "disable", "", viewer.say(msg::common_disable))) }
                (ask("unassign", "", viewer.say(msg::common_unassign)))
                (ask("delete", "stop", viewer.say(msg::common_delete)))
            }
        }
    };
    let lead = format!("{} · {}", method.kind().name(viewer.language), method.serial);
    PortalPage::new(Layout::Task, method.name(viewer.language), &lead, body)
}

/// Renders the confirmation for `disable`, `unassign` or `delete`.
fn confirmation_page(
    portal: &PortalContext,
    method: &TokenCard,
    action_name: &str,
    is_last: bool,
) -> PortalPage {
    let (viewer, language, name) = (portal.viewer(), portal.language, method.name(portal.language));
    let (title, verb) = match action_name {
        "disable" => (say!(language, portal_disable_name, name), viewer.say(msg::common_disable)),
        "unassign" => (say!(language, portal_unassign_name, name), viewer.say(msg::common_unassign)),
        _ => (say!(language, portal_delete_name, name), viewer.say(msg::common_delete)),
    };
    let lead =
        viewer.say(if is_last { msg::portal_only_sign_in_method } else { msg::portal_cannot_undo_yourself });
    let body = html! {
        div.block.buttons {
            @if is_last && !portal.enrollable_types().is_empty() { a.button.main href="/selfservice/new" { (viewer.say(msg::portal_add_another_first)) } }
            a.button href=(method.url()) { (viewer.say(msg::common_cancel)) }
            (viewer.button(&method.url(), action_name, "stop", verb))
        }
    };
    PortalPage::new(Layout::Task, &title, lead, body)
}
