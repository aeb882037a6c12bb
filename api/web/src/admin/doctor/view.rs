//! Renders configuration and cluster findings, each with its fix.

use maud::{Html, html};
use tessera_core::decide::system::doctor::Finding;
use tessera_texts::{Language, msg, say};

use crate::admin::settings::view::Tab;
use crate::components::{Note, StatusStyle, Tone};

/// `url` returns where the affected object can be viewed.
pub(super) fn page(
    language: Language,
    findings: &[Finding],
    url: impl Fn(&Finding) -> Option<String>,
) -> Html {
    html! {
        div.work.person.settings {
            div.head { h1 { (Tab::Doctor.name(language)) } }
            (Tab::Doctor.links(language))
            (summary(language, findings))
            @if !findings.is_empty() {
                ul.card.findings { @for finding in findings { (item(language, finding, url(finding).as_deref())) } }
            }
        }
    }
}

fn summary(language: Language, findings: &[Finding]) -> Html {
    let (tone, title, text) = if findings.iter().any(Finding::is_serious) {
        let text = language.say(msg::doctor_serious_finding_means_second);
        (Tone::Error, say!(language, doctor_fix_serious_findings_first), text)
    } else if findings.is_empty() {
        let text = language.say(msg::doctor_policies_settings_administrators_radius);
        (Tone::Success, say!(language, common_no_weaknesses_found), text)
    } else {
        let text = language.say(msg::doctor_warning_risk_may_choose);
        (Tone::Warn, say!(language, doctor_nothing_serious_found), text)
    };
    Note { tone, title: &title, text, buttons: None }.banner()
}

pub(crate) fn severity_badge(language: Language, finding: &Finding) -> Html {
    match finding.is_serious() {
        true => StatusStyle::Error.badge(&language.say(msg::doctor_serious)),
        false => StatusStyle::Warn.badge(&language.say(msg::common_warning)),
    }
}

fn item(language: Language, finding: &Finding, address: Option<&str>) -> Html {
    html! {
        li {
            p.about {
                (severity_badge(language, finding))
                span.code.soft { (finding.code) }
                @if let Some(address) = address { a href=(address) { (language.say(msg::doctor_view_details)) } }
            }
            h3 { (language.localize(&finding.message)) }
            p {
                @for (position, piece) in language.localize(&finding.fix).split('`').enumerate() {
                    @if position.is_multiple_of(2) { (piece) } @else { code { (piece) } }
                }
            }
            @if let Some(command) = &finding.command { pre { code { (command) } } }
        }
    }
}
