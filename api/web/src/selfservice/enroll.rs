//! `/selfservice/new`: chooses and adds a sign-in method.

use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::claim_token::{ClaimToken, FindUnassignedToken};
use tessera_core::decide::selfservice::enroll::EnrollmentStep;
use tessera_core::policy::catalogue::selfservice::{ASSIGN, GET_SERIAL};
use tessera_core::token::init::{Init, SeedSource};

use super::context::{PortalContext, form_action, form_error, redirect_home, require_allowed};
use super::form_error::{FormError, error_note};
use super::layout::{Layout, PortalPage, Viewer};
use super::pin;
use super::verify_token::setup_page;
use crate::components::more;
use crate::flow::{Flow, oidc_url, with_query};
use crate::prelude::*;

/// Length of the public ID at the start of a YubiKey OTP.
const YUBICO_ID_LEN: usize = 12;
/// The enrollable token types, in display order. `stock` means claiming an existing token.
pub(crate) const ENROLLABLE_TYPES: [&str; 12] =
    ["totp", "fido2", "push", "tan", "stock", "sms", "email", "qr", "yubico", "hmac", "motp", "pw"];

impl PortalContext {
    pub(crate) fn enrollable_types(&self) -> Vec<&'static str> {
        let account = &self.account;
        let is_offered = |code: &&str| match TokenType::find(code) {
            None => account.is_permitted(&ASSIGN),
            // Offer recovery codes only if the user has another method, because they are just a fallback.
            Some(TokenType::Tan) if !account.tokens.iter().any(OwnToken::is_finished) => false,
            Some(token_type) => {
                account.may_add(token_type) && account.address(token_type) != Some(("", false))
            }
        };
        ENROLLABLE_TYPES.into_iter().filter(is_offered).collect()
    }

    /// Renders the methods that the user can add, with those that their applications accept first.
    pub(crate) fn method_menu(&self) -> Html {
        let is_main = |code: &&str| {
            let known = self.account.main_types.as_ref().zip(TokenType::find(code));
            known.is_none_or(|(main, token_type)| main.contains(&token_type))
        };
        let (main, others): (Vec<_>, Vec<_>) = self.enrollable_types().into_iter().partition(is_main);
        html! {
            (type_list(self.viewer(), &main))
            @if !others.is_empty() { div.block { (more(self.language, main.is_empty(), &type_list(self.viewer(), &others))) } }
        }
    }
}

/// `GET /selfservice/new`.
pub(crate) async fn type_picker(call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    let (viewer, codes) = (portal.viewer(), portal.enrollable_types());
    let lead = viewer.say(if codes.is_empty() {
        msg::portal_cannot_add_sign_in
    } else {
        msg::portal_choose_how_want_verify
    });
    let title = viewer.say(msg::portal_add_sign_in_method);
    Ok(portal.page(&call, &PortalPage::new(Layout::Task, title, lead, portal.method_menu())))
}

/// `ANY /selfservice/new/{type}`.
pub(crate) async fn enroll_type(mut call: Call) -> Result<Reply, Failure> {
    let code = call.path_param("type").to_owned();
    require_allowed(ENROLLABLE_TYPES.contains(&code.as_str()))?;
    match (form_action(&call).as_str(), code.as_str()) {
        ("begin", "stock") => claim_token(call).await,
        ("begin", _) => {
            let replaces = Vec::from_iter(call.params.get_owned("replaces"));
            begin(&mut call, &code, replaces).await
        }
        _ => form(&call, &code, None).await,
    }
}

async fn form(call: &Call, code: &str, error: Option<FormError>) -> Result<Reply, Failure> {
    let portal = PortalContext::open(call).await?;
    require_allowed(error.is_some() || portal.enrollable_types().contains(&code))?;
    portal.require_recent_mfa()?;
    let (stored, may_edit) =
        TokenType::find(code).and_then(|known| portal.account.address(known)).unwrap_or(("", true));
    // Ignore values from the URL, since a crafted link could prefill an attacker's phone number.
    let typed = call.params.text("typed").filter(|_| call.page_request.is_post).unwrap_or(stored);
    let viewer = portal.viewer();
    let line = |name: &str, kind: &str, label: &str| {
        let value = (kind != "password").then_some(typed);
        let input = html! { input.input id=(name) name=(name) type=(kind) value=[value] readonly[!may_edit] autocomplete="off" required; };
        field(name, label, "", None, &input)
    };
    let content = html! {
        (error_note(viewer, error.as_ref()))
        @match code {
            "sms" => (line("typed", "tel", viewer.say(msg::portal_phone_number))),
            "email" => (line("typed", "email", viewer.say(msg::common_email_address))),
            "yubico" => (line("typed", "password", viewer.say(msg::portal_touch_yubikey))),
            "pw" => (line("otpkey", "password", viewer.say(msg::portal_second_password))),
            "motp" => {
                (line("otpkey", "password", viewer.say(msg::portal_secret_shown_in_app)))
                (line("otppin", "password", viewer.say(msg::common_app_pin)))
            }
            "stock" => {
                (line("typed", "text", match portal.account.is_permitted(&GET_SERIAL) {
                    true => viewer.say(msg::portal_serial_number_on_back),
                    false => viewer.say(msg::portal_serial_number_on_back_label),
                }))
                @if let Some(rule) = &portal.account.pin_rule { (pin::pin_input_field(rule, viewer, viewer.say(msg::portal_choose_pin), false)) }
            }
            "tan" => p { (viewer.say(msg::portal_each_code_signs_in)) },
            _ => {}
        }
        button.button.main.wide { (if code == "tan" { viewer.say(msg::portal_show_my_codes) } else { viewer.say(msg::portal_set_up) }) }
    };
    let (_, (name, hint)) = type_label(viewer, code);
    let form = viewer.form(&viewer.flow.url(&format!("new/{code}")), "begin", "card form-card", &content);
    Ok(portal.page(call, &PortalPage::narrow(name, &format!("{hint}."), form)))
}

