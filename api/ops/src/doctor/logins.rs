//! Messages for findings about who can log in, and how.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::doctor::{CheckConditions, LoginProblem};
use tessera_core::decide::system::issuer::IssuerProblem;
use tessera_core::text::shell::shell_quote;
use tessera_core::time::UnixMillis;
use tessera_core::user::{ApplicationName, PolicyName, RealmName};

use super::resolver::describe_namesakes;
use super::{AffectedObject, Description, names};
use crate::applications::issuer_texts;

/// Returns the warnings for the reply to a change of these policies.
pub async fn policy_warnings(call: &Call, policies: Vec<PolicyName>) -> Vec<String> {
    match call.run(CheckConditions::Stored(policies)).await {
        Ok(findings) => {
            let descriptions = findings.iter().map(|finding| super::describe(finding, Language::English));
            descriptions.map(|Description { message, fix, .. }| format!("{message} {fix}")).collect()
        }
        // The change has taken away the caller's permission.
        Err(Failure::Refused { .. } | Failure::Unaudited(_)) => Vec::new(),
        Err(_) => vec!["failed to check whom the policies match; run `tessera doctor`".to_owned()],
    }
}

#[expect(clippy::too_many_lines, reason = "a table of texts")]
pub(super) fn describe(language: Language, problem: &LoginProblem) -> Description {
    let (object, name, message, fix) = match problem {
        LoginProblem::RealmShutOut { realm, new_policy } => return describe_shut_out(language, realm, new_policy),
        LoginProblem::GracePeriod { application, until } => return describe_grace(language, application, *until),
        LoginProblem::Namesakes { resolver, others, users } => return describe_namesakes(language, resolver, others, *users),
        LoginProblem::MatchesNobody { policy, condition } => (
            AffectedObject::Policy,
            policy.as_str(),
            say!(language, "In policy {policy}, “{condition}” matches no user.", "In der Richtlinie {policy} trifft „{condition}“ auf keinen Benutzer zu."),
            language.say(
                "Check the name and the group's members. To select a group, write `group:NAME`.",
                "Prüfen Sie den Namen und die Mitglieder der Gruppe. Eine Gruppe wählen Sie mit `group:NAME`.",
            ),
        ),
        LoginProblem::Unchecked(resolver) => (
            AffectedObject::Resolver,
            resolver.as_str(),
            say!(language, "Resolver {resolver} did not list all users and groups, so the rules for them were not checked.",
                "Der Resolver {resolver} hat nicht alle Benutzer und Gruppen aufgelistet; die Regeln für sie wurden nicht geprüft."),
            language.say(
                "If this persists, test the resolver and check its size limit. For Entra ID, add the groups to `GROUP_NAMES`.",
                "Bleibt es dabei, testen Sie den Resolver und prüfen Sie sein Größenlimit. Tragen Sie bei Entra ID die Gruppen in `GROUP_NAMES` ein.",
            ),
        ),
        LoginProblem::NoConnection(application) => (
            AffectedObject::Application,
            application.as_str(),
            say!(language, "No one can log in at application {application}, because it has no key or RADIUS client.",
                "An der Anwendung {application} kann sich niemand anmelden, weil sie weder Schlüssel noch RADIUS-Client hat."),
            language.say(
                "Give it a key or a RADIUS client, or disable it.",
                "Geben Sie ihr einen Schlüssel oder einen RADIUS-Client, oder deaktivieren Sie sie.",
            ),
        ),
        LoginProblem::Issuer(application, problem) => return describe_issuer(language, application, problem),
        LoginProblem::NoOneTapPush(application) => (
            AffectedObject::Application,
            application.as_str(),
            say!(language, "Application {application} rejects users of the privacyIDEA Authenticator if its gateway sends no password.",
                "Die Anwendung {application} weist Benutzer des privacyIDEA Authenticators ab, wenn ihr Gateway kein Passwort sendet."),
            language.say(
                "For Remote Desktop Gateway, set `push_confirmation=plain` in a policy for its address.",
                "Setzen Sie für Remote Desktop Gateway `push_confirmation=plain` in einer Richtlinie für dessen Adresse.",
            ),
        ),
        LoginProblem::Autoenrollment { application, policy } => (
            AffectedObject::Application,
            application.as_str(),
            say!(language, "Under LinOTP's rules, policy {policy} lets a password alone enroll a token that application {application} accepts.",
                "Nach den Regeln von LinOTP genügt wegen der Richtlinie {policy} ein Passwort, um ein Token einzurichten, das die Anwendung {application} akzeptiert."),
            language.say(
                "Invite users instead of enrolling them at login, or remove the applications of type linotp.",
                "Laden Sie Benutzer ein, statt Token bei der Anmeldung einzurichten, oder löschen Sie die Anwendungen vom Typ linotp.",
            ),
        ),
        LoginProblem::RenamedGroup { application, old, new } => (
            AffectedObject::Application,
            application.as_str(),
            say!(language, "The group {old} is now called {new}, but application {application} still reserves the old name in its groups claim.",
                "Die Gruppe {old} heißt jetzt {new}, die Anwendung {application} reserviert im Claim groups aber noch den alten Namen."),
            language.say(
                "Select the group again by its new name, and check which name the client expects.",
                "Wählen Sie die Gruppe unter dem neuen Namen erneut aus, und prüfen Sie, welchen Namen der Client erwartet.",
            ),
        ),
        LoginProblem::EmptyGroup { application, group } => (
            AffectedObject::Application,
            application.as_str(),
            say!(language, "Application {application} uses the group {group}, which is empty, deleted or unreadable.",
                "Die Anwendung {application} verwendet die Gruppe {group}, die leer, gelöscht oder nicht lesbar ist."),
            language.say(
                "Add members or choose another group. If the group was recreated, select it by the ID from `tessera user groups`.",
                "Fügen Sie Mitglieder hinzu oder wählen Sie eine andere Gruppe. Eine neu angelegte Gruppe wählen Sie mit der ID aus `tessera user groups`.",
            ),
        ),
    };
    Description { object, names: names(&[name]), message, fix: fix.to_owned(), command: None }
}

