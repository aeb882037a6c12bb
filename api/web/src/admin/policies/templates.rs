//! Beginnings for new policies: what one wants, in words. Each leads to the form, filled in as far as that is known.

use maud::{Markup, html};
use tessera_api_http::language::Language;

use super::action_labels::action_sentence;
use super::view::NEW;
use crate::components::form::encoded;

/// A beginning: the scope, the actions, and words of its own if one sentence does not say it all.
type Template = (&'static str, &'static str, Option<[&'static str; 2]>);

/// A scope, as the last resort for what no beginning names.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scope {
    /// Its name.
    pub(crate) name: &'static str,
    /// How many actions it has.
    pub(crate) actions: usize,
}

const TOPICS: [([&str; 2], &[Template]); 4] = [
    (
        ["What people type when they log in", "Was man beim Anmelden eingibt"],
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
        ["Who is let in", "Wer hineinkommt"],
        &[
            (
                "authorization",
                "authorize",
                Some(["Only certain people may log in", "Nur bestimmte Personen dürfen sich anmelden"]),
            ),
            ("authentication", "passthru", None),
            (
                "authentication",
                "lock_ends=15m",
                Some([
                    "A locked token unlocks itself after a while",
                    "Ein gesperrtes Token entsperrt sich nach einer Weile",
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
                Some(["How many tokens somebody may have", "Wie viele Token jemand haben darf"]),
            ),
            (
                "selfservice",
                "otp_pin_minlength=6, otp_pin_contents=n",
                Some(["How a PIN has to look", "Wie eine PIN aussehen muss"]),
            ),
            (
                "selfservice",
                "enrollTOTP, enrollFIDO2, enrollTAN, setOTPPIN, setDescription, verify, resync, reset, disable, delete, history, \
                 fresh_factor=5m",
                Some(["People set up their own phone", "Jeder richtet das eigene Handy selbst ein"]),
            ),
            (
                "enrollment",
                "tokenlabel=<u>@<r>, tokenissuer=Tessera",
                Some(["How a token is called in the app", "Wie ein Token in der App heißt"]),
            ),
            (
                "enrollment",
                "autoassignment",
                Some([
                    "People get the token whose code they send",
                    "Jeder bekommt das Token, dessen Code er sendet",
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
                    "The helpdesk unlocks and replaces tokens",
                    "Der Helpdesk entsperrt und ersetzt Token",
                ]),
            ),
            (
                "admin",
                "*",
                Some(["Somebody may do everything with tokens", "Jemand darf alles mit Token tun"]),
            ),
            (
                "system",
                "read, write",
                Some([
                    "Somebody may change settings and policies",
                    "Jemand darf Einstellungen und Richtlinien ändern",
                ]),
            ),
            ("audit", "view", Some(["Somebody may see the audit trail", "Jemand darf das Protokoll sehen"])),
        ],
    ),
];

/// What a new policy can begin with.
pub(crate) fn start(language: Language, scopes: &[Scope], is_page: bool) -> Markup {
    let title = language.say("What do you want to lay down?", "Was möchten Sie festlegen?");
    let say = |[english, german]: [&'static str; 2]| language.say(english, german);
    let words = |(scope, action, words): &Template| match words {
        Some(words) => say(*words).to_owned(),
        None => {
            let (name, value) = action.split_once('=').unwrap_or((action, "true"));
            action_sentence(language, scope, name, value)
        }
    };
    html! {
        div.rule.start {
            @if is_page { h1 { (title) } } @else { h2 { (title) } }
            div.halves {
                @for (topic, beginnings) in TOPICS {
                    section {
                        h3 { (say(topic)) }
                        ul.card.lines {
                            @for beginning in beginnings {
                                li { a href={ (NEW) "?scope=" (beginning.0) "&do=" (encoded(beginning.1)) } {
                                    (words(beginning)) } }
                            }
                        }
                    }
                }
            }
            section {
                h3 { (language.say("Everything else, by LinOTP’s scopes", "Alles andere, nach den Bereichen von LinOTP")) }
                p.scopes {
                    @for scope in scopes { a href={ (NEW) "?scope=" (scope.name) } { span.code { (scope.name) } " " span.soft {
                        (scope.actions) } } }
                }
            }
        }
    }
}
