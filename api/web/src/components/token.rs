//! Labels for token types and states.

use maud::{Html, html};
use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::record::TokenType;
use tessera_core::token::device::is_app;
use tessera_texts::{Label, Language, msg, say};

use super::Icon;
use super::item_url::item_url;
use super::status::StatusStyle;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TokenTypeLabel {
    pub(crate) icon: Icon,
    pub(crate) names: Label,
    /// Whether the token displays codes that can be tested.
    pub(crate) shows_codes: bool,
}

impl TokenTypeLabel {
    /// Returns the label for a token type such as `hmac`, ignoring case.
    pub(crate) fn new(token_type: &str, is_app: bool) -> Self {
        let token_type = token_type.to_ascii_lowercase();
        let (icon, names) = match token_type.as_str() {
            "hmac" | "totp" if is_app => (Icon::PHONE, msg::common_authenticator_app),
            "hmac" | "totp" => (Icon::TOKEN, msg::token_otp_token),
            "motp" => (Icon::PHONE, msg::common_motp_app),
            "sms" => (Icon::MESSAGE, msg::common_sms),
            "voice" => (Icon::PHONE, msg::common_phone_call),
            "email" => (Icon::ENVELOPE, msg::common_email),
            "yubikey" | "yubico" => (Icon::KEY, msg::common_yubikey),
            "pw" => (Icon::LOCK, msg::common_password),
            "spass" => (Icon::LOCK, msg::common_pin_only),
            "dpw" => (Icon::LOCK, msg::common_daily_password),
            "ocra2" => (Icon::PHONE, msg::token_signing_app),
            "forward" => (Icon::SWAP, msg::common_forwarding_token),
            "remote" => (Icon::SWAP, msg::common_remote_server),
            "radius" => (Icon::SWAP, msg::common_radius_server),
            "qr" => (Icon::PHONE, msg::token_qr_code_scan),
            "push" => (Icon::PHONE, msg::token_phone_approval),
            "tan" => (Icon::LINES, msg::common_recovery_codes),
            "fido2" | "u2f" => (Icon::FINGERPRINT, msg::common_passkey),
            _ => (Icon::TOKEN, msg::common_token),
        };
        let shows_codes = ["hmac", "totp", "motp", "yubikey"].contains(&token_type.as_str());
        Self { icon, names, shows_codes }
    }

    pub(crate) fn of(token: &TokenRow) -> Self {
        Self::new(token.token_type, is_app(token.serial.as_str(), &token.info.0))
    }

    pub(crate) const fn name(self, language: Language) -> &'static str {
        language.say(self.names)
    }

    pub(crate) fn render(self, language: Language) -> Html {
        html! { span.kind { (self.icon) (self.name(language)) } }
    }
}

pub(crate) const fn state_label(language: Language, state: TokenState) -> (StatusStyle, &'static str) {
    let (style, label) = match state {
        TokenState::Ready => (StatusStyle::Healthy, msg::token_ready),
        TokenState::Unused => (StatusStyle::New, msg::token_never_used),
        TokenState::Expiring => (StatusStyle::Warn, msg::token_expires_soon),
        TokenState::Lost => (StatusStyle::Warn, msg::token_lost),
        TokenState::Orphaned => (StatusStyle::Warn, msg::token_orphaned),
        TokenState::Suspended => (StatusStyle::Warn, msg::token_suspended),
        TokenState::Locked => (StatusStyle::Error, msg::common_locked),
        TokenState::Expired => (StatusStyle::Error, msg::token_expired),
        TokenState::UsedUp => (StatusStyle::Error, msg::token_used_up),
        TokenState::Corrupt => (StatusStyle::Error, msg::token_corrupt),
        TokenState::Forbidden => (StatusStyle::Error, msg::token_not_allowed),
        TokenState::Disabled => (StatusStyle::Off, msg::common_disabled),
        TokenState::NotYetValid => (StatusStyle::Off, msg::token_not_valid_yet),
        TokenState::Pending => (StatusStyle::Off, msg::common_setup_incomplete),
        TokenState::Unassigned => (StatusStyle::Off, msg::common_unassigned_label),
    };
    (style, language.say(label))
}

pub(crate) fn state_badge(language: Language, state: TokenState) -> Html {
    let (style, text) = state_label(language, state);
    style.badge(&text)
}

/// Renders recovery codes, each split in two for readability.
pub(crate) fn code_list(language: Language, codes: &[String]) -> Html {
    let format_code = |code: &str| {
        let (first, second) = code.split_at_checked(code.len() / 2).unwrap_or((code, ""));
        format!("{first} {second}")
    };
    html! {
        div.question data-secret {
            ol.card.codes { @for code in codes { li.code { (format_code(code)) } } }
            // These buttons stay hidden until a script reveals them.
            div.buttons {
                button.button type="button" hidden data-codes="copy" data-done=(language.say(msg::common_copied)) { (language.say(msg::common_copy)) }
                button.button type="button" hidden data-codes="download" { (language.say(msg::token_download)) }
                button.button type="button" hidden data-codes="print" { (language.say(msg::token_print)) }
            }
        }
    }
}

/// Extracts the secret from an `otpauth` URL and splits it into groups of four.
pub(crate) fn format_secret(url: &str) -> String {
    let key = url.split(['?', '&']).find_map(|pair| pair.strip_prefix("secret=")).unwrap_or_default();
    let groups: Vec<&str> = key.as_bytes().chunks(4).filter_map(|group| str::from_utf8(group).ok()).collect();
    groups.join(" ")
}

pub(crate) fn token_url(serial: &str) -> String {
    item_url("/manage/tokens", serial)
}

/// Says for how long the deletion of a token can be undone.
pub(crate) fn undo_notice(language: Language, days: u32) -> String {
    match days {
        0 => language.say(msg::token_cannot_undone).to_owned(),
        count => say!(language, token_can_undo_for_count, count),
    }
}

/// Says what deleting or unassigning a user's last token allows.
pub(crate) fn last_token_notice(language: Language) -> &'static str {
    language.say(msg::token_user_with_no_token)
}

/// Renders hidden error messages. The script reveals the one that matches the browser's error.
pub(crate) fn passkey_errors(language: Language, duplicate: &str, wrong_domain: &str) -> Html {
    let cancelled_text = language.say(msg::token_request_timed_out_or);
    let unsupported_text = language.say(msg::token_browser_does_not_support);
    let errors = [
        ("InvalidStateError", duplicate),
        ("SecurityError", wrong_domain),
        ("NotAllowedError", cancelled_text),
        ("", unsupported_text),
    ];
    html! {
        @for (name, text) in errors { p.problem role="alert" hidden data-problem=(name) { (text) } }
        noscript { p.soft.small { (language.say(msg::token_passkeys_need_javascript)) } }
    }
}

/// Returns a distinct label for each type, unlike the token list, which uses one label for several related types.
#[expect(clippy::wildcard_enum_match_arm, reason = "the token list tells the other types apart")]
pub(crate) fn type_label(language: Language, token_type: TokenType) -> &'static str {
    language.say(match token_type {
        TokenType::Totp => msg::token_time_based_totp,
        TokenType::Hmac => msg::token_counter_based_hotp,
        TokenType::Push => msg::token_push_notification,
        TokenType::Qr => msg::token_qr_code_login,
        TokenType::U2f => msg::token_security_key_u2f,
        TokenType::Yubico => return "YubiCloud",
        _ => TokenTypeLabel::new(token_type.name(), false).names,
    })
}
