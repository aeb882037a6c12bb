//! Renders configuration and cluster findings, each with its fix.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::settings::view::Tab;
use crate::components::status::StatusStyle;
use crate::components::{Note, Tone};

#[derive(Clone, Debug)]
pub(crate) struct Finding {
    /// The check's code, as listed in the documentation.
    pub(crate) code: &'static str,
    pub(crate) is_serious: bool,
    pub(crate) message: String,
    /// How to fix the finding. Commands are enclosed in backticks.
    pub(crate) fix: String,
    pub(crate) command: Option<String>,
    pub(crate) address: Option<String>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct DoctorPage<'a> {
    /// Serious findings come first.
    pub(crate) findings: &'a [Finding],
}

impl DoctorPage<'_> {
    pub(crate) fn render(self, language: Language) -> Markup {
        html! {
            div.work.person.settings {
                div.head { h1 { (Tab::Doctor.name(language)) } }
                (Tab::Doctor.links(language))
                (self.summary(language))
                @if !self.findings.is_empty() {
                    ul.card.findings { @for finding in self.findings { (finding.render(language)) } }
                }
            }
        }
    }

    fn summary(self, language: Language) -> Markup {
        let serious = self.findings.iter().filter(|finding| finding.is_serious).count();
        let (tone, title, text) = if serious > 0 {
            let text = language.say(
                "A serious finding means that the second factor can be bypassed, or that logins are about to fail.",
                "Ein ernster Befund heißt: Der zweite Faktor lässt sich umgehen, oder Anmeldungen drohen auszufallen.",
            );
            (
                Tone::Error,
                say!(language, "Fix the serious findings first.", "Beheben Sie zuerst die ernsten Befunde."),
                text,
            )
        } else if self.findings.is_empty() {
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
}

impl Finding {
    fn render(&self, language: Language) -> Markup {
        let severity = match self.is_serious {
            true => StatusStyle::Error.badge(&language.say("Serious", "Ernst")),
            false => StatusStyle::Warn.badge(&language.say("Warning", "Warnung")),
        };
        html! {
            li {
                p.about {
                    (severity)
                    span.code.soft { (self.code) }
                    @if let Some(address) = &self.address { a href=(address) { (language.say("View details", "Details anzeigen")) } }
                }
                h3 { (self.message) }
                p {
                    @for (position, piece) in self.fix.split('`').enumerate() {
                        @if position.is_multiple_of(2) { (piece) } @else { code { (piece) } }
                    }
                }
                @if let Some(command) = &self.command { pre { code { (command) } } }
            }
        }
    }
}
