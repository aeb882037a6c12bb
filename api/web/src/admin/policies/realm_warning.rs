//! Renders warnings about a policy's realms and users.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::doctor::describe;
use tessera_core::decide::system::doctor::Finding;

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

pub(super) fn condition_warnings(language: Language, findings: &[Finding]) -> Markup {
    let note = |finding| {
        let found = describe(finding, language);
        Note { tone: Tone::Warn, title: &found.message, text: &found.fix.replace('`', ""), buttons: None }
            .inline()
    };
    html! { @for finding in findings { (note(finding)) } }
}
