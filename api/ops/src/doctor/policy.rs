//! Messages for findings about policies.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::doctor::{PolicyRisk, SharedResolver};
use tessera_core::text::shell::shell_quote;
use tessera_core::user::PolicyName;

use super::{AffectedObject, Description};

/// A policy and its risky actions.
pub(super) struct RiskyPolicy<'a> {
    pub name: &'a PolicyName,
    pub actions: &'a [Box<str>],
    pub(crate) has_no_other_actions: bool,
}

impl RiskyPolicy<'_> {
    pub(super) fn describe(
        &self,
        language: Language,
        risk: &PolicyRisk,
        shared: Option<&SharedResolver>,
    ) -> Description {
        let (name, effect) = (self.name, describe_risk_effect(language, risk));
        let mut message = say!(language, "Policy {name} {effect}.", "Die Richtlinie {name} {effect}.");
        if let Some(SharedResolver { policy_realm, other_realm: other }) = shared {
            message.push_str(&say!(
                language,
                " It refers to realm {policy_realm}, so it also applies to users whose token is in realm {other}.",
                " Sie bezieht sich auf den Realm {policy_realm} und gilt daher auch für Benutzer, die ihr Token im Realm {other} haben."
            ));
        }
        let (fix, command) = self.fix(language, risk);
        Description { object: AffectedObject::Policy, names: vec![name.to_string()], message, fix, command }
    }

    fn fix(&self, language: Language, risk: &PolicyRisk) -> (String, Option<String>) {
        if let PolicyRisk::EnrollmentWithoutMfa { new_policy } = risk {
            let fix = language.say(
                "Require a second factor for self-service, and send new users a link with `tessera token invite`.",
                "Verlangen Sie im Self-Service einen zweiten Faktor, und senden Sie neuen Benutzern mit \
                 `tessera token invite` einen Link.",
            );
            let command = format!("tessera policy set {new_policy} --scope selfservice --action mfa_login");
            return (fix.to_owned(), Some(command));
        }
        let actions = self.actions.join(", ");
        // Never suggest deleting such a policy: a scope without policies is open to all administrators.
        if *risk == PolicyRisk::NoEffect {
            let fix = say!(
                language,
                "Correct or remove `{actions}`. To withhold an action, exclude the users from the policies that \
                 turn it on, as in `*, !bob`.",
                "Korrigieren oder entfernen Sie `{actions}`. Um eine Aktion zu entziehen, nehmen Sie die Benutzer \
                 aus den Richtlinien aus, die sie einschalten, etwa mit `*, !bob`.",
            );
            return (fix, None);
        }
        let is_rollout = matches!(
            risk,
            PolicyRisk::Passthru { .. } | PolicyRisk::Autoenrollment | PolicyRisk::SelfservicePassOnNoToken
        );
        let condition = match is_rollout {
            false if *risk == PolicyRisk::NondefaultOtpParameters => language.say(
                " unless all users have an app such as Aegis, FreeOTP or 2FAS",
                ", sofern nicht alle Benutzer eine App wie Aegis, FreeOTP oder 2FAS haben",
            ),
            true => language.say(" once its users have tokens", ", sobald ihre Benutzer Token haben"),
            false => "",
        };
        if self.has_no_other_actions {
            let command = format!("tessera policy delete {}", shell_quote(self.name.as_str()));
            return (
                say!(language, "Delete the policy{condition}.", "Löschen Sie die Richtlinie{condition}."),
                Some(command),
            );
        }
        let fix = say!(
            language,
            "Remove `{actions}` from the policy's actions{condition}.",
            "Entfernen Sie `{actions}` aus den Aktionen der Richtlinie{condition}."
        );
        (fix, None)
    }
}

/// Describes the effect of a risky policy, as text that completes the sentence "Policy X ...".
const fn describe_risk_effect(language: Language, risk: &PolicyRisk) -> &'static str {
    match risk {
        PolicyRisk::Passthru { .. } => language.say(
            "lets users without a token log in with their password alone",
            "erlaubt Benutzern ohne Token die Anmeldung allein mit dem Passwort",
        ),
        PolicyRisk::PassOnNoToken => language.say(
            "lets users without a token log in with any password",
            "erlaubt Benutzern ohne Token die Anmeldung mit beliebigem Passwort",
        ),
        PolicyRisk::Autoenrollment => language.say(
            "requires only a password to enroll a user's first token",
            "verlangt zum Einrichten des ersten Tokens nur das Passwort",
        ),
        PolicyRisk::AutoassignmentWithoutPassword => language.say(
            "lets anyone with an OTP from an unassigned token log in as any user without a token",
            "erlaubt jedem mit dem OTP eines freien Tokens die Anmeldung als beliebiger Benutzer ohne Token",
        ),
        PolicyRisk::SelfservicePassOnNoToken => language.say(
            "lets users without a token sign in to self-service with their password alone",
            "erlaubt Benutzern ohne Token die Anmeldung am Self-Service allein mit dem Passwort",
        ),
        PolicyRisk::EnrollmentWithoutMfa { .. } => language.say(
            "lets users enroll their first token with only a password, because self-service asks for no second factor",
            "verlangt für das erste Token nur das Passwort, weil der Self-Service keinen zweiten Faktor abfragt",
        ),
        PolicyRisk::StepUpDisabled { has_mfa_login: false } => language.say(
            "lets users change their tokens with only a password",
            "lässt Benutzer ihre Token allein mit dem Passwort ändern",
        ),
        PolicyRisk::StepUpDisabled { has_mfa_login: true } => language.say(
            "lets an open self-service session change tokens without recent verification",
            "erlaubt Token-Änderungen im Self-Service ohne erneute Abfrage des zweiten Faktors",
        ),
        PolicyRisk::StaticEnrollment => language.say(
            "lets users enroll a static password as a token",
            "lässt Benutzer ein Token einrichten, das nur aus einem festen Passwort besteht",
        ),
        PolicyRisk::NondefaultOtpParameters => language.say(
            "creates tokens for which Microsoft Authenticator and some other apps show wrong codes",
            "erzeugt Token, für die Microsoft Authenticator und einige andere Apps falsche Codes anzeigen",
        ),
        PolicyRisk::NoEffect => language.say("has values that neither allow nor prohibit anything", "enthält Werte, die nichts erlauben und nichts verbieten"),
        PolicyRisk::SharedPairingKey => language.say(
            "makes qr and push tokens share one server key, so pairing is protected only by the serial",
            "verwendet für QR- und Push-Token denselben Serverschlüssel, sodass nur die Seriennummer eine Kopplung schützt",
        ),
    }
}
