//! Templates for new policies. Each one opens a prefilled editor.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_core::policy::Scope;
use tessera_core::policy::catalogue::definitions;

use super::NEW_POLICY_PATH;
use super::action_labels::action_sentence;
use super::model::Policy;
use crate::components::form::url_encode;

/// Scope, actions, and optionally a policy name with the English and German title. Without those, the actions provide
/// the name and title.
type Template = (&'static str, &'static str, Option<[&'static str; 3]>);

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
                    "two_step_login",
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
                Some([
                    "allowed_users",
                    "Only certain users may log in",
                    "Nur bestimmte Benutzer dürfen sich anmelden",
                ]),
            ),
            ("authentication", "passthru", None),
            (
                "authentication",
                "lock_ends=15m",
                Some([
                    "automatic_unlock",
                    "Unlock tokens automatically after a delay",
                    "Token nach einer Wartezeit automatisch entsperren",
                ]),
            ),
        ],
    ),
    (
        ["Tokens and PINs", "Token und PINs"],
        &[
            (
                "enrollment",
                "maxtoken=3",
                Some(["token_limit", "Limit tokens per user", "Token pro Benutzer begrenzen"]),
            ),
            (
                "selfservice",
                "otp_pin_minlength=6, otp_pin_contents=n",
                Some(["pin_requirements", "Set PIN requirements", "PIN-Regeln festlegen"]),
            ),
            (
                "enrollment",
                "tokenlabel=<u>@<r>, tokenissuer=Tessera",
                Some(["token_label", "Set the token label in the app", "Token-Namen in der App festlegen"]),
            ),
            (
                "enrollment",
                "autoassignment",
                Some([
                    "automatic_assignment",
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
                "*",
                Some(["token_access", "Grant full access to tokens", "Vollzugriff auf Token gewähren"]),
            ),
            (
                "system",
                "read, write",
                Some([
                    "settings_access",
                    "Grant write access to settings and policies",
                    "Ändern von Einstellungen und Richtlinien erlauben",
                ]),
            ),
            (
                "audit",
                "view",
                Some([
                    "audit_log_access",
                    "Grant access to the audit log",
                    "Zugriff auf das Audit-Log gewähren",
                ]),
            ),
        ],
    ),
];

fn templates_in(scope: &str) -> impl Iterator<Item = (&'static str, [&'static str; 3])> {
    let all = TOPICS.into_iter().flat_map(|(_, templates)| templates);
    all.filter(move |template| template.0 == scope)
        .filter_map(|(_, actions, names)| Some((*actions, (*names)?)))
}

/// Returns the text from which the name of a new policy is derived.
pub(super) fn policy_name<'a>(scope: &str, actions: &'a str) -> &'a str {
    templates_in(scope).find(|(known, _)| *known == actions).map_or(actions, |(_, [name, ..])| name)
}

/// Returns the title of the template whose name and actions a policy still has.
pub(super) fn title(language: Language, policy: &Policy) -> Option<&'static str> {
    let enabled = || policy.actions.iter().filter(|(_, value)| value != "false").map(|(key, _)| key.as_str());
    let (_, [_, english, german]) = templates_in(&policy.scope).find(|(actions, [name, ..])| {
        policy.name.starts_with(name)
            && actions.split(", ").filter_map(|item| item.split('=').next()).eq(enabled())
    })?;
    Some(language.say(english, german))
}

pub(crate) fn template_picker(language: Language, is_page: bool) -> Html {
    let scopes = Scope::ALL.map(|scope| (scope.name(), definitions(scope).count()));
    let title = language.say("Choose a template", "Vorlage wählen");
    let say = |[english, german]: [&'static str; 2]| language.say(english, german);
    let label = |(scope, action, label): &Template| match label {
        Some([_, english, german]) => say([english, german]).to_owned(),
        None => {
            let (name, value) = action.split_once('=').unwrap_or((action, "true"));
            action_sentence(language, scope, name, value)
        }
    };
    html! {
        div.rule.start {
            @if is_page { h1 { (title) } } @else { h2 { (title) } }
            ul.card.lines {
                li { a href="/manage/applications" { (say(["Choose who may log in to a VPN or another application", "Festlegen, wer VPN oder andere Anwendungen nutzen darf"])) } }
                li { a href="/manage/administrators?ask=add" { (say(["Add a help desk or another administrator", "Helpdesk oder weiteren Administrator anlegen"])) } }
                li { a href="/manage/self-service" { (say(["Let users set up their own tokens", "Benutzer richten ihre Token selbst ein"])) } }
            }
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
                    @for (name, action_count) in scopes.iter().filter(|(_, count)| *count > 0) {
                        a href={ (NEW_POLICY_PATH) "?scope=" (name) } { span.code { (name) } " " span.soft { (action_count) } }
                    }
                }
            }
        }
    }
}
