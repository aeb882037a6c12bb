//! Renders configuration and cluster findings, each with its fix.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::doctor::Finding;

use crate::admin::settings::view::Tab;
use crate::components::status::StatusStyle;
use crate::components::{Note, Tone};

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
        let text = language.say(
            "A serious finding means that the second factor can be bypassed, or that logins are about to fail.",
            "Ein ernster Befund heißt: Der zweite Faktor lässt sich umgehen, oder Anmeldungen drohen auszufallen.",
        );
        (
            Tone::Error,
            say!(language, "Fix the serious findings first.", "Beheben Sie zuerst die ernsten Befunde."),
            text,
        )
    } else if findings.is_empty() {
        let text = language.say(
            "Policies, settings, administrators, RADIUS clients, tokens, certificates, backups and nodes were checked.",
            "Geprüft wurden Richtlinien, Einstellungen, Administratoren, RADIUS-Clients, Token, Zertifikate, Sicherungen \
             und Knoten.",
        );
        (Tone::Success, say!(language, "No weaknesses found.", "Keine Schwachstellen gefunden."), text)
    } else {
        let text = language.say(
            "A warning is a risk you may choose to accept, for example during a rollout.",
            "Eine Warnung ist ein Risiko, das Sie in Kauf nehmen können, etwa während eines Rollouts.",
        );
        (Tone::Warn, say!(language, "Nothing serious found.", "Keine ernsten Befunde."), text)
    };
    Note { tone, title: &title, text, buttons: None }.banner()
}

pub(crate) fn severity_badge(language: Language, finding: &Finding) -> Html {
    match finding.is_serious() {
        true => StatusStyle::Error.badge(&language.say("Serious", "Ernst")),
        false => StatusStyle::Warn.badge(&language.say("Warning", "Warnung")),
    }
}

fn item(language: Language, finding: &Finding, address: Option<&str>) -> Html {
    html! {
        li {
            p.about {
                (severity_badge(language, finding))
                span.code.soft { (finding.code) }
                @if let Some(address) = address { a href=(address) { (language.say("View details", "Details anzeigen")) } }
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
