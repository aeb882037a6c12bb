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

use super::context::PortalContext;
use crate::components::Icon;

/// Where the code goes, relative to the password or PIN.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CodePosition {
    Before,
    After,
    NextPage,
}

impl PortalContext {
    /// Renders nothing for a user without applications.
    pub(super) async fn instructions(&self, call: &Call) -> Result<Html, Failure> {
        let configuration = call.shared.node.configuration();
        if configuration.applications.is_empty() {
            return Ok(html! {});
        }
        let applications = call.run_in_session("context", ShowInstructions).await?;
        let position = |name: &str| match configuration.oidc_application(name) {
            Some(_) => CodePosition::NextPage,
            None if configuration.settings.prepends_pin() => CodePosition::After,
            None => CodePosition::Before,
        };
        Ok(html! {
            @if !applications.is_empty() {
                section.block {
                    h2 { (self.language.say("How to sign in", "So melden Sie sich an")) }
                    ul.card {
                        @for (name, outcome) in &applications {
                            li.way { (Icon::Lock) div { b { (name.as_str()) } p { (describe(self.language, outcome, position(name.as_str()))) } } }
                        }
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
                div.block { ul.offers { (viewer.menu_item("/selfservice/new/tan", Some("begin"), Icon::Lines, label)) } }
            }
        }
    }
}

fn describe(language: Language, outcome: &Outcome, position: CodePosition) -> String {
    let (english, german) = match outcome {
        Outcome::Accepted(acceptance) => return steps(language, acceptance, position),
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

fn steps(language: Language, acceptance: &Acceptance, position: CodePosition) -> String {
    let secret = match acceptance.first_factor {
        Some(FirstFactor::Password) => Some(language.say("your password", "Ihr Passwort")),
        Some(FirstFactor::Pin) => Some(language.say("your PIN", "Ihre PIN")),
        None if acceptance.factors == 2 => {
            return say!(language, "Sign in with your passkey.", "Melden Sie sich mit Ihrem Passkey an.");
        }
        Some(FirstFactor::Application) | None => None,
    };
    let first = match secret {
        Some(secret) => say!(language, "Type {secret}.", "Geben Sie {secret} ein."),
        None => language.say("Sign in as usual.", "Melden Sie sich wie gewohnt an.").to_owned(),
    };
    // Recovery codes are described only if nothing else works.
    let methods = acceptance.methods.iter();
    let Some(method) = methods.min_by_key(|method| **method == TokenType::Tan) else { return first };
    let second = match (
        separate_step(language, *method),
        secret.filter(|_| position != CodePosition::NextPage),
    ) {
        (Some(step), _) => step,
        (None, None) => language.say(
            "When asked for a code, type only the code.",
            "Wenn Sie nach einem Code gefragt werden, geben Sie nur den Code ein.",
        ),
        (None, Some(secret)) if position == CodePosition::After => {
            return say!(
                language,
                "Type {secret} and then the code, in the same field and without a space.",
                "Geben Sie {secret} und direkt dahinter den Code ein, im selben Feld und ohne Leerzeichen."
            );
        }
        (None, Some(secret)) => {
            return say!(
                language,
                "Type the code and then {secret}, in the same field and without a space.",
                "Geben Sie den Code und direkt dahinter {secret} ein, im selben Feld und ohne Leerzeichen."
            );
        }
    };
    format!("{first} {second}")
}

/// Returns `None` for a method whose code can be typed at once.
fn separate_step(language: Language, method: TokenType) -> Option<&'static str> {
    use TokenType::{Email, Fido2, Ocra2, Push, Qr, Sms, U2f, Voice};

    let steps: [(&[TokenType], _, _); 4] = [
        (
            &[Push],
            "Then approve the request on your phone.",
            "Bestätigen Sie dann die Anfrage auf Ihrem Handy.",
        ),
        (&[Fido2, U2f], "Then use your passkey.", "Verwenden Sie dann Ihren Passkey."),
        (
            &[Qr, Ocra2],
            "Then answer the request with your app.",
            "Beantworten Sie dann die Anfrage mit Ihrer App.",
        ),
        (
            &[Sms, Email, Voice],
            "Then type the code that you receive.",
            "Geben Sie dann den Code ein, den Sie erhalten.",
        ),
    ];
    steps
        .into_iter()
        .find(|(methods, ..)| methods.contains(&method))
        .map(|(_, english, german)| language.say(english, german))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_follow_the_first_factor_and_the_method() {
        use CodePosition::{After, Before, NextPage};
        use FirstFactor::{Application, Password, Pin};
        use TokenType::{Push, Tan, Totp};

        for (first_factor, methods, position, start) in [
            (Password, vec![Totp], After, "Type your password and then the code,"),
            (Password, vec![Totp], NextPage, "Type your password. When asked for a code, type only"),
            (Pin, vec![Totp], Before, "Type the code and then your PIN,"),
            (Application, vec![Totp], After, "Sign in as usual. When asked for a code, type only"),
            (Password, vec![Tan, Push], After, "Type your password. Then approve"),
        ] {
            let acceptance = Acceptance { first_factor: Some(first_factor), methods, factors: 2, rule: None };
            let text = steps(Language::English, &acceptance, position);
            assert!(text.starts_with(start), "{text}");
        }
    }
}
