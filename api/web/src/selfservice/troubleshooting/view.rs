//! Renders the pages for a lost phone, a new phone and resync.

use maud::{Html, html};
use tessera_api_http::reply::svg_uri;
use tessera_core::decide::tokens::state::TokenState as State;
use tessera_core::record::TokenType;
use tessera_texts::msg;

use crate::components::{Icon, field, hidden_input, url_encode};
use crate::selfservice::form_error::{FormError, error_note};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};
use crate::selfservice::token::view::TokenCard;

pub(crate) fn replacement_url(method: &TokenCard) -> String {
    format!("/selfservice/new/{}?replaces={}", method.token_type, url_encode(&method.serial))
}

/// An app cannot always be told from a hardware token, and the worse mistake is to leave a lost phone working.
pub(super) fn may_be_on_phone(method: &TokenCard) -> bool {
    matches!(method.kind().icon, Icon::Phone | Icon::Message | Icon::Fingerprint)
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

pub(super) fn lost_phone_page(
    viewer: Viewer<'_>,
    methods: &[TokenCard],
    error: Option<&FormError>,
) -> PortalPage {
    let content = html! {
        (error_note(viewer, error))
        ul.card { @for method in methods { (method.list_item(viewer, &checkbox(viewer, method, error.is_none() && may_be_on_phone(method)))) } }
        div.buttons { button.button.main { (viewer.say(msg::portal_disable_selected_methods)) } }
    };
    let lead = viewer.say(msg::portal_clear_any_method_on);
    PortalPage::new(
        Layout::Task,
        viewer.say(msg::portal_what_on_lost_phone),
        lead,
        viewer.form("/selfservice/lost", "block", "block question", &content),
    )
}

/// The page that follows the report of a lost phone.
pub(super) struct Blocked<'a> {
    pub(super) lost: &'a [TokenCard],
    /// The methods that are still enabled.
    pub(super) remaining: &'a [TokenCard],
    /// The lost methods that the user can replace.
    pub(super) replaceable: &'a [TokenCard],
    pub(super) may_add: bool,
}

impl Blocked<'_> {
    pub(super) fn render(&self, viewer: Viewer<'_>) -> PortalPage {
        let label = viewer.say(msg::portal_set_up_replacement);
        let body = html! {
            div.block { (method_list(viewer, self.lost)) }
            @if !self.replaceable.is_empty() {
                (replace_button(viewer, self.replaceable, "begin", &html! { button.button.main { (label) } }))
                p.soft.small.hint {
                    (viewer.say(msg::portal_deleted_once_replacement_works))
                    (self.replaceable.iter().map(|method| method.name(viewer.language)).collect::<Vec<_>>().join(", "))
                }
            } @else if self.may_add {
                p.after { a.button.main href="/selfservice/new" { (label) } }
            } @else {
                p.after { a.button.main.wide href="/selfservice/help" { (viewer.say(msg::portal_ask_help_desk_for)) } }
            }
            @if !self.remaining.is_empty() {
                section.block {
                    h2 { (viewer.say(msg::portal_still_enabled)) }
                    (method_list(viewer, self.remaining))
                    p.after { a href="/selfservice/lost" { (viewer.say(msg::portal_one_these_on_phone)) } }
                }
            }
        };
        let lead = viewer.say(msg::portal_no_one_can_sign);
        PortalPage::new(Layout::Task, viewer.say(msg::portal_disabled_as_lost), lead, body)
    }
}

/// Asks for a passkey to be made on the new phone. `hand_over` leads there, and is `None` once it has been followed.
pub(super) fn passkey_page(viewer: Viewer<'_>, old: &[&TokenCard], hand_over: Option<&str>) -> PortalPage {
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

pub(super) fn checkbox_name(method: &TokenCard) -> String {
    format!("old-{}", method.serial)
}

pub(super) fn new_phone_page(
    viewer: Viewer<'_>,
    methods: &[TokenCard],
    error: Option<&FormError>,
) -> PortalPage {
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
    PortalPage::new(
        Layout::Task,
        viewer.say(msg::portal_what_on_old_phone),
        lead,
        viewer.form("/selfservice/moved", "begin", "block question", &content),
    )
}

/// Renders the resync form, and lists the unusable tokens that a resync would not fix.
pub(crate) fn resync(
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
