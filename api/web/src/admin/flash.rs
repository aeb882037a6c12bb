//! Flash messages, shown on the page that follows a form submission. The URL carries a keyword that selects the
//! message, and the name of the affected object. Both are signed with the session's CSRF token, so that a crafted link
//! cannot show a message or an undo button.

use data_encoding::BASE64URL_NOPAD;
use maud::Html;
use tessera_api_http::call::Call;
use tessera_api_http::language::Language;
use tessera_api_http::reply::{Reply, see_other};
use tessera_api_http::say;
use tessera_core::secret::{constant_time_eq, hmac_sha256};

use crate::components::form::url_encode;
use crate::components::token::last_token_notice;
use crate::components::token::token_url;
use crate::components::{Form, button};

pub(crate) struct Flash<'a> {
    pub(crate) action: &'a str,
    /// The serial or name of the affected object.
    pub(crate) subject: &'a str,
    pub(crate) count: usize,
}

pub(crate) fn session_csrf(call: &Call) -> &str {
    call.session.as_ref().map_or("", |session| session.claims.csrf.as_str())
}

impl<'a> Flash<'a> {
    /// Creates a message about one object.
    pub(crate) const fn new(action: &'a str, subject: &'a str) -> Self {
        Self { action, subject, count: 1 }
    }

    /// Reads the message from the query string. Returns `None` unless this session signed it.
    pub(crate) fn read(call: &'a Call) -> Option<Self> {
        let (params, csrf) = (&call.params, session_csrf(call));
        let flash = Self {
            action: params.text("did")?,
            subject: params.text("about").unwrap_or_default(),
            count: params.text("count").unwrap_or("1").parse().ok()?,
        };
        let is_signed = constant_time_eq(params.text("sig")?.as_bytes(), flash.signature(csrf).as_bytes());
        (is_signed && !csrf.is_empty()).then_some(flash)
    }

    fn signature(&self, csrf: &str) -> String {
        let text = format!("flash {} {} {}", url_encode(self.action), url_encode(self.subject), self.count);
        BASE64URL_NOPAD.encode(&hmac_sha256(csrf.as_bytes(), &[text.as_bytes()]))
    }

    /// Redirects to `page` with this message in the query string.
    pub(crate) fn redirect_to(&self, call: &Call, page: &str) -> Reply {
        self.redirect_in_session(session_csrf(call), page)
    }

    /// Like [`Self::redirect_to`], after an action on tokens. The message links to undoing it, if that is possible.
    pub(crate) fn redirect_with_undo(&self, call: &Call, page: &str) -> Reply {
        let is_kept = matches!(self.action, "remove" | "disable" | "block" | "unassign")
            && call.shared.node.configuration().settings.undo_days() > 0;
        let undo = if is_kept {
            format!("&operation={}", url_encode(&call.caller.request_id))
        } else {
            String::new()
        };
        see_other(&(self.address(session_csrf(call), page) + &undo))
    }

    /// Like [`Self::redirect_to`], for the session with this CSRF token.
    pub(crate) fn redirect_in_session(&self, csrf: &str, page: &str) -> Reply {
        see_other(&self.address(csrf, page))
    }

    fn address(&self, csrf: &str, page: &str) -> String {
        let (page, old_query) = page.split_once('?').unwrap_or((page, ""));
        let retained_params = old_query.split('&').filter(|pair| {
            !pair.is_empty()
                && !["did=", "about=", "count=", "sig=", "ask=", "operation="]
                    .iter()
                    .any(|name| pair.starts_with(name))
        });
        let mut pairs: Vec<String> = retained_params.map(str::to_owned).collect();
        pairs.push(format!("did={}", url_encode(self.action)));
        if !self.subject.is_empty() {
            pairs.push(format!("about={}", url_encode(self.subject)));
        }
        if self.count != 1 {
            pairs.push(format!("count={}", self.count));
        }
        pairs.push(format!("sig={}", self.signature(csrf)));
        format!("{page}?{}", pairs.join("&"))
    }
}

/// Returns the link that [`Flash::redirect_with_undo`] asks for. It needs no signature, because it only opens a preview.
pub(crate) fn undo_link(language: Language, call: &Call) -> Option<Html> {
    let address =
        format!("/manage/undo/review?operation={}", url_encode(call.params.non_empty("operation")?));
    Some(button("bare", &address, None, language.say("Undo…", "Rückgängig…")))
}

