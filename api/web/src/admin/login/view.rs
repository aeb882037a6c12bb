//! The sign-in of administrators.

use maud::{Markup, html};
use tessera_api_http::language::Language;

use crate::components::{Form, field, hidden};

/// What the page shows.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Login<'a> {
    /// What was typed before.
    pub(crate) login: &'a str,
    /// Where to go afterwards.
    pub(crate) next: &'a str,
    /// Why the last attempt failed.
    pub(crate) problem: Option<Problem>,
}

/// Why nobody was signed in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Problem {
    /// Login or password are wrong; nobody learns which.
    Wrong,
    /// The code is wrong.
    WrongCode,
    /// The session was over.
    Ended,
}

impl Problem {
    const fn text(self, language: Language) -> &'static str {
        match self {
            Self::Wrong => language.say(
                "Login or password is wrong. Try again.",
                "Login oder Passwort stimmen nicht. Versuchen Sie es noch einmal.",
            ),
            Self::WrongCode => language.say(
                "That code was not right. Wait for the next one and try again.",
                "Der Code war nicht richtig. Warten Sie auf den nächsten und versuchen Sie es noch einmal.",
            ),
            Self::Ended => language.say(
                "You have been signed out. Sign in to go on.",
                "Sie wurden abgemeldet. Melden Sie sich an, um weiterzumachen.",
            ),
        }
    }
}

fn problem(language: Language, problem: Option<Problem>) -> Markup {
    html! { @if let Some(problem) = problem { p.problem role="alert" { (problem.text(language)) } } }
}

impl Login<'_> {
    /// Login and password.
    pub(crate) fn show(&self, language: Language) -> Markup {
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
                form.card.door method="post" action="/manage/login" {
                    (problem(language, self.problem))
                    (hidden("next", self.next))
                    (field("username", language.say("Login", "Login"), "", None, &name))
                    (field("password", language.say("Password", "Passwort"), "", None, &password))
                    button.button.main.wide { (language.say("Sign in", "Anmelden")) }
                }
            }
        }
    }
}

/// The second step: a code.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SecondPage<'a> {
    /// What the server says about the code to type.
    pub(crate) prompt: &'a str,
    /// Shows the server that the password was right.
    pub(crate) proof: &'a str,
    /// The challenge that is answered; may be empty.
    pub(crate) transaction: &'a str,
    /// Where to go afterwards.
    pub(crate) next: &'a str,
    /// Why the last attempt failed.
    pub(crate) problem: Option<Problem>,
}

impl SecondPage<'_> {
    /// The field for the code.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let content = html! {
            (problem(language, self.problem))
            (hidden("next", self.next))
            (hidden("proof", self.proof))
            (hidden("transaction", self.transaction))
            label.label for="code" { (language.say("Code of your token", "Code Ihres Tokens")) }
            div.try {
                input.input.digits #code name="code" inputmode="numeric" autocomplete="one-time-code" required autofocus;
                button.button.main { (language.say("Sign in", "Anmelden")) }
            }
        };
        html! {
            div.narrow {
                h1 { (language.say("Confirm that it is you", "Bestätigen Sie, dass Sie es sind")) }
                p.lead {
                    @if self.prompt.is_empty() { (language.say("Password accepted. One more step.", "Das Passwort stimmt. Noch ein Schritt.")) }
                    @else { (self.prompt) }
                }
                (Form { action: "/manage/login", csrf: "" }.around("card door", &content))
            }
        }
    }
}
