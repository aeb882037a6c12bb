//! Renders the enrollment form, and the pages that follow it: QR code, first code, pairing, passkey and recovery codes.

use tessera_api_http::reply::svg_uri;
use tessera_core::named_enum;
use tessera_core::policy::catalogue::admin::init_action_name;

use crate::admin::context::AdminContext;
use crate::components::token::{code_list, format_secret, passkey_errors};
use crate::components::{authenticator, secret_field, select_field, text_field};
use crate::prelude::*;

named_enum! {
    /// In display order. The name is that of the token type, or `stock` for assigning an existing token.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) enum EnrollMethod {
        /// A TOTP app.
        App = "totp",
        /// An existing, unassigned hardware token.
        Hardware = "stock",
        Push = "push",
        Passkey = "fido2",
        Sms = "sms",
        RecoveryCodes = "tan",
        Email = "email",
        /// A YubiKey whose seed is known.
        Yubikey = "yubikey",
        Qr = "qr",
        Hotp = "hmac",
        /// A YubiKey validated by Yubico's service.
        Yubico = "yubico",
        Voice = "voice",
        Motp = "motp",
        Password = "pw",
        PinOnly = "spass",
        DayPassword = "dpw",
        Ocra = "ocra2",
        Forward = "forward",
        /// Another LinOTP-compatible server.
        Remote = "remote",
        Radius = "radius",
    }
}

impl EnrollMethod {
    /// Returns true if the method is offered before "More". `main` is the result of `Configuration::main_methods`.
    pub(crate) fn is_main(self, main: Option<&[TokenType]>) -> bool {
        let Some(main) = main else {
            return matches!(
                self,
                Self::App | Self::Hardware | Self::Push | Self::Passkey | Self::Sms | Self::RecoveryCodes
            );
        };
        match TokenType::find(self.name()) {
            Some(token_type) => main.contains(&token_type),
            None => main
                .iter()
                .any(|method| matches!(method, TokenType::Totp | TokenType::Hmac | TokenType::Yubikey)),
        }
    }

    const fn label(self) -> Label {
        match self {
            Self::App => msg::common_authenticator_app,
            Self::Hardware => msg::common_hardware_token,
            Self::Push => msg::common_push_notification,
            Self::Passkey => msg::enroll_security_key,
            Self::Sms => msg::common_sms,
            Self::RecoveryCodes => msg::common_recovery_codes,
            Self::Email => msg::common_email,
            Self::Yubikey => msg::common_yubikey,
            Self::Qr => msg::common_qr_code_login,
            Self::Hotp => msg::common_counter_based_app_hotp,
            Self::Yubico => msg::enroll_yubikey_yubicloud,
            Self::Voice => msg::common_phone_call,
            Self::Motp => msg::enroll_motp,
            Self::Password => msg::common_password,
            Self::PinOnly => msg::common_pin_only,
            Self::DayPassword => msg::common_daily_password,
            Self::Ocra => msg::enroll_signing_app_ocra2,
            Self::Forward => msg::common_forwarding_token,
            Self::Remote => msg::common_remote_server,
            Self::Radius => msg::common_radius_server,
        }
    }

    pub(crate) fn parse(name: &str) -> Self {
        Self::named(name).unwrap_or(Self::App)
    }

    /// Returns true if the token generates codes that can be verified immediately.
    pub(crate) const fn generates_codes(self) -> bool {
        matches!(self, Self::App | Self::Hotp)
    }
}

pub(crate) struct EnrollForm<'a> {
    pub(crate) ctx: &'a AdminContext,
    pub(crate) method: EnrollMethod,
    pub(crate) name: &'a str,
    pub(crate) login: &'a str,
    pub(crate) realm: &'a str,
    /// The serial is chosen in advance, so that submitting the form twice creates only one token.
    pub(crate) serial: &'a str,
    /// The owner's phone number or email address.
    pub(crate) target: &'a str,
    pub(crate) offers_pin: bool,
    pub(crate) main_methods: Option<&'a [TokenType]>,
    pub(crate) unassigned_serials: &'a [String],
    pub(crate) problem: Option<&'a str>,
    /// Whether a link was requested although the public URL is not set.
    pub(crate) needs_public_url: bool,
}

