//! Renders the administrator sign-in pages.

use maud::{Markup, html};
use tessera_api_http::language::Language;

use crate::components::{Form, field, hidden_input};

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LoginPage<'a> {
    pub(crate) login: &'a str,
    pub(crate) next: &'a str,
    pub(crate) problem: Option<Problem>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Problem {
    /// The username or password is wrong. The page does not reveal which.
    WrongCredentials,
    WrongCode,
    Outage,
    NoToken,
    SessionExpired,
    /// A form was submitted after the session had ended.
    ExpiredOnSubmit,
}

impl Problem {
    const fn text(self, language: Language) -> &'static str {
        match self {
            Self::WrongCredentials => language.say(
                "Incorrect username or password. Try again.",
                "Benutzername oder Passwort ist falsch. Versuchen Sie es erneut.",
            ),
            Self::WrongCode => language.say(
                "Incorrect code. Wait for the next one and try again.",
                "Der Code ist falsch. Warten Sie auf den nächsten und versuchen Sie es erneut.",
            ),
            Self::Outage => language.say(
                "Your details could not be checked because a service is unavailable. Try again later.",
                "Ihre Angaben konnten nicht geprüft werden, weil ein Dienst nicht verfügbar ist. Versuchen Sie es später erneut.",
            ),
            Self::NoToken => language.say(
                "You need a token to sign in. Ask an Owner to enroll one for you.",
                "Zur Anmeldung brauchen Sie ein Token. Bitten Sie einen Inhaber, eines für Sie einzurichten.",
            ),
            Self::ExpiredOnSubmit => language.say(
                "You have been signed out, so nothing was saved. Sign in and try again.",
                "Sie wurden abgemeldet, daher wurde nichts gespeichert. Melden Sie sich an und versuchen Sie es erneut.",
            ),
            Self::SessionExpired => language.say(
                "You have been signed out. Sign in to continue.",
                "Sie wurden abgemeldet. Melden Sie sich an, um fortzufahren.",
            ),
        }
    }
}

fn problem(language: Language, problem: Option<Problem>) -> Markup {
    html! { @if let Some(problem) = problem { p.problem role="alert" { (problem.text(language)) } } }
}

impl LoginPage<'_> {
    pub(crate) fn render(&self, language: Language) -> Markup {
        let name = html! {
            input.input type="text" name="username" id="username" value=(self.login) autocomplete="username"
                autocapitalize="none" spellcheck="false" required autofocus[self.login.is_empty()];
        };
        let password = html! {
            input.input type="password" name="password" id="password" autocomplete="current-password" required
                autofocus[!self.login.is_empty()];
        };
        html! {
            div.narrow {
                h1 { (language.say("Administration", "Verwaltung")) }
                form.card.form-card method="post" action="/manage/login" {
                    (problem(language, self.problem))
                    (hidden_input("next", self.next))
                    (field("username", language.say("Username", "Benutzername"), "", None, &name))
                    (field("password", language.say("Password", "Passwort"), "", None, &password))
                    button.button.main.wide { (language.say("Sign in", "Anmelden")) }
                }
            }
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct SecondFactorPage<'a> {
    pub(crate) prompt: &'a str,
    /// Proves that the password step succeeded.
    pub(crate) proof: &'a str,
    /// The transaction ID of the challenge; may be empty.
    pub(crate) transaction: &'a str,
    pub(crate) next: &'a str,
    pub(crate) problem: Option<Problem>,
}

impl SecondFactorPage<'_> {
    pub(crate) fn render(&self, language: Language) -> Markup {
        let content = html! {
            (problem(language, self.problem))
            (hidden_input("next", self.next))
            (hidden_input("proof", self.proof))
            (hidden_input("transaction", self.transaction))
            label.label for="code" { (language.say("Code from your token", "Code Ihres Tokens")) }
            div.try {
                input.input.digits #code name="code" inputmode="numeric" autocomplete="one-time-code" required autofocus;
                button.button.main { (language.say("Sign in", "Anmelden")) }
            }
        };
        html! {
            div.narrow {
                h1 { (language.say("Verify your identity", "Bestätigen Sie, dass Sie es sind")) }
                p.lead {
                    @if self.prompt.is_empty() { (language.say("Password accepted. One more step.", "Das Passwort stimmt. Noch ein Schritt.")) }
                    @else { (self.prompt) }
                }
                (Form { action: "/manage/login", csrf: "" }.wrap("card form-card", &content))
            }
        }
    }
}