/// Returns the message and, for reversible actions, an undo button.
pub(crate) fn message(language: Language, csrf: &str, flash: &Flash<'_>) -> Option<(String, Option<Html>)> {
    let Flash { action, subject, count } = *flash;
    let (english, german, opposite) = match action {
        "unlock" => ("unlocked", "entsperrt", ""),
        "enable" => ("enabled", "aktiviert", "disable"),
        "disable" => ("disabled", "deaktiviert", "enable"),
        "unassign" => ("unassigned", "nicht mehr zugewiesen", ""),
        "assign" => ("assigned", "zugewiesen", ""),
        // No opposite: these actions affect all of a user's tokens, whose previous states may have differed.
        "unblock" | "found" => ("enabled", "aktiviert", ""),
        "block" => ("no longer has a usable token", "hat kein nutzbares Token mehr", ""),
        "sign-out" => ("was signed out everywhere", "wurde überall abgemeldet", ""),
        "block-user" => ("is blocked", "ist blockiert", ""),
        "unblock-source" | "unblock-user" => ("is no longer blocked", "ist nicht mehr blockiert", ""),
        "remove" => ("deleted", "gelöscht", ""),
        "lost" => ("reported lost", "als verloren gemeldet", ""),
        "purge" => ("purged", "endgültig gelöscht", ""),
        "pin" => ("has a new PIN", "hat eine neue PIN", ""),
        "no-pin" => ("no longer has a PIN", "hat keine PIN mehr", ""),
        "edit" => ("changed", "geändert", ""),
        "resync" => ("resynced", "synchronisiert", ""),
        "try" => ("generated a valid code", "hat einen gültigen Code erzeugt", ""),
        "password" => ("has a new password", "hat ein neues Passwort", ""),
        "role" => ("has a new role", "hat eine neue Rolle", ""),
        "no-role" => ("no longer has a role", "hat keine Rolle mehr", ""),
        "revoke" => ("revoked", "widerrufen", ""),
        "create" => ("created", "angelegt", ""),
        "save" => ("saved", "gespeichert", ""),
        "roll-back" => ("rolled back", "zurückgesetzt", ""),
        "default" => ("is now the default", "ist jetzt der Standard", ""),
        "no-default" => ("is no longer the default", "ist nicht mehr der Standard", ""),
        "people" => ("now contains the imported users", "enthält jetzt die importierten Benutzer", ""),
        "test" => ("works", "funktioniert", ""),
        "forget" => ("is now the earliest report date", "ist jetzt der erste Tag mit Daten", ""),
        "leave" => ("is being removed", "wird entfernt", ""),
        "lead" => ("is now the leader", "ist jetzt Leader", ""),
        "snapshot" => ("is taking a snapshot", "erstellt einen Snapshot", ""),
        "compare" => ("have the same data", "haben dieselben Daten", ""),
        "switch" => ("is now active", "ist jetzt aktiv", ""),
        _ => return None,
    };
    let label = language.say(english, german);
    let text = match count {
        1 if subject.is_empty() && !opposite.is_empty() => {
            say!(language, "1 token {label}", "1 Token {label}")
        }
        1 => format!("{subject} {label}"),
        _ => say!(language, "{count} tokens {label}", "{count} Token {label}"),
    };
    // Unassigning has no confirmation that could say this.
    let text = if action == "unassign" { format!("{text}. {}", last_token_notice(language)) } else { text };
    let undo = (!opposite.is_empty() && !subject.is_empty()).then(|| {
        let action = token_url(subject);
        Form { action: &action, csrf }.button("bare", "action", opposite, language.say("Undo", "Rückgängig"))
    });
    Some((text, undo))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offers_undo_only_for_a_single_token() {
        for (action, expected) in [("enable", true), ("disable", true), ("block", false), ("unblock", false)]
        {
            let (_, undo) =
                message(Language::English, "c", &Flash { action, subject: "x", count: 1 }).unwrap();
            assert_eq!(undo.is_some(), expected, "{action}");
        }
    }
}
