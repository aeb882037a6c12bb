//! Enrollment pages for phone pairing, passkeys, recovery codes and enrollment links.

use maud::{Html, html};
use tessera_texts::{Language, msg, say};

use crate::components::form::alert;
use crate::components::token::{code_list, passkey_errors};
use crate::components::{Icon, authenticator, hidden_input};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Pairing<'a> {
    pub(crate) serial: &'a str,
    /// The QR code as a `data:` URL.
    pub(crate) image: &'a str,
    /// The QR code's content, offered as a link for use on the phone itself.
    pub(crate) url: &'a str,
    pub(crate) return_url: &'a str,
}

impl Pairing<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        let is_privacyidea = authenticator::is_privacyidea_link(self.url);
        let certificate_hint = language.say(msg::enroll_pairing_url_needs_certificate);
        html! {
            div.work.person {
                header.head { h1 { (language.say(msg::enroll_pair_phone)) } }
                ol.steps {
                    li.card.step {
                        div.text {
                            h2 { (language.say(msg::enroll_scan_qr_code_with)) }
                            p.soft { (authenticator::suitable_apps(language, self.url)) @if is_privacyidea { " " (certificate_hint) } }
                            p.soft { (language.say(msg::enroll_phone_generates_own_key)) }
                            p { a href=(self.url) { (language.say(msg::enroll_open_app_on_device)) } }
                        }
                        img.qr data-secret src=(self.image) alt=(language.say(msg::common_qr_code));
                    }
                    li.card.step {
                        div.text {
                            h2 { (language.say(msg::enroll_log_in_once)) }
                            p.soft { (say!(language, enroll_serial_activated_once_phone, serial = self.serial)) }
                            @if is_privacyidea { p.soft { (authenticator::refresh_hint(language)) } }
                        }
                    }
                }
                p { a.button.main href=(self.return_url) { (Icon::Check) (language.say(msg::common_done)) } }
            }
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Passkey<'a> {
    pub(crate) serial: &'a str,
    /// The credential creation options, as JSON.
    pub(crate) creation_options: &'a str,
    pub(crate) domain: &'a str,
    /// Username and realm.
    pub(crate) owner: (&'a str, &'a str),
    pub(crate) problem: Option<&'a str>,
    pub(crate) csrf: &'a str,
}

impl Passkey<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        let wrong_domain = say!(language, enroll_page_not_served_from, domain = self.domain);
        let duplicate = language.say(msg::enroll_device_already_passkey_for);
        html! {
            div.work.person {
                header.head { h1 { (language.say(msg::enroll_register_security_key)) } }
                form.card.form-card method="post" action="/manage/tokens/new" data-passkey=(self.creation_options) {
                    (hidden_input("csrf_token", self.csrf))
                    (hidden_input("type", "fido2"))
                    (hidden_input("serial", self.serial))
                    (hidden_input("user", self.owner.0))
                    (hidden_input("realm", self.owner.1))
                    (hidden_input("action", "register"))
                    (hidden_input("attestationResponse", ""))
                    (alert(self.problem))
                    (passkey_errors(language, duplicate, &wrong_domain))
                    p { (language.say(msg::enroll_insert_key_select_register)) }
                    div.buttons { button.button.main { (Icon::Fingerprint) (language.say(msg::enroll_register)) } }
                }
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
            p { a.button.main href=(back) { (Icon::Check) (language.say(msg::common_done)) } }
        }
    }
}