impl EnrollForm<'_> {
    fn user(&self) -> String {
        if self.login.is_empty() { String::new() } else { format!("{}@{}", self.login, self.realm) }
    }

    pub(crate) fn render(&self) -> Html {
        let (common, others): (Vec<EnrollMethod>, Vec<_>) =
            EnrollMethod::ALL.iter().partition(|method| method.is_main(self.main_methods));
        let title = match self.name {
            "" => self.ctx.say(msg::common_new_token).to_owned(),
            name => say!(self.ctx.language, enroll_new_token_for_name, name),
        };
        html! {
            div.work.person {
                header.head { h1 { (title) } }
                nav.chips.ways aria-label=(self.ctx.say(msg::common_token_type)) {
                    @for method in common.iter().copied() { (self.method_link(method)) }
                    details open[others.contains(&self.method)] {
                        summary.chip { (self.ctx.say(msg::common_more)) }
                        @for method in others.iter().copied() {
                            @if self.offers_pin || method != EnrollMethod::PinOnly { (self.method_link(method)) }
                        }
                    }
                }
                (self.ctx.form("/manage/tokens/new").wrap("card form-card enroll", &self.fields()))
            }
        }
    }

    fn method_link(&self, method: EnrollMethod) -> Html {
        let address = format!("/manage/tokens/new?type={}&user={}", method.name(), url_encode(&self.user()));
        let action =
            if method == EnrollMethod::Hardware { "assign".into() } else { init_action_name(method.name()) };
        html! {
            @if self.ctx.has_right(&format!("admin/{action}")) {
                a.chip href=(address) aria-current=[(method == self.method).then_some("true")] { (self.ctx.say(method.label())) }
            }
        }
    }

    fn fields(&self) -> Html {
        let is_new_token = self.method != EnrollMethod::Hardware;
        let (action, verb) = if self.method.generates_codes() {
            ("create", self.ctx.say(msg::enroll_show_qr_code))
        } else if is_new_token {
            ("create", self.ctx.say(msg::enroll_enroll))
        } else {
            ("assign", self.ctx.say(msg::common_assign))
        };
        html! {
            @if self.needs_public_url {
                p.problem role="alert" {
                    (self.ctx.say(msg::enroll_links_need_clusters_public))
                    a href="/manage/self-service" { (self.ctx.say(msg::common_set_public_url)) }
                }
            } @else { (alert(self.problem)) }
            (hidden_input("type", self.method.name()))
            (self.owner())
            (self.type_specific_fields())
            @if is_new_token {
                details open[self.method == EnrollMethod::PinOnly] {
                    @if self.offers_pin {
                        summary { (self.ctx.say(msg::enroll_pin_and_description)) }
                        (field("pin", self.ctx.say(msg::common_pin), self.ctx.say(msg::enroll_optional_entered_before_code), None,
                            &html! { input.input type="password" name="pin" id="pin" autocomplete="new-password"; }))
                    } @else {
                        summary { (self.ctx.say(msg::enroll_description_and_serial)) }
                    }
                    (text_field("description", self.ctx.say(msg::common_description), self.ctx.say(msg::enroll_for_example_iphone), ""))
                    (text_field("serial", self.ctx.say(msg::common_serial), "", self.serial))
                }
            }
            div.buttons {
                button.button.main name="action" value=(action) { (verb) }
                @if matches!(self.method, EnrollMethod::App | EnrollMethod::Hotp | EnrollMethod::Push | EnrollMethod::Qr | EnrollMethod::Passkey) {
                    button.button name="action" value="invite" { (self.ctx.say(msg::enroll_send_link_instead)) }
                }
            }
        }
    }

    fn owner(&self) -> Html {
        if !self.login.is_empty() {
            return html! { (hidden_input("user", self.login)) (hidden_input("realm", self.realm)) };
        }
        let realms: Vec<(&str, &str)> =
            self.ctx.realms().map(|realm| (realm.as_str(), realm.as_str())).collect();
        html! {
            div.pair {
                (field("user", self.ctx.say(msg::common_username), self.ctx.say(msg::enroll_leave_empty_create_unassigned), None,
                    &html! { input.input name="user" id="user" autocomplete="off" autocapitalize="none" spellcheck="false" autofocus; }))
                (select_field("realm", self.ctx.say(msg::common_realm), &realms, self.realm))
            }
        }
    }

    fn type_specific_fields(&self) -> Html {
        let hint = |label| html! { p.soft { (self.ctx.say(label)) } };
        match self.method {
            EnrollMethod::App => html! {
                p.soft { (self.ctx.say(msg::enroll_app_on_phone_shows)) }
                (advanced_options(self.ctx.language, true))
            },
            EnrollMethod::Hotp => html! {
                p.soft { (self.ctx.say(msg::enroll_for_apps_and_devices)) }
                (advanced_options(self.ctx.language, false))
            },
            EnrollMethod::Hardware => self.serial_field(),
            EnrollMethod::Sms | EnrollMethod::Voice => html! {
                (text_field("phone", self.ctx.say(msg::enroll_phone_number), "", self.target))
                (hidden_input("genkey", "1"))
            },
            EnrollMethod::Email => html! {
                (text_field("email_address", self.ctx.say(msg::common_email_address), "", self.target))
                (hidden_input("genkey", "1"))
            },
            EnrollMethod::Yubikey => html! {
                (secret_field("otpkey", self.ctx.say(msg::enroll_secret_key_hexadecimal), self.ctx.say(msg::enroll_from_file_written_by)))
                (text_field("public_uid", self.ctx.say(msg::enroll_public_id), self.ctx.say(msg::enroll_fixed_prefix_every_code), ""))
            },
            EnrollMethod::Yubico => {
                text_field("yubico.tokenid", self.ctx.say(msg::enroll_public_id_first_12), "", "")
            }
            EnrollMethod::Motp => html! {
                (secret_field("otpkey", self.ctx.say(msg::enroll_app_secret), self.ctx.say(msg::enroll_16_or_32_hexadecimal)))
                (secret_field("otppin", self.ctx.say(msg::common_app_pin), ""))
            },
            EnrollMethod::Password => secret_field("otpkey", self.ctx.say(msg::common_password), ""),
            EnrollMethod::PinOnly => hint(msg::enroll_anyone_who_knows_pin),
            EnrollMethod::DayPassword => secret_field("otpkey", self.ctx.say(msg::enroll_secret), ""),
            EnrollMethod::Ocra => html! {
                (text_field("ocrasuite", self.ctx.say(msg::enroll_suite), "OCRA-1:HOTP-SHA256-8:QN08", ""))
                (hidden_input("genkey", "1"))
                (hidden_input("sharedsecret", "1"))
            },
            EnrollMethod::Forward => {
                text_field("forward.serial", self.ctx.say(msg::enroll_target_token_serial), "", "")
            }
            EnrollMethod::Remote => remote_fields(self.ctx.language),
            EnrollMethod::Radius => radius_fields(self.ctx.language),
            EnrollMethod::Push => hint(msg::enroll_user_approves_each_login),
            EnrollMethod::Qr => hint(msg::enroll_user_scans_qr_code),
            EnrollMethod::Passkey => hint(msg::enroll_register_key_on_computer),
            EnrollMethod::RecoveryCodes => hint(msg::enroll_ten_printable_single_use),
        }
    }

    fn serial_field(&self) -> Html {
        let input = html! {
            input.input name="serial" id="serial" list="stock" autocomplete="off" autocapitalize="none" spellcheck="false" required
                value=(self.unassigned_serials.first().filter(|_| self.unassigned_serials.len() == 1).filter(|_| self.serial.is_empty()).map_or(self.serial, String::as_str));
            datalist #stock { @for serial in self.unassigned_serials { option value=(serial) {} } }
        };
        let help = self.ctx.say(msg::enroll_printed_on_back_can);
        field("serial", self.ctx.say(msg::common_serial), help, None, &input)
    }
}

