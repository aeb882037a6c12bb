//! Tells users what to type at each of their applications, and offers recovery codes.

use tessera_core::audit::reason::FailureReason;
use tessera_core::decide::login::dry_run::{Acceptance, Outcome, Rejection};
use tessera_core::decide::selfservice::instructions::ShowInstructions;
use tessera_core::record::FirstFactor;
use tessera_core::user::ApplicationName;

use super::context::PortalContext;
use crate::prelude::*;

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
            let text = describe(self.language, outcome, &application.record.instructions);
            Some(html! { li.way { (Icon::LOCK) div { b { (application.title()) } p { (text) } } } })
        };
        Ok(html! {
            @if !applications.is_empty() {
                section.block {
                    h2 { (self.language.say(msg::portal_how_sign_in)) }
                    ul.card {
                        @for entry in applications.iter().filter_map(describe) { (entry) }
                    }
                }
            }
        })
    }

    /// With `or_new_ones`, also a user who has codes gets an offer, because they may not have saved them.
    pub(super) fn recovery_code_offer(&self, or_new_ones: bool) -> Html {
        let (account, viewer) = (&self.account, self.viewer());
        let has_codes = account.tokens.iter().any(|token| token.token_type == TokenType::Tan);
        let label = match has_codes {
            false => {
                (viewer.say(msg::portal_get_recovery_codes), viewer.say(msg::portal_each_replaces_phone_for))
            }
            true => {
                (viewer.say(msg::portal_get_new_recovery_codes), viewer.say(msg::portal_if_not_saved_them))
            }
        };
        html! {
            @if (or_new_ones || !has_codes) && !account.tokens.is_empty() && account.may_add(TokenType::Tan) {
                div.block { ul.offers { (viewer.menu_item(&self.flow.url("new/tan"), Some("begin"), Icon::LINES, label)) } }
            }
        }
    }
}

fn describe(language: Language, outcome: &Outcome, instructions: &str) -> String {
    let text = match outcome {
        Outcome::Accepted(_) | Outcome::Forwarded if !instructions.is_empty() => {
            return instructions.to_owned();
        }
        Outcome::Accepted(acceptance) => return factors(language, acceptance),
        Outcome::Forwarded => msg::portal_keep_signing_in_as,
        Outcome::Unknown(FailureReason::RadiusPushRequired | FailureReason::RadiusPapRequired) => {
            msg::portal_login_needs_push_approval
        }
        Outcome::Unknown(_) => msg::portal_access_cannot_checked_right,
        Outcome::Rejected(Rejection::Reason(FailureReason::TokenHasNoPin)) => msg::portal_need_pin_here_set,
        Outcome::Rejected(_) => msg::portal_none_sign_in_methods_works,
    };
    language.say(text).to_owned()
}

/// Names the factors, but not where to type them, because Tessera cannot know the client's form.
fn factors(language: Language, acceptance: &Acceptance) -> String {
    use TokenType::{Email, Fido2, Ocra2, Push, Qr, Sms, Tan, U2f, Voice};

    let first = match acceptance.first_factor {
        Some(FirstFactor::Password) => language.say(msg::portal_password),
        Some(FirstFactor::Pin) => language.say(msg::portal_pin),
        None if acceptance.factors == 2 => {
            return say!(language, portal_sign_in_with_passkey);
        }
        Some(FirstFactor::Application) | None => language.say(msg::portal_usual_sign_in),
    };
    // Recovery codes are named only if nothing else works.
    let second = match acceptance.methods.iter().min_by_key(|method| **method == Tan) {
        None => return say!(language, portal_use_first, first),
        Some(Push) => language.say(msg::portal_approval_on_phone),
        Some(Fido2 | U2f) => language.say(msg::portal_passkey),
        Some(Qr | Ocra2) => language.say(msg::portal_answer_from_app),
        Some(Sms | Email | Voice) => language.say(msg::portal_code_receive),
        Some(Tan) => language.say(msg::portal_recovery_code),
        Some(_) => language.say(msg::portal_code_from_app_or),
    };
    say!(language, portal_use_first_and_second, first, second)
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
            assert_eq!(describe(Language::En, &accepted, ""), expected);
            assert_eq!(describe(Language::En, &accepted, "Use both fields."), "Use both fields.");
        }
        let rejected = Outcome::Rejected(Rejection::Reason(FailureReason::TokenHasNoPin));
        assert!(describe(Language::En, &rejected, "Use both fields.").starts_with("You need a PIN"));
    }
}
