//! Enrollment pages for phone pairing, passkeys, recovery codes and enrollment links.

use maud::{Html, html};
use tessera_api_http::reply::svg_uri;
use tessera_texts::{Language, msg, say};

use crate::admin::context::AdminContext;
use crate::components::token::{code_list, passkey_errors};
use crate::components::{Icon, alert, authenticator, hidden_input};

pub(crate) fn pairing_page(ctx: &AdminContext, serial: &str, url: &str, back: &str) -> Html {
    let is_privacyidea = authenticator::is_privacyidea_link(url);
    let certificate_hint = ctx.say(msg::enroll_pairing_url_needs_certificate);
    html! {
        div.work.person {
            header.head { h1 { (ctx.say(msg::enroll_pair_phone)) } }
            ol.steps {
                li.card.step {
                    div.text {
                        h2 { (ctx.say(msg::enroll_scan_qr_code_with)) }
                        p.soft { (authenticator::suitable_apps(ctx.language, url)) @if is_privacyidea { " " (certificate_hint) } }
                        p.soft { (ctx.say(msg::enroll_phone_generates_own_key)) }
                        p { a href=(url) { (ctx.say(msg::enroll_open_app_on_device)) } }
                    }
                    img.qr data-secret src=(svg_uri(url)) alt=(ctx.say(msg::common_qr_code));
                }
                li.card.step {
                    div.text {
                        h2 { (ctx.say(msg::enroll_log_in_once)) }
                        p.soft { (say!(ctx.language, enroll_serial_activated_once_phone, serial)) }
                        @if is_privacyidea { p.soft { (authenticator::refresh_hint(ctx.language)) } }
                    }
                }
            }
            p { a.button.main href=(back) { (Icon::CHECK) (ctx.say(msg::common_done)) } }
        }
    }
}

/// `options` are the credential creation options, as JSON.
pub(crate) fn passkey_page(
    ctx: &AdminContext,
    serial: &str,
    options: &str,
    (login, realm): (&str, &str),
    problem: Option<&str>,
) -> Html {
    let parsed: serde_json::Value = serde_json::from_str(options).unwrap_or_default();
    let domain = parsed.pointer("/rp/id").and_then(serde_json::Value::as_str).unwrap_or_default();
    let wrong_domain = say!(ctx.language, enroll_page_not_served_from, domain);
    let duplicate = ctx.say(msg::enroll_device_already_passkey_for);
    html! {
        div.work.person {
            header.head { h1 { (ctx.say(msg::enroll_register_security_key)) } }
            form.card.form-card method="post" action="/manage/tokens/new" data-passkey=(options) {
                (hidden_input("csrf_token", &ctx.csrf))
                (hidden_input("type", "fido2"))
                (hidden_input("serial", serial))
                (hidden_input("user", login))
                (hidden_input("realm", realm))
                (hidden_input("action", "register"))
                (hidden_input("attestationResponse", ""))
                (alert(problem))
                (passkey_errors(ctx.language, duplicate, &wrong_domain))
                p { (ctx.say(msg::enroll_insert_key_select_register)) }
                div.buttons { button.button.main { (Icon::FINGERPRINT) (ctx.say(msg::enroll_register)) } }
            }
        }
    }
}

pub(crate) fn recovery_codes_page(language: Language, serial: &str, codes: &[String], back: &str) -> Html {
    html! {
        div.work.person {
            header.head { h1 { (language.say(msg::common_recovery_codes)) } }
            p.soft { (say!(language, enroll_each_code_can_used, serial)) }
            (code_list(language, codes))
            p { a.button.main href=(back) { (Icon::CHECK) (language.say(msg::common_done)) } }
        }
    }
}