/// Renders the advanced options: entering an existing seed and choosing the OTP format.
fn advanced_options(language: Language, is_time_based: bool) -> Html {
    let default_label = language.say(msg::common_default);
    html! {
        details {
            summary { (language.say(msg::common_advanced_options)) }
            (secret_field("otpkey", language.say(msg::enroll_seed),
                language.say(msg::enroll_hexadecimal_leave_empty_generate)))
            div.pair {
                (select_field("otplen", language.say(msg::common_code_length), &[("", default_label), ("6", "6"), ("8", "8")], ""))
                (select_field("hashlib", language.say(msg::enroll_hash),
                    &[("", default_label), ("sha1", "SHA-1"), ("sha256", "SHA-256"), ("sha512", "SHA-512")], ""))
                @if is_time_based {
                    (select_field("timeStep", language.say(msg::common_time_step_seconds), &[("", default_label), ("30", "30"), ("60", "60")], ""))
                }
            }
            p.soft { (language.say(msg::authenticator_microsoft_authenticator_and_some)) }
        }
    }
}

fn remote_fields(language: Language) -> Html {
    html! {
        (text_field("remote.server", language.say(msg::enroll_server_url), "https://otp.example.com", ""))
        (text_field("remote.serial", language.say(msg::enroll_remote_serial), language.say(msg::enroll_or_enter_remote_user), ""))
        (text_field("remote.user", language.say(msg::enroll_remote_user), "", ""))
        (text_field("remote.realm", language.say(msg::common_remote_realm), "", ""))
    }
}

