//! What a form has done, told on the page that follows it. It travels in the address as a word of a closed list, so that nobody
//! can put a text of their own on our pages.

use maud::Markup;
use tessera_api_http::language::Language;
use tessera_api_http::reply::{Reply, see_other};
use tessera_api_http::say;

use crate::components::Form;
use crate::components::form::encoded;
use crate::components::token::token_address;

/// What was done.
pub(crate) struct Flash<'a> {
    pub(crate) what: &'a str,
    /// The serial it was done to.
    pub(crate) about: &'a str,
    /// To how many.
    pub(crate) count: usize,
}

impl Flash<'_> {
    /// Goes on to a page that tells it.
    pub(crate) fn back_to(&self, page: &str) -> Reply {
        let (page, former) = page.split_once('?').unwrap_or((page, ""));
        let kept = former.split('&').filter(|pair| {
            !pair.is_empty()
                && !["did=", "about=", "count=", "ask="].iter().any(|name| pair.starts_with(name))
        });
        let mut pairs: Vec<String> = kept.map(str::to_owned).collect();
        pairs.push(format!("did={}", encoded(self.what)));
        if !self.about.is_empty() {
            pairs.push(format!("about={}", encoded(self.about)));
        }
        if self.count != 1 {
            pairs.push(format!("count={}", self.count));
        }
        see_other(&format!("{page}?{}", pairs.join("&")))
    }
}

/// The sentence, and the button that takes it back.
pub(crate) fn message(
    language: Language,
    csrf: &str,
    what: &str,
    about: &str,
    count: Option<&str>,
) -> Option<(String, Option<Markup>)> {
    let (english, german, opposite) = match what {
        "unlock" => ("unlocked", "entsperrt", ""),
        "enable" => ("enabled", "aktiviert", "disable"),
        "disable" => ("disabled", "deaktiviert", "enable"),
        "unassign" => ("taken from the owner", "dem Besitzer entzogen", ""),
        "assign" => ("assigned", "zugewiesen", ""),
        "block" => ("has no usable token any more", "hat kein nutzbares Token mehr", "enable"),
        "sign-out" => ("is signed out everywhere", "ist überall abgemeldet", ""),
        "remove" => ("deleted", "gelöscht", ""),
        "pin" => ("has a new PIN", "hat eine neue PIN", ""),
        "edit" => ("changed", "geändert", ""),
        "resync" => ("put right", "nachgestellt", ""),
        "try" => ("shows the right code", "zeigt den richtigen Code", ""),
        "password" => ("has a new password", "hat ein neues Passwort", ""),
        "revoke" => ("revoked", "widerrufen", ""),
        "create" => ("created", "angelegt", ""),
        "save" => ("saved", "gespeichert", ""),
        "default" => ("is the default now", "ist jetzt der Standard", ""),
        "no-default" => ("is no longer the default", "ist nicht mehr der Standard", ""),
        "people" => ("has the people of the file now", "hat jetzt die Personen der Datei", ""),
        "test" => ("works", "funktioniert", ""),
        "forget" => ("is the first day with numbers now", "ist jetzt der erste Tag mit Zahlen", ""),
        "leave" => ("is being removed", "wird entfernt", ""),
        "lead" => ("leads now", "führt jetzt", ""),
        "snapshot" => ("makes a snapshot", "erstellt einen Snapshot", ""),
        "compare" => ("hold the same data", "haben dieselben Daten", ""),
        "switch" => ("is in use now", "ist jetzt in Gebrauch", ""),
        _ => return None,
    };
    let deed = language.say(english, german);
    let count = count.and_then(|count| count.parse::<u64>().ok()).unwrap_or(1);
    let text = match count {
        1 => format!("{about} {deed}"),
        _ => say!(language, "{count} tokens {deed}", "{count} Token {deed}"),
    };
    let undo = (!opposite.is_empty() && !about.is_empty()).then(|| {
        let action = token_address(about);
        Form { action: &action, csrf }.button("bare", "action", opposite, language.say("Undo", "Rückgängig"))
    });
    Some((text, undo))
}
