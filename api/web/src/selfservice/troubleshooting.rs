//! Troubleshooting pages of the portal: disable a lost phone, move to a new phone and resync a token.

use http::header::ORIGIN;
use tessera_api_http::reply::{ReplyOutcome, svg_uri};
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::change_token::{BlockTokens, Change, ChangeToken};
use tessera_core::decide::selfservice::verify_factor::responds_out_of_band;
use tessera_core::decide::tokens::state::TokenState as State;
use tessera_core::policy::catalogue::selfservice::{DISABLE, RESYNC};
use tessera_core::record::SessionStage;

use super::context::{PortalContext, form_action, redirect_home, require_allowed};
use super::enroll;
use super::form_error::{FormError, error_note};
use super::layout::{Layout, PortalPage, Viewer};
use super::second_factor::{self, can_drift};
use super::token::TokenCard;
use crate::prelude::*;

impl PortalContext {
    pub(crate) fn may_resync(&self) -> bool {
        self.account.is_permitted(&RESYNC)
            && self.account.tokens.iter().any(|token| token.is_finished() && can_drift(token))
    }

    /// Returns the methods that may be on the user's old phone and that they can replace: apps, then passkeys.
    pub(crate) fn phone_methods(&self, call: &Call) -> Vec<TokenCard> {
        let is_app = |token: &OwnToken| can_drift(token) || responds_out_of_band(token.token_type);
        let mut methods = self.token_cards(call, &|token| self.account.may_replace(token) && is_app(token));
        methods.retain(|method| method.kind().icon == Icon::PHONE);
        let is_passkey =
            |token: &OwnToken| self.account.may_replace(token) && token.token_type == TokenType::Fido2;
        methods.extend(self.token_cards(call, &is_passkey));
        methods
    }
}

/// Returns the methods whose checkboxes the request has set.
fn selected<'m>(call: &Call, methods: &'m [TokenCard]) -> Vec<&'m TokenCard> {
    methods.iter().filter(|method| call.params.has(&checkbox_name(method))).collect()
}

fn serials(methods: &[&TokenCard]) -> Vec<String> {
    methods.iter().map(|method| method.serial.clone()).collect()
}

/// `ANY /selfservice/lost`: asks what was on the phone, blocks it, and offers the replacement.
pub(crate) async fn lost_phone(call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    require_allowed(portal.account.is_permitted(&DISABLE))?;
    let mut methods = portal.token_cards(&call, &|token| token.row.active);
    methods.sort_by_key(|method| !may_be_on_phone(method));
    let (is_submitted, chosen) = (form_action(&call) == "block", selected(&call, &methods));
    if is_submitted && !chosen.is_empty() {
        call.run_in_session("disable", BlockTokens(serials(&chosen))).await?;
        return Ok(see_other("/selfservice/lost?done=true"));
    }
    let lost = portal.token_cards(&call, &|token| token.row.is_lost());
    // A form that is sent twice finds its methods blocked.
    let is_done = call.params.is_set("done") || !selected(&call, &lost).is_empty();
    if lost.is_empty() || !(is_done || methods.is_empty()) {
        let error = is_submitted.then_some(&FormError::Message(msg::portal_select_at_least_one));
        return Ok(portal.page(&call, &lost_phone_page(portal.viewer(), &methods, error)));
    }
    let account = &portal.account;
    let may_change = !account.needs_step_up || account.second_factors.iter().any(OwnToken::is_usable);
    let mut replaceable = portal.phone_methods(&call);
    replaceable.retain(|method| may_change && method.state == State::Lost);
    let may_add = may_change && !portal.enrollable_types().is_empty();
    Ok(portal.page(&call, &blocked_page(portal.viewer(), &lost, &methods, &replaceable, may_add)))
}

/// `ANY /selfservice/moved`: asks what was on the old phone, and replaces it.
pub(crate) async fn new_phone(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    let methods = portal.phone_methods(&call);
    require_allowed(!methods.is_empty())?;
    portal.require_recent_mfa()?;
    let (action, chosen) = (form_action(&call), selected(&call, &methods));
    let error = (!action.is_empty()).then_some(&FormError::Message(msg::portal_select_at_least_one));
    let content = match (chosen.first(), action.as_str()) {
        // An app reaches the new phone through its QR code, but a passkey stays on the device that shows this page.
        (Some(first), "begin" | "") if first.token_type == TokenType::Fido2.name() => {
            let address = (action == "begin").then(|| hand_over_url(&call, &chosen));
            passkey_page(portal.viewer(), &chosen, address.as_deref())
        }
        (Some(first), "begin" | "here") => {
            return enroll::begin(&mut call, first.token_type, serials(&chosen)).await;
        }
        _ => new_phone_page(portal.viewer(), &methods, error),
    };
    Ok(portal.page(&call, &content))
}

