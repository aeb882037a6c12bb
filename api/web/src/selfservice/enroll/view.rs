//! Renders the pages for choosing and setting up a sign-in method.

use maud::{Html, html};
use tessera_core::decide::selfservice::pin_rule::PinRule;
use tessera_texts::msg;

use crate::components::{Icon, field};
use crate::selfservice::form_error::{FormError, error_note};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};
use crate::selfservice::pin;

/// The enrollable token types, in display order. `stock` means claiming an existing token.
pub(crate) const ENROLLABLE_TYPES: [&str; 12] =
    ["totp", "fido2", "push", "tan", "stock", "sms", "email", "qr", "yubico", "hmac", "motp", "pw"];

pub(crate) fn needs_no_input(code: &str) -> bool {
    matches!(code, "totp" | "hmac" | "fido2" | "push" | "qr")
}

fn type_label(viewer: Viewer<'_>, code: &str) -> (Icon, (&'static str, &'static str)) {
    let (icon, name, hint) = match code {
        "totp" => (Icon::Phone, msg::common_authenticator_app, msg::portal_phone_shows_code),
        "fido2" => (Icon::Fingerprint, msg::common_passkey, msg::portal_fingerprint_face_or_security),
        "push" => (Icon::Phone, msg::common_push_notification, msg::portal_approve_sign_ins_with),
        "tan" => (Icon::Lines, msg::common_recovery_codes, msg::portal_ten_single_use_codes),
        "stock" => (Icon::Token, msg::common_hardware_token, msg::portal_device_issued),
        "sms" => (Icon::Message, msg::common_sms, msg::portal_we_send_code_phone),
        "email" => (Icon::Envelope, msg::common_email, msg::portal_we_send_code_inbox),
        "qr" => (Icon::Phone, msg::common_qr_code_login, msg::portal_works_when_phone_offline),
        "yubico" => (Icon::Key, msg::common_yubikey, msg::portal_types_code_for),
        "hmac" => (Icon::Phone, msg::common_counter_based_app_hotp, msg::portal_tap_get_new_code),
        "motp" => (Icon::Phone, msg::common_motp_app, msg::portal_app_with_own_pin),
        _ => (Icon::Lock, msg::portal_second_password, msg::portal_static_password),
    };
    (icon, (viewer.say(name), viewer.say(hint)))
}

pub(crate) fn type_list(viewer: Viewer<'_>, codes: &[&str]) -> Html {
    html! {
        @if !codes.is_empty() {
            ul.offers.block {
                @for code in codes {
                    @let (icon, label) = type_label(viewer, code);
                    (viewer.menu_item(&viewer.flow.url(&format!("new/{code}")), needs_no_input(code).then_some("begin"), icon, label))
                }
            }
        }
    }
}

pub(crate) fn type_picker(viewer: Viewer<'_>, codes: &[&str]) -> PortalPage {
    let lead = match codes {
        [] => viewer.say(msg::portal_cannot_add_sign_in),
        _ => viewer.say(msg::portal_choose_how_want_verify),
    };
    PortalPage::new(Layout::Task, viewer.say(msg::portal_add_sign_in_method), lead, type_list(viewer, codes))
}

#[derive(Clone, Debug)]
pub(crate) struct EnrollForm<'a> {
    /// One of [`ENROLLABLE_TYPES`].
    pub(crate) code: &'a str,
    /// The prefilled phone number, email address or serial.
    pub(crate) value: &'a str,
    pub(crate) is_read_only: bool,
    /// Whether a code is accepted instead of a serial.
    pub(crate) accepts_code: bool,
    pub(crate) pin: Option<PinRule>,
    pub(crate) error: Option<FormError>,
}

impl EnrollForm<'_> {
    pub(crate) fn render(&self, viewer: Viewer<'_>) -> PortalPage {
        let line = |name: &str, kind: &str, label: &str| {
            let value = (kind != "password").then_some(self.value);
            field(
                name,
                label,
                "",
                None,
                &html! { input.input id=(name) name=(name) type=(kind) value=[value] readonly[self.is_read_only] autocomplete="off" required; },
            )
        };
        let content = html! {
            (error_note(viewer, self.error.as_ref()))
            @match self.code {
                "sms" => (line("typed", "tel", viewer.say(msg::portal_phone_number))),
                "email" => (line("typed", "email", viewer.say(msg::common_email_address))),
                "yubico" => (line("typed", "password", viewer.say(msg::portal_touch_yubikey))),
                "pw" => (line("otpkey", "password", viewer.say(msg::portal_second_password))),
                "motp" => {
                    (line("otpkey", "password", viewer.say(msg::portal_secret_shown_in_app)))
                    (line("otppin", "password", viewer.say(msg::common_app_pin)))
                }
                "stock" => {
                    (line("typed", "text", match self.accepts_code {
                        true => viewer.say(msg::portal_serial_number_on_back),
                        false => viewer.say(msg::portal_serial_number_on_back_label),
                    }))
                    @if let Some(rule) = &self.pin { (pin::pin_input_field(rule, viewer, viewer.say(msg::portal_choose_pin), false)) }
                }
                "tan" => p { (viewer.say(msg::portal_each_code_signs_in)) },
                _ => {}
            }
            button.button.main.wide { (if self.code == "tan" { viewer.say(msg::portal_show_my_codes) } else { viewer.say(msg::portal_set_up) }) }
        };
        let (_, (name, hint)) = type_label(viewer, self.code);
        PortalPage::narrow(
            name,
            &format!("{hint}."),
            viewer.form(&viewer.flow.url(&format!("new/{}", self.code)), "begin", "card form-card", &content),
        )
    }
}
