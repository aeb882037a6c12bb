//! Renders the warning about realms that a policy names but that do not exist.

use maud::Markup;
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::{Note, Tone};

pub(super) fn realm_warning(language: Language, unknown: &[String]) -> Markup {
    let names = unknown.join(", ");
    let title = match unknown {
        [] => return Markup::default(),
        [_] => say!(language, "The realm {names} does not exist", "Den Realm {names} gibt es nicht"),
        _ => say!(language, "These realms do not exist: {names}", "Diese Realms gibt es nicht: {names}"),
    };
    let text = language.say(
        "Check the spelling. Policies match a realm's name, not its aliases.",
        "Prüfen Sie die Schreibweise. Richtlinien gelten für den Namen eines Realms, nicht für seine Aliasse.",
    );
    Note { tone: Tone::Warn, title: &title, text, buttons: None }.inline()
}