fn radius_fields(language: Language) -> Html {
    html! {
        (text_field("radius.server", language.say(msg::field_server), "radius.example.com:1812", ""))
        (text_field("radius.user", language.say(msg::enroll_remote_user), "", ""))
        (secret_field("radius.secret", language.say(msg::common_shared_secret), ""))
    }
}

/// Renders the page that shows a new seed, which is in `url`. This is the only time that the seed is shown.
pub(crate) fn scan_page(ctx: &AdminContext, name: &str, url: &str, first_code_form: &Html) -> Html {
    html! {
        div.work.person {
            header.head {
                h1 {
                    @if name.is_empty() { (ctx.say(msg::enroll_set_up_phone)) }
                    @else { (say!(ctx.language, enroll_set_up_phone_for, name)) }
                }
            }
            ol.steps {
                li.card.step {
                    div.text {
                        h2 { (ctx.say(msg::enroll_add_account_app)) }
                        p.soft { (authenticator::suitable_apps(ctx.language, url)) " " (ctx.say(msg::enroll_tap_add_or_in)) }
                        details data-secret {
                            summary { (ctx.say(msg::common_cant_scan_code)) }
                            p { (ctx.say(msg::enroll_type_key_into_app)) span.code { (format_secret(url)) } }
                            (authenticator::manual_settings(ctx.language, url))
                            p { a href=(url) { (ctx.say(msg::enroll_open_app_on_device)) } }
                        }
                    }
                    img.qr data-secret src=(svg_uri(url)) alt=(ctx.say(msg::common_qr_code));
                }
                li.card.step { (first_code_form) }
            }
            p.soft.small { (ctx.say(msg::enroll_token_activated_once_enter)) }
        }
    }
}

/// Renders the prompt as a full page for browsers without JavaScript. The seed is not shown again.
pub(crate) fn first_code_page(form: &Html) -> Html {
    html! { div.work.person { div.card.step { (form) } } }
}

/// Renders the prompt for a token's first code. It stays on the page until a valid code is entered.
pub(crate) fn first_code_form(
    ctx: &AdminContext,
    serial: &str,
    digits: u32,
    back: &str,
    problem: Option<&str>,
) -> Html {
    html! {
        form.text #confirm method="post" action="/manage/tokens/new" data-part="confirm" {
            (hidden_input("csrf_token", &ctx.csrf))
            (hidden_input("action", "confirm"))
            (hidden_input("serial", serial))
            (hidden_input("back", back))
            (hidden_input("digits", &digits.to_string()))
            h2 { label for="code" { (ctx.say(msg::enroll_enter_code_from_app)) } }
            @if let Some(problem) = problem { p.problem role="alert" { (problem) } }
            @else { p.soft { (ctx.say(msg::common_code_checked_as_soon)) } }
            div.try {
                input.input.digits #code name="otp" inputmode="numeric" autocomplete="one-time-code" data-digits=(digits) required autofocus;
                button.button.main { (ctx.say(msg::common_finish)) }
            }
        }
    }
}

pub(crate) fn one_time_secrets_page(
    language: Language,
    serial: &str,
    texts: &[(String, String)],
    back: &str,
) -> Html {
    html! {
        div.work.person {
            header.head { h1 { (say!(language, enroll_serial_enrolled, serial)) } }
            p.soft { (language.say(msg::enroll_these_details_will_not)) }
            dl.facts data-secret { @for (name, text) in texts { dt { (name) } dd.code { (text) } } }
            p { a.button.main href=(back) { (Icon::CHECK) (language.say(msg::common_done)) } }
        }
    }
}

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
