//! Checks for settings that weaken logins or do not work as written.

use tessera_texts::{Text, text};

use super::finding::{AffectedObject, Finding};
use crate::settings::masking::{Syntax, mask};
use crate::settings::{Settings, find, has_path, needs_plaintext, stored_key};
use crate::text::shell::shell_quote;

pub(super) fn check(settings: &Settings) -> Vec<Finding> {
    let mut findings = Vec::new();
    if settings.accepts_unknown_users() {
        let effect = text!(doctor_unknown_users_can_log);
        findings.push(switched_on("pass_on_user_not_found", "PassOnUserNotFound", &effect).serious_if(true));
    }
    if settings.allows_users_without_token() {
        let effect = text!(doctor_users_without_token_can);
        findings.push(switched_on("pass_on_user_no_token", "PassOnUserNoToken", &effect).serious_if(true));
    }
    if settings.init_resets_counter() {
        let effect = text!(doctor_used_codes_become_valid);
        findings.push(switched_on("init_resets_counter", "security.init_resets_counter", &effect));
    }
    let keys = settings.iter().map(|(key, _)| key.as_str());
    for key in keys.filter(|key| stored_key(key) == *key && needs_plaintext(key)) {
        let (Some(spec), stored) = (find(key), settings.text(key)) else { continue };
        if stored.and_then(|text| spec.parse(text)).is_none() {
            let effective = spec.effective(stored).map(|value| mask(&value, Syntax::Text));
            findings.push(unreadable(key, effective.as_deref()));
        }
    }
    findings.extend(has_path(settings.selfservice_url()).then(public_url_path));
    findings
}

fn switched_on(code: &'static str, key: &str, effect: &Text) -> Finding {
    let message = text!(doctor_key_on_effect, key, effect);
    Finding::warning(code, message, text!(doctor_turn_setting_off))
        .about(AffectedObject::Setting, &[key])
        .with_command(format!("tessera config set {key} False"))
}

/// `effective` is the value that applies instead. The stored one is omitted, because it may be a misplaced secret.
#[must_use]
pub fn unreadable(key: &str, effective: Option<&str>) -> Finding {
    let consequence = match effective {
        Some("") => text!(doctor_counts_as_unset),
        Some(value) => text!(doctor_tessera_uses_value_instead, value),
        None => text!(doctor_feature_needs_does_not),
    };
    let message = text!(doctor_stored_value_key_invalid, key, consequence);
    let expected = find(key).map(|spec| spec.value_type.expected()).unwrap_or_default();
    let fix = text!(doctor_set_expected, expected);
    let command = effective.map(|value| match (value, find(key).map(|spec| spec.default)) {
        ("", None | Some("")) => format!("tessera config delete {}", shell_quote(key)),
        _ => format!("tessera config set {} {}", shell_quote(key), shell_quote(value)),
    });
    let finding = Finding::warning("setting_unreadable", message, fix).about(AffectedObject::Setting, &[key]);
    Finding { command, ..finding }
}

#[must_use]
pub fn public_url_path() -> Finding {
    let message = text!(doctor_public_url_path_but);
    let fix = text!(doctor_give_tessera_own_host);
    Finding::warning("public_url_path", message, fix).about(AffectedObject::Setting, &["selfservice.url"])
}
