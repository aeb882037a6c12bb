//! Describes the outcome of a login's dry run.

use tessera_core::audit::reason::FailureReason;
use tessera_core::context::assumption::TokenlessRule;
use tessera_core::decide::login::dry_run::{Acceptance, Outcome, Rejection};
use tessera_core::record::{FirstFactor, TokenType};
use tessera_core::user::ApplicationName;
use tessera_proto::ExpectedLogin;
use tessera_texts::{Language, msg, say};

use crate::audit::labels::reason_label;

/// Returns a sentence without a final stop.
#[must_use]
pub fn describe(outcome: &Outcome, language: Language) -> String {
    match outcome {
        Outcome::Accepted(acceptance) => {
            let (what, why) = (credentials(acceptance, language), circumstance(acceptance, language));
            say!(language, login_can_log_in_what, what, why)
        }
        Outcome::Rejected(rejection) => {
            say!(language, login_rejected_rejection, rejection = rejection_text(rejection, language))
        }
        Outcome::Forwarded => language.say(msg::login_another_server_checks_factors).to_owned(),
        Outcome::Unknown(FailureReason::ClientNotAuthorized) => {
            language.say(msg::login_depends_on_clients_address).to_owned()
        }
        Outcome::Unknown(FailureReason::RadiusPushRequired) => {
            say!(language, login_rejected_if_gateway_sends, value = "push_confirmation=plain")
        }
        Outcome::Unknown(FailureReason::RadiusPapRequired) => {
            language.say(msg::login_rejected_if_gateway_sends_no).to_owned()
        }
        Outcome::Unknown(cause) => {
            say!(language, login_unknown_cause, cause = reason_label(language, *cause))
        }
    }
}

#[must_use]
pub fn rejection_text(rejection: &Rejection, language: Language) -> String {
    match rejection {
        Rejection::Reason(reason) => reason_label(language, *reason).to_owned(),
        Rejection::Error(refusal) => language.localize(&refusal.into()),
    }
}

const fn credentials(acceptance: &Acceptance, language: Language) -> &'static str {
    let text = match (acceptance.first_factor, acceptance.factors) {
        (_, 0) => msg::login_without_any_check,
        (None, 2) => msg::login_with_passkey_but_not,
        (None, _) => msg::login_with_token_alone,
        (Some(FirstFactor::Password), 1) => msg::login_without_second_factor_by,
        (Some(FirstFactor::Pin), 1) => msg::login_without_second_factor_by_pin,
        (Some(FirstFactor::Application), 1) => msg::login_without_second_factor,
        (Some(FirstFactor::Password), _) => msg::login_with_password_and_second,
        (Some(FirstFactor::Pin), _) => msg::login_with_pin_and_second,
        (Some(FirstFactor::Application), _) => msg::login_with_second_factor_application,
    };
    language.say(text)
}

fn circumstance(acceptance: &Acceptance, language: Language) -> &'static str {
    match acceptance.rule {
        Some(TokenlessRule::Assignment | TokenlessRule::AssignmentByCode) => {
            language.say(msg::login_any_unassigned_token)
        }
        Some(TokenlessRule::Enrollment) => language.say(msg::login_enrolls_token),
        Some(TokenlessRule::GracePeriod) => language.say(msg::login_grace_period),
        _ if acceptance.factors == 2 && acceptance.methods == [TokenType::Pw] => {
            language.say(msg::login_temporary_password)
        }
        _ => "",
    }
}

#[must_use]
pub fn expected_login(application: Option<&ApplicationName>, outcome: &Outcome) -> ExpectedLogin {
    let (result, reason, acceptance) = match outcome {
        Outcome::Accepted(acceptance) => ("accepted", None, Some(acceptance)),
        Outcome::Rejected(Rejection::Reason(reason)) => ("rejected", Some(reason.code()), None),
        Outcome::Rejected(Rejection::Error(_)) => ("rejected", None, None),
        Outcome::Forwarded => ("forwarded", None, None),
        Outcome::Unknown(cause) => ("unknown", Some(cause.code()), None),
    };
    ExpectedLogin {
        application: application.map(ToString::to_string),
        result: result.to_owned(),
        reason: reason.map(str::to_owned),
        first_factor: acceptance.and_then(|found| found.first_factor).map(|factor| factor.name().to_owned()),
        methods: acceptance
            .iter()
            .flat_map(|found| &found.methods)
            .map(|method| method.name().to_owned())
            .collect(),
        factors: acceptance.map(|found| found.factors),
        message: describe(outcome, Language::En),
    }
}
