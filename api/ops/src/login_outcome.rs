//! Describes the outcome of a login's dry run.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::audit::reason::FailureReason;
use tessera_core::context::assumption::TokenlessRule;
use tessera_core::decide::login::dry_run::{Acceptance, Outcome, Rejection};
use tessera_core::record::{FirstFactor, TokenType};
use tessera_core::user::ApplicationName;

use crate::audit::labels::reason_label;

/// Returns a sentence without a final stop.
#[must_use]
pub fn describe(outcome: &Outcome, language: Language) -> String {
    match outcome {
        Outcome::Accepted(acceptance) => {
            let (what, why) = (credentials(acceptance, language), circumstance(acceptance, language));
            say!(language, "Can log in {what}{why}", "Anmeldung {what}{why}")
        }
        Outcome::Rejected(rejection) => {
            say!(language, "Rejected: {0}", "Abgelehnt: {0}", rejection_text(rejection, language))
        }
        Outcome::Forwarded => language
            .say("Another server checks the factors", "Ein anderer Server prüft die Faktoren")
            .to_owned(),
        Outcome::Unknown(FailureReason::ClientNotAuthorized) => {
            language.say("Depends on the client's address", "Hängt von der Adresse des Clients ab").to_owned()
        }
        Outcome::Unknown(FailureReason::RadiusPushRequired) => say!(
            language,
            "Rejected if the gateway sends no password: that needs a push token and {0}",
            "Abgelehnt, wenn das Gateway kein Passwort sendet: Dafür sind ein Push-Token und {0} nötig",
            "push_confirmation=plain"
        ),
        Outcome::Unknown(FailureReason::RadiusPapRequired) => language
            .say(
                "Rejected if the gateway sends no password, and otherwise forwarded",
                "Abgelehnt, wenn das Gateway kein Passwort sendet, sonst weitergeleitet",
            )
            .to_owned(),
        Outcome::Unknown(cause) => {
            say!(language, "Unknown: {0}", "Unbekannt: {0}", reason_label(language, *cause))
        }
    }
}

#[must_use]
pub fn rejection_text(rejection: &Rejection, language: Language) -> String {
    match rejection {
        Rejection::Reason(reason) => reason_label(language, *reason).to_owned(),
        Rejection::Error(refusal) => refusal.to_string(),
    }
}

const fn credentials(acceptance: &Acceptance, language: Language) -> &'static str {
    let (english, german) = match (acceptance.first_factor, acceptance.factors) {
        (_, 0) => ("without any check", "ohne jede Prüfung"),
        (None, 2) => {
            ("with a passkey, but not with the password", "mit Passkey, aber nicht mit dem Passwort")
        }
        (None, _) => ("with the token alone", "nur mit dem Token"),
        (Some(FirstFactor::Password), 1) => {
            ("without a second factor, by password", "ohne zweiten Faktor, mit Passwort")
        }
        (Some(FirstFactor::Pin), 1) => ("without a second factor, by PIN", "ohne zweiten Faktor, mit PIN"),
        (Some(FirstFactor::Application), 1) => ("without a second factor", "ohne zweiten Faktor"),
        (Some(FirstFactor::Password), _) => {
            ("with password and second factor", "mit Passwort und zweitem Faktor")
        }
        (Some(FirstFactor::Pin), _) => ("with PIN and second factor", "mit PIN und zweitem Faktor"),
        (Some(FirstFactor::Application), _) => (
            "with a second factor; the application checks the first",
            "mit zweitem Faktor; den ersten prüft die Anwendung",
        ),
    };
    language.say(english, german)
}

fn circumstance(acceptance: &Acceptance, language: Language) -> &'static str {
    match acceptance.rule {
        Some(TokenlessRule::Assignment | TokenlessRule::AssignmentByCode) => {
            language.say(" (any unassigned token)", " (beliebiges freies Token)")
        }
        Some(TokenlessRule::Enrollment) => language.say(" (enrolls a token)", " (richtet ein Token ein)"),
        Some(TokenlessRule::GracePeriod) => language.say(" (grace period)", " (Übergangsfrist)"),
        _ if acceptance.factors == 2 && acceptance.methods == [TokenType::Pw] => {
            language.say(" (temporary password)", " (vorläufiges Passwort)")
        }
        _ => "",
    }
}

/// What a login with correct credentials would lead to.
#[derive(Serialize, JsonSchema)]
pub struct ExpectedLogin {
    /// `null` for a client that belongs to no application.
    application: Option<String>,
    /// `accepted`, `rejected`, `forwarded` or `unknown`.
    result: &'static str,
    /// The reason code that the audit log would show.
    reason: Option<&'static str>,
    /// `password`, `pin` or `application`.
    first_factor: Option<&'static str>,
    /// The types of the accepted tokens.
    methods: Vec<&'static str>,
    /// The fewest factors with which the user is accepted.
    factors: Option<u8>,
    message: String,
}

impl ExpectedLogin {
    #[must_use]
    pub fn new(application: Option<&ApplicationName>, outcome: &Outcome) -> Self {
        let (result, reason, acceptance) = match outcome {
            Outcome::Accepted(acceptance) => ("accepted", None, Some(acceptance)),
            Outcome::Rejected(Rejection::Reason(reason)) => ("rejected", Some(reason.code()), None),
            Outcome::Rejected(Rejection::Error(_)) => ("rejected", None, None),
            Outcome::Forwarded => ("forwarded", None, None),
            Outcome::Unknown(cause) => ("unknown", Some(cause.code()), None),
        };
        Self {
            application: application.map(ToString::to_string),
            result,
            reason,
            first_factor: acceptance.and_then(|found| found.first_factor).map(FirstFactor::name),
            methods: acceptance.iter().flat_map(|found| &found.methods).map(|method| method.name()).collect(),
            factors: acceptance.map(|found| found.factors),
            message: describe(outcome, Language::English),
        }
    }
}