/// Returns the address at which the new phone continues. It holds no secret, so that phone has to sign in itself.
fn hand_over_url(call: &Call, chosen: &[&TokenCard]) -> String {
    let configuration = call.shared.node.configuration();
    let origin = call.headers.get(ORIGIN).and_then(|origin| origin.to_str().ok());
    let base = configuration.settings.selfservice_base_url().or(origin).unwrap_or_default();
    let fields = chosen.iter().map(|method| format!("{}=true", url_encode(&checkbox_name(method))));
    format!("{base}/selfservice/moved?{}", fields.collect::<Vec<_>>().join("&"))
}

/// `ANY /selfservice/refused`.
pub(crate) async fn resync(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open_at_stage(&call, SessionStage::Password).await?;
    require_allowed(portal.may_resync())?;
    let is_submitted = form_action(&call) == "resync";
    if is_submitted {
        let [first, second] = ["otp", "second"].map(|name| call.params.take_secret(name).unwrap_or_default());
        let request = ChangeToken { serial: None, change: Change::ResyncAnyToken(first, second) };
        if call.run_in_session("resync", request).await? {
            return Ok(if portal.account.stage == SessionStage::Complete {
                redirect_home("resync")
            } else {
                see_other("/selfservice/confirm?did=resync")
            });
        }
    }
    let tokens: Vec<&OwnToken> = portal.account.tokens.iter().filter(|token| can_drift(token)).collect();
    let content = resync_page(
        portal.viewer(),
        &portal.token_cards(&call, &can_drift),
        second_factor::common_otp_length(&tokens),
        is_submitted.then_some(&FormError::Message(msg::portal_these_codes_do_not)),
    );
    let outcome = if call.page_request.is_post { ReplyOutcome::Rejected } else { ReplyOutcome::Ok };
    Ok(portal.page(&call, &content).outcome(outcome))
}

/// An app cannot always be told from a hardware token, and the worse mistake is to leave a lost phone working.
fn may_be_on_phone(method: &TokenCard) -> bool {
    matches!(method.kind().icon, Icon::PHONE | Icon::MESSAGE | Icon::FINGERPRINT)
        || [TokenType::Totp, TokenType::Hmac].iter().any(|known| known.name() == method.token_type)
}

fn checkbox(viewer: Viewer<'_>, method: &TokenCard, is_checked: bool) -> Html {
    html! { label.tick { input.toggle type="checkbox" name=(checkbox_name(method)) value="true" checked[is_checked] aria-label=(method.name(viewer.language)); } }
}

fn method_list<'m>(viewer: Viewer<'_>, methods: impl IntoIterator<Item = &'m TokenCard>) -> Html {
    html! { ul.card { @for method in methods { (method.list_item(viewer, &html! {})) } } }
}

/// Renders a button that sends these methods to `/selfservice/moved`.
fn replace_button<'m>(
    viewer: Viewer<'_>,
    methods: impl IntoIterator<Item = &'m TokenCard>,
    action: &str,
    button: &Html,
) -> Html {
    let content =
        html! { @for method in methods { (hidden_input(&checkbox_name(method), "true")) } (button) };
    viewer.form("/selfservice/moved", action, "after", &content)
}

fn lost_phone_page(viewer: Viewer<'_>, methods: &[TokenCard], error: Option<&FormError>) -> PortalPage {
    let content = html! {
        (error_note(viewer, error))
        ul.card { @for method in methods { (method.list_item(viewer, &checkbox(viewer, method, error.is_none() && may_be_on_phone(method)))) } }
        div.buttons { button.button.main { (viewer.say(msg::portal_disable_selected_methods)) } }
    };
    let lead = viewer.say(msg::portal_clear_any_method_on);
    let form = viewer.form("/selfservice/lost", "block", "block question", &content);
    PortalPage::new(Layout::Task, viewer.say(msg::portal_what_on_lost_phone), lead, form)
}