/// Starts an enrollment. The tokens in `replaces` are deleted when it is complete.
pub(crate) async fn begin(call: &mut Call, code: &str, replaces: Vec<String>) -> Result<Reply, Failure> {
    let (flow, submitted) = (Flow::of(call).await?, call.params.get_owned("typed"));
    let provided = call.params.take_secret("otpkey").filter(|_| !needs_no_input(code));
    let options = Box::new(Init {
        token_type: Some(code.to_owned()),
        seed: SeedSource { provided, generate: false },
        device_pin: call.params.take_secret("otppin"),
        yubico_id: submitted.as_ref().map(|submitted| submitted.chars().take(YUBICO_ID_LEN).collect()),
        phone: submitted.clone(),
        email_address: submitted,
        ..Init::default()
    });
    let first = replaces.first().map(|serial| url_encode(serial)).unwrap_or_default();
    let may_resume = needs_no_input(code) && replaces.len() <= 1;
    match flow.run(call, "enroll", EnrollmentStep::Begin { params: options, replaces }).await {
        Ok((enrolled, _)) => setup_page(call, &enrolled, None).await,
        Err(Failure::Refused { refusal: Refusal::StepUpRequired, .. }) if may_resume => {
            Ok(see_other(&with_query(&flow.url("confirm"), &format!("then={code}&replaces={first}"))))
        }
        Err(failure) => form(call, code, Some(form_error(failure)?)).await,
    }
}

/// Claims an unassigned token by its serial or current code.
async fn claim_token(mut call: Call) -> Result<Reply, Failure> {
    let (submitted, pin) =
        (call.params.get_owned("typed").unwrap_or_default(), call.params.take_secret("pin"));
    let mut serial = None;
    let PortalContext { account, flow, .. } = PortalContext::open(&call).await?;
    if account.is_permitted(&GET_SERIAL) {
        let search =
            FindUnassignedToken { otp: Some(SecretText::from(submitted.as_str())), token_type: None };
        (serial, _) = flow.run(&call, "getSerialByOtp", search).await?;
    }
    let serial = Some(serial.map_or(submitted, |serial| serial.to_string()));
    let problem = match flow.run(&call, "assign", ClaimToken { serial, description: None, pin }).await {
        // Claiming shows no code, so an application still asks for one.
        Ok(_) => {
            return Ok(if let Flow::Setup(request) = &flow {
                see_other(&oidc_url("confirm", request))
            } else {
                redirect_home("add")
            });
        }
        Err(Failure::Refused {
            refusal: Refusal::UnknownSerial(_) | Refusal::TokenInOtherRealm | Refusal::TokenAlreadyAssigned,
            ..
        }) => FormError::Message(msg::portal_no_available_token_matches),
        Err(failure) => form_error(failure)?,
    };
    form(&call, "stock", Some(problem)).await
}

pub(crate) fn needs_no_input(code: &str) -> bool {
    matches!(code, "totp" | "hmac" | "fido2" | "push" | "qr")
}

fn type_label(viewer: Viewer<'_>, code: &str) -> (Icon, (&'static str, &'static str)) {
    let (icon, name, hint) = match code {
        "totp" => (Icon::PHONE, msg::common_authenticator_app, msg::portal_phone_shows_code),
        "fido2" => (Icon::FINGERPRINT, msg::common_passkey, msg::portal_fingerprint_face_or_security),
        "push" => (Icon::PHONE, msg::common_push_notification, msg::portal_approve_sign_ins_with),
        "tan" => (Icon::LINES, msg::common_recovery_codes, msg::portal_ten_single_use_codes),
        "stock" => (Icon::TOKEN, msg::common_hardware_token, msg::portal_device_issued),
        "sms" => (Icon::MESSAGE, msg::common_sms, msg::portal_we_send_code_phone),
        "email" => (Icon::ENVELOPE, msg::common_email, msg::portal_we_send_code_inbox),
        "qr" => (Icon::PHONE, msg::common_qr_code_login, msg::portal_works_when_phone_offline),
        "yubico" => (Icon::KEY, msg::common_yubikey, msg::portal_types_code_for),
        "hmac" => (Icon::PHONE, msg::common_counter_based_app_hotp, msg::portal_tap_get_new_code),
        "motp" => (Icon::PHONE, msg::common_motp_app, msg::portal_app_with_own_pin),
        _ => (Icon::LOCK, msg::portal_second_password, msg::portal_static_password),
    };
    (icon, (viewer.say(name), viewer.say(hint)))
}

fn type_list(viewer: Viewer<'_>, codes: &[&str]) -> Html {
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
