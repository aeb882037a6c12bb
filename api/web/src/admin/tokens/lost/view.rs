//! Renders the form for a lost device, and its temporary replacement.

use std::num::NonZeroU32;

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::params::Params;
use tessera_api_http::say;
use tessera_core::decide::tokens::losttoken::Replacement;
use tessera_core::decide::tokens::losttoken::{DEFAULT_MAX_LOGINS, DEFAULT_VALID_HOURS};
use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::time::UnixMillis;

use crate::components::form::{alert, dialog_buttons, dropdown};
use crate::components::token::{TokenTypeLabel, state_badge};
use crate::components::{Form, Note, Tone, button, copyable_secret, field, hidden_input};

pub(super) const fn title(language: Language) -> &'static str {
    language.say("Lost device", "Verlorenes Gerät")
}

pub(super) struct Method<'a> {
    pub(super) token: &'a TokenRow,
    pub(super) kind: TokenTypeLabel,
    pub(super) is_selected: bool,
}

pub(super) struct LostForm<'a> {
    pub(super) owner: &'a str,
    pub(super) methods: Vec<Method<'a>>,
    /// The submitted choices.
    pub(super) params: &'a Params,
    pub(super) problem: Option<String>,
    pub(super) may_enroll: bool,
    pub(super) has_public_url: bool,
    pub(super) opened_at: UnixMillis,
    pub(super) back: &'a str,
    pub(super) csrf: &'a str,
}

impl LostForm<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        let content = html! {
            (alert(self.problem.as_deref()))
            // With these, a repeated submission is recognized.
            (hidden_input("opened_at", &self.opened_at.0.to_string()))
            @for Method { token, .. } in self.methods.iter().filter(|method| method.token.state == TokenState::Pending) {
                (hidden_input("pending[]", token.serial.as_str()))
            }
            fieldset.stack {
                legend.label { (language.say("Which methods were on the device?", "Welche Methoden waren auf dem Gerät?")) }
                @for Method { token, kind, is_selected } in &self.methods {
                    label.tick {
                        input type="checkbox" name="lost[]" value=(token.serial.as_str()) checked[*is_selected];
                        span {
                            (kind.name(language)) " "
                            span.soft { (token.serial.as_str()) @if !token.description.is_empty() { " · " (token.description) } }
                            @if !token.active { " " (state_badge(language, token.state)) }
                        }
                    }
                }
                p.soft.small { (language.say("They stop working immediately, and the user is signed out of the portal. Deselect a hardware token that the user still has.",
                    "Sie werden sofort deaktiviert, und der Benutzer wird vom Portal abgemeldet. Wählen Sie ein Hardware-Token ab, das der Benutzer noch hat.")) }
            }
            (self.replacement(language))
            (self.limits(language))
            (dialog_buttons(language, "main", "lost", language.say("Confirm the loss", "Verlust bestätigen"), self.back))
        };
        html! {
            div.work.undo {
                div { h1 { (title(language)) } p.soft { (self.owner) } }
                (Form { action: "", csrf: self.csrf }.wrap("card stack", &content))
            }
        }
    }

    fn choice(&self, name: &str, options: &[(&str, &str)], default: &str) -> Html {
        dropdown(name, options, self.params.text(name).unwrap_or(default))
    }

    fn replacement(&self, language: Language) -> Html {
        let link = ("link", language.say("Send an enrollment link", "Einrichtungslink senden"));
        let mut options = Vec::from_iter((self.may_enroll && self.has_public_url).then_some(link));
        options.extend([
            ("password", language.say("Temporary password", "Vorläufiges Passwort")),
            ("sms", language.say("Temporary codes by SMS", "Vorläufig Codes per SMS")),
            ("email", language.say("Temporary codes by email", "Vorläufig Codes per E-Mail")),
            ("none", language.say("No replacement", "Kein Ersatz")),
        ]);
        let mut help = vec![language.say(
            "Make sure that the lost device no longer receives the user’s email or SMS.",
            "Stellen Sie sicher, dass das verlorene Gerät keine E-Mails oder SMS mehr empfängt.",
        )];
        help.extend((!self.has_public_url).then_some(language.say(
            "Enrollment links need a public URL, which an Owner sets under Self-service.",
            "Einrichtungslinks brauchen eine öffentliche URL. Ein Inhaber legt sie unter Self-Service fest.",
        )));
        field(
            "type",
            language.say("Replacement", "Ersatz"),
            &help.join(" "),
            None,
            &self.choice("type", &options, ""),
        )
    }

    fn limits(&self, language: Language) -> Html {
        let periods = [
            ("1", language.say("1 hour", "1 Stunde")),
            ("24", language.say("1 day", "1 Tag")),
            ("72", language.say("3 days", "3 Tage")),
            ("240", language.say("10 days", "10 Tage")),
        ];
        let counts = ["1", "3", "10", "100"].map(|count| (count, count));
        html! {
            fieldset.stack {
                legend.label { (language.say("Limits for a temporary password or codes", "Limits für vorläufige Passwörter und Codes")) }
                div.pair {
                    (field("valid_hours", language.say("Valid for at most", "Höchstens gültig für"), "", None, &self.choice("valid_hours", &periods, &DEFAULT_VALID_HOURS.to_string())))
                    (field("max_logins", language.say("Number of logins", "Anzahl der Anmeldungen"), "", None, &self.choice("max_logins", &counts, &DEFAULT_MAX_LOGINS.to_string())))
                }
            }
        }
    }
}

/// Renders the temporary replacement. Its password is shown only once.
pub(super) fn replacement_page(
    language: Language,
    replacement: &Replacement,
    until: &str,
    max_logins: Option<NonZeroU32>,
    back: &str,
) -> Html {
    let (serial, is_password) = (&replacement.serial, replacement.token_type == "pw");
    let limit = match max_logins.map(NonZeroU32::get) {
        None => String::new(),
        Some(1) => language.say(", for one login", ", für eine Anmeldung").to_owned(),
        Some(count) => say!(language, ", for {count} logins", ", für {count} Anmeldungen"),
    };
    let text = if is_password {
        say!(
            language,
            "This password replaces the code until {until}{limit} (temporary token {serial}). It will not be shown again.",
            "Dieses Passwort ersetzt den Code bis {until}{limit} (Token {serial}). Es wird nur einmal angezeigt."
        )
    } else {
        say!(
            language,
            "Codes will be sent to the user until {until}{limit} (temporary token {serial}).",
            "Bis {until} werden stattdessen Codes gesendet{limit} (Token {serial})."
        )
    };
    let summary = language.say("The lost methods are disabled", "Die verlorenen Methoden sind deaktiviert");
    html! {
        div.work.person {
            h1 { (title(language)) }
            (Note { tone: Tone::Success, title: summary, text: &text, buttons: None }.banner())
            @if is_password { (copyable_secret(language, replacement.password.expose())) }
            p { (button("main", back, None, language.say("Done", "Fertig"))) }
        }
    }
}
