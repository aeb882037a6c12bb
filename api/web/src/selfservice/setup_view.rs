//! Renders what a new token shows only once: its QR code or its recovery codes.

use tessera_api_http::reply::svg_uri;

use super::layout::{Layout, PortalPage, Viewer};
use super::second_factor::FactorForm;
use crate::components::{authenticator, token};
use crate::prelude::*;

/// Renders the enrollment QR code of `url`. This is the only time that the code is shown.
pub(crate) fn scan_page(
    viewer: Viewer<'_>,
    url: &str,
    is_replacement: bool,
    factor_form: &FactorForm,
) -> PortalPage {
    // Apps that use pairing have no key for manual entry.
    let key = token::format_secret(url);
    let app_hint = authenticator::suitable_apps(viewer.language, url);
    let image = html! { img.qr src=(svg_uri(url)) alt=(viewer.say(msg::common_qr_code)); };
    let renew = html! { button.plain.link { (viewer.say(msg::portal_code_expired_get_new)) } };
    let body = html! {
        ol.steps data-address=(factor_form.address) {
            li.card.step {
                div.text {
                    h2 { (viewer.say(msg::portal_add_account_authenticator_app)) }
                    p.soft { (app_hint) " " span.far { (viewer.say(msg::portal_tap_add_or_in)) } }
                    @if !key.is_empty() {
                        details data-secret {
                            summary { (viewer.say(msg::common_cant_scan_code)) }
                            p { (viewer.say(msg::portal_type_key_into_app)) span.code { (key) } }
                            (authenticator::manual_settings(viewer.language, url))
                        }
                    }
                }
                div.scan data-secret {
                    // This page is probably open on the old phone, whose app must not get the account.
                    @if is_replacement {
                        p.near { (viewer.say(msg::portal_scan_with_new_phone)) }
                        (image)
                        a.button.wide.near href=(url) { (viewer.say(msg::portal_my_new_phone_open)) }
                    } @else {
                        a.button.main.wide.near href=(url) { (viewer.say(msg::portal_open_app)) }
                        p.soft.small.near { (viewer.say(msg::portal_or_scan_with_another)) }
                        (image)
                    }
                }
            }
            li.card.step { div.text {
                h2 { (if key.is_empty() { viewer.say(msg::portal_approve_request_on_phone) }
                    else { viewer.say(msg::portal_enter_code_from_app) }) }
                @if authenticator::is_privacyidea_link(url) { p.soft { (authenticator::refresh_hint(viewer.language)) } }
                (factor_form.render(viewer, "main"))
            } }
        }
        p.soft.small.after {
            (viewer.say(msg::portal_phone_activated_once_complete))
            @if is_replacement { " " (viewer.say(msg::portal_old_phone_will_then)) }
        }
        // Unlike a key, a pairing code expires.
        @if key.is_empty() { div.else { (viewer.form(&factor_form.address, "renew", "", &renew)) } }
        (viewer.other_method_link())
    };
    let title =
        viewer.say(if is_replacement { msg::portal_set_up_new_phone } else { msg::portal_set_up_phone });
    PortalPage::new(Layout::Secret, title, viewer.say(msg::portal_two_steps_about_minute), body)
}

/// `next` is the page that follows.
pub(crate) fn recovery_codes(viewer: Viewer<'_>, codes: &[String], next: &str) -> PortalPage {
    let lead = viewer.say(msg::portal_print_these_codes_or);
    let body = html! {
        div.block data-address=(next) { (token::code_list(viewer.language, codes)) }
        p.after { a.button.main href=(next) { (Icon::CHECK) (viewer.say(msg::portal_i_saved_them)) } }
    };
    PortalPage::new(Layout::Secret, viewer.say(msg::portal_recovery_codes), lead, body)
}

/// Renders the last page of an enrollment within an application's sign-in. `offer` leads to recovery codes.
pub(crate) fn before_application(viewer: Viewer<'_>, address: &str, offer: &Html) -> PortalPage {
    let button =
        viewer.button(address, "continue", "main wide", viewer.say(msg::portal_continue_application));
    PortalPage::narrow(
        viewer.say(msg::portal_setup_complete),
        viewer.say(msg::portal_sign_in_method_ready),
        html! { (offer) div.block { (button) } },
    )
}
