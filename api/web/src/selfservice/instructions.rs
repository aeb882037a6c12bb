//! Tells users what to type at each of their applications, and offers recovery codes.

use maud::{Html, html};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::audit::reason::FailureReason;
use tessera_core::decide::login::dry_run::{Acceptance, Outcome, Rejection};
use tessera_core::decide::selfservice::instructions::ShowInstructions;
use tessera_core::record::{FirstFactor, TokenType};
use tessera_core::user::ApplicationName;

use super::context::PortalContext;
use crate::components::Icon;

impl PortalContext {
    /// Renders nothing for a user without applications.
    pub(super) async fn instructions(&self, call: &Call) -> Result<Html, Failure> {
        let configuration = call.shared.node.configuration();
        if configuration.applications.is_empty() {
            return Ok(html! {});
        }
        let applications = call.run_in_session("context", ShowInstructions).await?;
        let describe = |(name, outcome): &(ApplicationName, Outcome)| {
            let application = configuration.application(name)?;
            let text = describe(self.language, outcome, &application.record.wording.instructions);
            Some(html! { li.way { (Icon::Lock) div { b { (application.title()) } p { (text) } } } })
        };
        Ok(html! {
            @if !applications.is_empty() {
                section.block {
                    h2 { (self.language.say("How to sign in", "So melden Sie sich an")) }
                    ul.card {
                        @for entry in applications.iter().filter_map(describe) { (entry) }
                    }
                }
            }
        })
    }

    pub(super) fn recovery_code_offer(&self) -> Html {
        let (account, viewer) = (&self.account, self.viewer());
        let has_codes = account.tokens.iter().any(|token| token.token_type == TokenType::Tan);
        let label = (
            viewer.say("Get recovery codes", "Notfallcodes erzeugen"),
            viewer.say(
                "Each replaces your phone for one sign-in",
                "Jeder ersetzt Ihr Handy bei einer Anmeldung",
            ),
        );
        html! {
            @if !has_codes && !account.tokens.is_empty() && account.may_add(TokenType::Tan) {
                div.block { ul.offers { (viewer.menu_item(&self.flow.url("new/tan"), Some("begin"), Icon::Lines, label)) } }
            }
        }
    }
}

fn describe(language: Language, outcome: &Outcome, instructions: &str) -> String {
    let (english, german) = match outcome {
        Outcome::Accepted(_) | Outcome::Forwarded if !instructions.is_empty() => {
            return instructions.to_owned();
        }
        Outcome::Accepted(acceptance) => return factors(language, acceptance),
        Outcome::Forwarded => ("Keep signing in as before.", "Melden Sie sich weiter wie bisher an."),
        Outcome::Unknown(FailureReason::RadiusPushRequired | FailureReason::RadiusPapRequired) => (
            "This login needs push approval on your phone. If no request arrives, contact your help desk.",
            "Diese Anmeldung bestätigen Sie per Push. Kommt keine Anfrage an, wenden Sie sich an Ihren Helpdesk.",
        ),
        Outcome::Unknown(_) => (
            "Your access cannot be checked right now. Try again later.",
            "Ihr Zugang lässt sich gerade nicht prüfen. Versuchen Sie es später erneut.",
        ),
        Outcome::Rejected(Rejection::Reason(FailureReason::TokenHasNoPin)) => (
            "You need a PIN here. Set one in this portal, or ask your help desk.",
            "Hier benötigen Sie eine PIN. Legen Sie sie in diesem Portal fest, oder fragen Sie Ihren Helpdesk.",
        ),
        Outcome::Rejected(_) => (
            "None of your sign-in methods works here. Add another, or ask your help desk.",
            "Hier funktioniert keine Ihrer Anmeldemethoden. Fügen Sie eine weitere hinzu, oder fragen Sie Ihren Helpdesk.",
        ),
    };
    language.say(english, german).to_owned()
}

/// Names the factors, but not where to type them, because Tessera cannot know the client's form.
fn factors(language: Language, acceptance: &Acceptance) -> String {
    use TokenType::{Email, Fido2, Ocra2, Push, Qr, Sms, Tan, U2f, Voice};

    let first = match acceptance.first_factor {
        Some(FirstFactor::Password) => language.say("your password", "Ihr Passwort"),
        Some(FirstFactor::Pin) => language.say("your PIN", "Ihre PIN"),
        None if acceptance.factors == 2 => {
            return say!(language, "Sign in with your passkey.", "Melden Sie sich mit Ihrem Passkey an.");
        }
        Some(FirstFactor::Application) | None => {
            language.say("your usual sign-in", "Ihre gewohnte Anmeldung")
        }
    };
    // Recovery codes are named only if nothing else works.
    let second = match acceptance.methods.iter().min_by_key(|method| **method == Tan) {
        None => return say!(language, "Use {first}.", "Verwenden Sie {first}."),
        Some(Push) => language.say("the approval on your phone", "die Bestätigung auf Ihrem Handy"),
        Some(Fido2 | U2f) => language.say("your passkey", "Ihren Passkey"),
        Some(Qr | Ocra2) => language.say("the answer from your app", "die Antwort Ihrer App"),
        Some(Sms | Email | Voice) => language.say("the code that you receive", "den Code, den Sie erhalten"),
        Some(Tan) => language.say("a recovery code", "einen Notfallcode"),
        Some(_) => language.say("the code from your app or token", "den Code aus Ihrer App oder Ihrem Token"),
    };
    say!(language, "Use {first} and {second}.", "Verwenden Sie {first} und {second}.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_administrators_sentence_replaces_the_factors_but_no_rejection() {
        use FirstFactor::{Application, Password, Pin};
        use TokenType::{Push, Tan, Totp};

        for (first_factor, methods, expected) in [
            (Password, vec![Totp], "Use your password and the code from your app or token."),
            (Pin, vec![], "Use your PIN."),
            (Application, vec![Tan], "Use your usual sign-in and a recovery code."),
            (Password, vec![Tan, Push], "Use your password and the approval on your phone."),
        ] {
            let accepted = Outcome::Accepted(Acceptance {
                first_factor: Some(first_factor),
                methods,
                factors: 2,
                rule: None,
            });
            assert_eq!(describe(Language::English, &accepted, ""), expected);
            assert_eq!(describe(Language::English, &accepted, "Use both fields."), "Use both fields.");
        }
        let rejected = Outcome::Rejected(Rejection::Reason(FailureReason::TokenHasNoPin));
        assert!(describe(Language::English, &rejected, "Use both fields.").starts_with("You need a PIN"));
    }
}
