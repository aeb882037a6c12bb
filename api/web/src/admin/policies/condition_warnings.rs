//! Renders warnings about a policy's conditions.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_ops::doctor::describe;
use tessera_core::decide::system::doctor::Finding;

use crate::components::{Note, Tone};

pub(super) fn condition_warnings(language: Language, findings: &[Finding]) -> Markup {
    let note = |finding| {
        let found = describe(finding, language);
        Note { tone: Tone::Warn, title: &found.message, text: &found.fix.replace('`', ""), buttons: None }
            .inline()
    };
    html! { @for finding in findings { (note(finding)) } }
}
