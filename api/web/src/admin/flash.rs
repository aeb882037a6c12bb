//! Flash messages, shown on the page that follows a form submission. The URL carries a keyword from a fixed list rather
//! than the message itself.

use maud::Markup;
use tessera_api_http::language::Language;
use tessera_api_http::reply::{Reply, see_other};
use tessera_api_http::say;

use crate::components::Form;
use crate::components::form::url_encode;
use crate::components::token::token_url;

pub(crate) struct Flash<'a> {
    pub(crate) action: &'a str,
    /// The serial or name of the affected object.
    pub(crate) subject: &'a str,
    pub(crate) count: usize,
}

impl Flash<'_> {
    /// Redirects to `page` with this message in the query string.
    pub(crate) fn redirect_to(&self, page: &str) -> Reply {
        let (page, old_query) = page.split_once('?').unwrap_or((page, ""));
        let retained_params = old_query.split('&').filter(|pair| {
            !pair.is_empty()
                && !["did=", "about=", "count=", "ask="].iter().any(|name| pair.starts_with(name))
        });
        let mut pairs: Vec<String> = retained_params.map(str::to_owned).collect();
        pairs.push(format!("did={}", url_encode(self.action)));
        if !self.subject.is_empty() {
            pairs.push(format!("about={}", url_encode(self.subject)));
        }
        if self.count != 1 {
            pairs.push(format!("count={}", self.count));
        }
        see_other(&format!("{page}?{}", pairs.join("&")))
    }
}

/// Returns the message and, for reversible actions, an undo button.
pub(crate) fn message(
    language: Language,
    csrf: &str,
    keyword: &str,
    subject: &str,
    count: Option<&str>,
) -> Option<(String, Option<Markup>)> {
    let (english, german, opposite) = match keyword {
        "unlock" => ("unlocked", "entsperrt", ""),
        "enable" => ("enabled", "aktiviert", "disable"),
        "disable" => ("disabled", "deaktiviert", "enable"),
        "unassign" => ("unassigned", "nicht mehr zugewiesen", ""),
        "assign" => ("assigned", "zugewiesen", ""),
        // No undo: these actions affect all of a user's tokens, whose previous states may have differed.
        "unblock" => ("enabled", "aktiviert", ""),
        "block" => ("no longer has a usable token", "hat kein nutzbares Token mehr", ""),
        "sign-out" => ("was signed out everywhere", "wurde überall abgemeldet", ""),
        "remove" => ("deleted", "gelöscht", ""),
        "pin" => ("has a new PIN", "hat eine neue PIN", ""),
        "edit" => ("changed", "geändert", ""),
        "resync" => ("resynced", "synchronisiert", ""),
        "try" => ("generated a valid code", "hat einen gültigen Code erzeugt", ""),
        "password" => ("has a new password", "hat ein neues Passwort", ""),
        "revoke" => ("revoked", "widerrufen", ""),
        "create" => ("created", "angelegt", ""),
        "save" => ("saved", "gespeichert", ""),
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
    let count = count.and_then(|count| count.parse::<u64>().ok()).unwrap_or(1);
    let text = match count {
        1 => format!("{subject} {label}"),
        _ => say!(language, "{count} tokens {label}", "{count} Token {label}"),
    };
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
            let (_, undo) = message(Language::English, "c", action, "x", None).unwrap();
            assert_eq!(undo.is_some(), expected, "{action}");
        }
    }
}