fn describe_shut_out(language: Language, realm: &RealmName, new_policy: &PolicyName) -> Description {
    Description {
        object: AffectedObject::Realm,
        names: names(&[realm]),
        message: say!(
            language,
            "No user of realm {realm} can log in, because policies allow only certain logins and none covers it.",
            "Kein Benutzer des Realms {realm} kann sich anmelden: Richtlinien erlauben nur bestimmte Anmeldungen, und keine gilt für ihn."
        ),
        fix: say!(
            language,
            "Add a policy that allows this realm, or restrict logins with applications instead.",
            "Lassen Sie diesen Realm mit einer Richtlinie zu, oder beschränken Sie Anmeldungen stattdessen mit Anwendungen."
        ),
        command: Some(format!(
            "tessera policy set {new_policy} --scope authorization --action authorize --realm={}",
            shell_quote(realm.as_str())
        )),
    }
}

fn describe_grace(language: Language, application: &ApplicationName, until: UnixMillis) -> Description {
    let day = UnixMillis(until.0.saturating_sub(1)).format("%Y-%m-%d");
    Description {
        object: AffectedObject::Application,
        names: names(&[application]),
        message: say!(
            language,
            "Through {day}, application {application} admits users who have never enrolled without a second factor.",
            "Bis einschließlich {day} lässt die Anwendung {application} Benutzer, die noch nie einen zweiten Faktor hatten, ohne ihn zu."
        ),
        fix: say!(
            language,
            "Invite the remaining users, then end the grace period.",
            "Laden Sie die übrigen Benutzer ein, und beenden Sie dann die Übergangsfrist."
        ),
        command: None,
    }
}

fn describe_issuer(
    language: Language,
    application: &ApplicationName,
    problem: &IssuerProblem,
) -> Description {
    let (message, fix) = issuer_texts(problem, language);
    Description {
        object: AffectedObject::Application,
        names: names(&[application]),
        message: say!(language, "Application {application}: {message}", "Anwendung {application}: {message}"),
        fix: fix.to_owned(),
        command: None,
    }
}
