//! Renders warnings about a policy's conditions.

use maud::{Html, html};
use tessera_core::decide::system::doctor::Finding;
use tessera_texts::Language;

use crate::components::{Note, Tone};

pub(super) fn condition_warnings(language: Language, findings: &[Finding]) -> Html {
    let note = |finding: &Finding| {
        let fix = language.localize(&finding.fix).replace('`', "");
        Note::new(Tone::Warn, &language.localize(&finding.message), &fix).inline()
    };
    html! { @for finding in findings { (note(finding)) } }
}
