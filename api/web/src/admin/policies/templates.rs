//! Templates for new policies. Each one opens a prefilled editor.

use maud::{Markup, html};
use tessera_api_http::language::Language;

use super::action_labels::action_sentence;
use super::view::NEW_POLICY_PATH;
use crate::components::form::url_encode;

/// Scope, actions, and an optional label that replaces the generated sentence.
type Template = (&'static str, &'static str, Option<[&'static str; 2]>);

/// A policy scope that the administrator can pick when no template fits.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scope {
    pub(crate) name: &'static str,
    pub(crate) action_count: usize,
}

const TOPICS: [([&str; 2], &[Template]); 4] = [
    (
        ["Login credentials", "Anmeldedaten"],
        &[
            ("authentication", "otppin=1", None),
            ("authentication", "otppin=0", None),
            ("authentication", "otppin=2", None),
            ("authentication", "otppin=3", None),
            (
                "authentication",
                "challenge_response=*",
                Some([
                    "First the PIN, then the code in a second step",
                    "Erst die PIN, dann der Code in einem zweiten Schritt",
                ]),
            ),
        ],
    ),
    (
        ["Access control", "Zugriff"],
        &[
            (
                "authorization",
                "authorize",
                Some(["Only certain users may log in", "Nur bestimmte Benutzer dürfen sich anmelden"]),
            ),
            ("authentication", "passthru", None),
            (
                "authentication",
                "lock_ends=15m",
                Some([
                    "Unlock tokens automatically after a delay",
                    "Token nach einer Wartezeit automatisch entsperren",
                ]),
            ),
        ],
    ),
    (
        ["Tokens and PINs", "Token und PINs"],
        &[
            ("enrollment", "maxtoken=3", Some(["Limit tokens per user", "Token pro Benutzer begrenzen"])),
            (
                "selfservice",
                "otp_pin_minlength=6, otp_pin_contents=n",
                Some(["Set PIN requirements", "PIN-Regeln festlegen"]),
            ),
            (
                "selfservice",
                "enrollTOTP, enrollFIDO2, enrollTAN, setOTPPIN, setDescription, verify, resync, reset, disable, delete, history, \
                 fresh_factor=5m",
                Some(["Let users set up their own tokens", "Benutzer richten ihre Token selbst ein"]),
            ),
            (
                "enrollment",
                "tokenlabel=<u>@<r>, tokenissuer=Tessera",
                Some(["Set the token label in the app", "Token-Namen in der App festlegen"]),
            ),
            (
                "enrollment",
                "autoassignment",
                Some([
                    "Assign tokens automatically on first use",
                    "Token bei der ersten Nutzung automatisch zuweisen",
                ]),
            ),
        ],
    ),
    (
        ["Administrators", "Administratoren"],
        &[
            (
                "admin",
                "show, userlist, reset, losttoken, setOTPPIN, resync, enable, disable",
                Some([
                    "Let the helpdesk unlock and replace tokens",
                    "Der Helpdesk entsperrt und ersetzt Token",
                ]),
            ),
            ("admin", "*", Some(["Grant full access to tokens", "Vollzugriff auf Token gewähren"])),
            (
                "system",
                "read, write",
                Some([
                    "Grant write access to settings and policies",
                    "Ändern von Einstellungen und Richtlinien erlauben",
                ]),
            ),
            ("audit", "view", Some(["Grant access to the audit log", "Zugriff auf das Audit-Log gewähren"])),
        ],
    ),
];

pub(crate) fn template_picker(language: Language, scopes: &[Scope], is_page: bool) -> Markup {
    let title = language.say("Choose a template", "Vorlage wählen");
    let say = |[english, german]: [&'static str; 2]| language.say(english, german);
    let label = |(scope, action, label): &Template| match label {
        Some(label) => say(*label).to_owned(),
        None => {
            let (name, value) = action.split_once('=').unwrap_or((action, "true"));
            action_sentence(language, scope, name, value)
        }
    };
    html! {
        div.rule.start {
            @if is_page { h1 { (title) } } @else { h2 { (title) } }
            div.halves {
                @for (topic, templates) in TOPICS {
                    section {
                        h3 { (say(topic)) }
                        ul.card.lines {
                            @for template in templates {
                                li { a href={ (NEW_POLICY_PATH) "?scope=" (template.0) "&do=" (url_encode(template.1)) } {
                                    (label(template)) } }
                            }
                        }
                    }
                }
            }
            section {
                h3 { (language.say("Or start from a scope", "Oder mit einem Bereich beginnen")) }
                p.scopes {
                    @for scope in scopes { a href={ (NEW_POLICY_PATH) "?scope=" (scope.name) } { span.code { (scope.name) } " " span.soft {
                        (scope.action_count) } } }
                }
            }
        }
    }
}