/// Renders the page that follows the report of a lost phone. The `remaining` methods are still enabled.
fn blocked_page(
    viewer: Viewer<'_>,
    lost: &[TokenCard],
    remaining: &[TokenCard],
    replaceable: &[TokenCard],
    may_add: bool,
) -> PortalPage {
    let label = viewer.say(msg::portal_set_up_replacement);
    let body = html! {
        div.block { (method_list(viewer, lost)) }
        @if !replaceable.is_empty() {
            (replace_button(viewer, replaceable, "begin", &html! { button.button.main { (label) } }))
            p.soft.small.hint {
                (viewer.say(msg::portal_deleted_once_replacement_works))
                (replaceable.iter().map(|method| method.name(viewer.language)).collect::<Vec<_>>().join(", "))
            }
        } @else if may_add {
            p.after { a.button.main href="/selfservice/new" { (label) } }
        } @else {
            p.after { a.button.main.wide href="/selfservice/help" { (viewer.say(msg::portal_ask_help_desk_for)) } }
        }
        @if !remaining.is_empty() {
            section.block {
                h2 { (viewer.say(msg::portal_still_enabled)) }
                (method_list(viewer, remaining))
                p.after { a href="/selfservice/lost" { (viewer.say(msg::portal_one_these_on_phone)) } }
            }
        }
    };
    let lead = viewer.say(msg::portal_no_one_can_sign);
    PortalPage::new(Layout::Task, viewer.say(msg::portal_disabled_as_lost), lead, body)
}

/// Asks for a passkey to be made on the new phone. `hand_over` leads there, and is `None` once it has been followed.
fn passkey_page(viewer: Viewer<'_>, old: &[&TokenCard], hand_over: Option<&str>) -> PortalPage {
    let button = html! { button.button.wide.main[hand_over.is_none()] { (viewer.say(msg::portal_my_new_phone_create)) } };
    let body = html! {
        @if let Some(address) = hand_over {
            div.card.form-card {
                p { (viewer.say(msg::portal_scan_with_new_phones)) }
                img.qr src=(svg_uri(address)) alt=(viewer.say(msg::common_qr_code));
                p.code.small #hand-over { (address) }
            }
        }
        (replace_button(viewer, old.iter().copied(), "here", &button))
        section.block {
            h2 { (viewer.say(msg::portal_deleted_once_new_passkey)) }
            (method_list(viewer, old.iter().copied()))
        }
    };
    let lead = viewer.say(msg::portal_passkey_stays_on_device);
    PortalPage::new(Layout::Task, viewer.say(msg::portal_continue_on_new_phone), lead, body)
}

fn checkbox_name(method: &TokenCard) -> String {
    format!("old-{}", method.serial)
}

fn new_phone_page(viewer: Viewer<'_>, methods: &[TokenCard], error: Option<&FormError>) -> PortalPage {
    let is_passkey = |method: &&TokenCard| method.token_type == TokenType::Fido2.name();
    let apps = methods.iter().filter(|method| !is_passkey(method)).count();
    let has_lost = methods.iter().any(|method| method.state == State::Lost);
    let is_checked = |method: &TokenCard| match has_lost {
        true => method.state == State::Lost,
        false => methods.len() == 1 || (apps == 1 && !is_passkey(&method)),
    };
    let content = html! {
        (error_note(viewer, error))
        ul.card { @for method in methods { (method.list_item(viewer, &checkbox(viewer, method, error.is_none() && is_checked(method)))) } }
        @if apps < methods.len() {
            p.soft.small { (viewer.say(msg::portal_select_passkey_unless_on)) }
        }
        div.buttons { button.button.main { (viewer.say(msg::portal_set_up_new_phone_label)) } }
    };
    let lead = viewer.say(msg::portal_what_select_keeps_working);
    let form = viewer.form("/selfservice/moved", "begin", "block question", &content);
    PortalPage::new(Layout::Task, viewer.say(msg::portal_what_on_old_phone), lead, form)
}

/// Renders the resync form, and lists the unusable tokens that a resync would not fix.
fn resync_page(
    viewer: Viewer<'_>,
    methods: &[TokenCard],
    digits: u32,
    problem: Option<&FormError>,
) -> PortalPage {
    let content = html! {
        (error_note(viewer, problem))
        (field("otp", viewer.say(msg::portal_current_code), "", None,
            &html! { input.input.digits #otp name="otp" inputmode="numeric" autocomplete="off" required autofocus; }))
        (field("second", viewer.say(msg::common_next_code),
            viewer.say(msg::portal_wait_for_code_change), None,
            &html! { input.input.digits #second name="second" inputmode="numeric" autocomplete="one-time-code" data-digits=(digits) aria-describedby="second-help" required; }))
        button.button.main.wide { (viewer.say(msg::common_resync_label)) }
    };
    let unusable: Vec<&TokenCard> = methods.iter().filter(|method| method.state != State::Ready).collect();
    let body = html! {
        @if !unusable.is_empty() { ul.card.block { @for method in unusable { (method.list_item(viewer, &html! {})) } } }
        (viewer.form("/selfservice/refused", "resync", "card form-card", &content))
        p.else { a href="/selfservice/help" { (viewer.say(msg::portal_i_still_need_help)) } }
    };
    let lead = viewer.say(msg::portal_app_or_token_may);
    PortalPage::narrow(viewer.say(msg::portal_resync_codes), lead, body)
}
