//! Checks for settings that weaken logins or do not work as written.

use super::finding::{AffectedObject, Finding};
use crate::settings::masking::{Syntax, mask};
use crate::settings::{Settings, find, has_path, needs_plaintext, stored_key};
use crate::text::localized::{Text, text};
use crate::text::shell::shell_quote;

pub(super) fn check(settings: &Settings) -> Vec<Finding> {
    let mut findings = Vec::new();
    if settings.accepts_unknown_users() {
        let effect = text!(
            "unknown users can log in with any password",
            "Unbekannte Benutzer können sich mit beliebigem Passwort anmelden"
        );
        findings.push(switched_on("pass_on_user_not_found", "PassOnUserNotFound", &effect).serious_if(true));
    }
    if settings.allows_users_without_token() {
        let effect = text!(
            "users without a token can log in with any password",
            "Benutzer ohne Token können sich mit beliebigem Passwort anmelden"
        );
        findings.push(switched_on("pass_on_user_no_token", "PassOnUserNoToken", &effect).serious_if(true));
    }
    if settings.init_resets_counter() {
        let effect = text!(
            "used codes become valid again when an administrator enrolls their seed again",
            "Benutzte Codes werden wieder gültig, wenn ein Administrator ihren Seed erneut einrichtet"
        );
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
    let message = text!("{key} is on: {effect}.", "{key} ist eingeschaltet: {effect}.", effect);
    Finding::warning(code, message, text!("Turn the setting off.", "Schalten Sie die Einstellung aus."))
        .about(AffectedObject::Setting, &[key])
        .with_command(format!("tessera config set {key} False"))
}

/// `effective` is the value that applies instead. The stored one is omitted, because it may be a misplaced secret.
#[must_use]
pub fn unreadable(key: &str, effective: Option<&str>) -> Finding {
    let consequence = match effective {
        Some("") => text!("It counts as unset.", "Er gilt als nicht gesetzt."),
        Some(value) => text!("Tessera uses {value} instead.", "Tessera verwendet stattdessen {value}."),
        None => text!("The feature that needs it does not work.", "Die zugehörige Funktion fällt aus."),
    };
    let message = text!(
        "The stored value of {key} is invalid or encrypted. {consequence}",
        "Der gespeicherte Wert von {key} ist ungültig oder verschlüsselt. {consequence}",
        consequence
    );
    let expected = find(key).map(|spec| spec.value_type.expected()).unwrap_or_default();
    let fix = text!("Set it to {expected}.", "Speichern Sie einen gültigen Wert.");
    let command = effective.map(|value| match (value, find(key).map(|spec| spec.default)) {
        ("", None | Some("")) => format!("tessera config delete {}", shell_quote(key)),
        _ => format!("tessera config set {} {}", shell_quote(key), shell_quote(value)),
    });
    let finding = Finding::warning("setting_unreadable", message, fix).about(AffectedObject::Setting, &[key]);
    Finding { command, ..finding }
}

#[must_use]
pub fn public_url_path() -> Finding {
    let message = text!(
        "The public URL has a path, but the web pages work only at the root of a host; links fail unless a proxy removes \
         the path and also forwards the root.",
        "Die öffentliche URL hat einen Pfad, die Webseiten funktionieren aber nur ohne. Links schlagen fehl, sofern \
         kein Proxy den Pfad entfernt und auch Anfragen ohne diesen Pfad weiterleitet."
    );
    let fix = text!(
        "Give Tessera its own host name or port, and remove the path from selfservice.url.",
        "Geben Sie Tessera einen eigenen Hostnamen oder Port, und entfernen Sie den Pfad aus selfservice.url."
    );
    Finding::warning("public_url_path", message, fix).about(AffectedObject::Setting, &["selfservice.url"])
}
