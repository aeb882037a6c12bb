//! Checks applications and RADIUS clients.

use super::finding::{AffectedObject, Finding};
use super::resolvers::unchecked;
use crate::configuration::Configuration;
use crate::configuration::application::Application;
use crate::context::Context;
use crate::decide::directory::groups;
use crate::decide::login::autoenroll::parse_types;
use crate::decide::system::issuer::{self, IssuerProblem};
use crate::decision::Stop;
use crate::policy::Scope;
use crate::policy::catalogue::authentication::PUSH_CONFIRMATION;
use crate::policy::catalogue::enrollment::{AUTOENROLLMENT, PUSH_APP};
use crate::record::Channel;
use crate::resolver::roster::Freshness;
use crate::text::localized::text;
use crate::text::shell::shell_quote;
use crate::time::UnixMillis;

pub(super) fn check(cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
    let configuration = cx.view.configuration();
    let mut findings = Vec::new();
    for application in configuration.applications.values().filter(|found| found.record.enabled) {
        let (name, record) = (application.name.as_str(), &application.record);
        findings.extend((!record.is_reachable()).then(|| no_connection(name)));
        findings.extend(issuer::check(cx, application)?.iter().map(|problem| issuer_problem(name, problem)));
        findings.extend(check_autoenrollment(&configuration, application));
        if application.is_push_only() && lacks_one_tap_push(&configuration, application) {
            findings.push(no_one_tap_push(name));
        }
        if let Some(until) = record.grace_until.filter(|until| cx.facts.now < *until) {
            findings.push(grace_period(name, until));
        }
        let Some(realm) =
            configuration.realms.get(&record.realm).filter(|_| record.all_groups().next().is_some())
        else {
            continue;
        };
        let list = groups::list(cx, &realm.resolvers, Freshness::BestEffort)?;
        let claimed = application.oidc().and_then(|client| client.options.claimed_groups.as_ref());
        let only_claimed = || claimed.into_iter().flatten().filter(|group| !record.groups.contains(group));
        for group in record.groups.iter().filter(|_| application.oidc().is_some()).chain(only_claimed()) {
            let renamed =
                list.get(group).filter(|listed| !listed.group.name.eq_ignore_ascii_case(&group.name));
            findings.extend(renamed.map(|listed| renamed_group(name, &group.name, &listed.group.name)));
        }
        let empty =
            record.groups.iter().filter(|group| list.get(group).is_none_or(|listed| listed.members == 0));
        for group in empty.chain(only_claimed().filter(|group| list.get(group).is_none())) {
            let is_known = list.is_complete_for(&group.resolver);
            findings.push(if is_known { empty_group(name, &group.name) } else { unchecked(&group.resolver) });
        }
    }
    Ok(findings)
}

pub(super) fn no_connection(application: &str) -> Finding {
    let message = text!(
        "No one can log in at application {application}, because it has no key or RADIUS client.",
        "An der Anwendung {application} kann sich niemand anmelden, weil sie weder Schlüssel noch RADIUS-Client hat."
    );
    let fix = text!(
        "Give it a key or a RADIUS client, or disable it.",
        "Geben Sie ihr einen Schlüssel oder einen RADIUS-Client, oder deaktivieren Sie sie."
    );
    Finding::warning("application_without_connection", message, fix)
        .about(AffectedObject::Application, &[application])
}

pub(super) fn issuer_problem(application: &str, problem: &IssuerProblem) -> Finding {
    let (code, message, fix) = problem.describe();
    let message =
        text!("Application {application}: {message}", "Anwendung {application}: {message}", message);
    Finding::warning(code, message, fix).about(AffectedObject::Application, &[application])
}

pub(super) fn grace_period(application: &str, until: UnixMillis) -> Finding {
    let day = UnixMillis(until.0.saturating_sub(1)).format("%F");
    let message = text!(
        "Through {day}, application {application} admits users who have never enrolled without a second factor.",
        "Bis einschließlich {day} lässt die Anwendung {application} Benutzer, die noch nie einen zweiten Faktor hatten, ohne ihn zu."
    );
    let fix = text!(
        "Invite the remaining users, then end the grace period.",
        "Laden Sie die übrigen Benutzer ein, und beenden Sie dann die Übergangsfrist."
    );
    Finding::warning("application_grace_period", message, fix)
        .about(AffectedObject::Application, &[application])
}

pub(super) fn renamed_group(application: &str, old: &str, new: &str) -> Finding {
    let message = text!(
        "The group {old} is now called {new}, but application {application} still reserves the old name in its groups claim.",
        "Die Gruppe {old} heißt jetzt {new}, die Anwendung {application} reserviert im Claim groups aber noch den alten Namen."
    );
    let fix = text!(
        "Select the group again by its new name, and check which name the client expects.",
        "Wählen Sie die Gruppe unter dem neuen Namen erneut aus, und prüfen Sie, welchen Namen der Client erwartet."
    );
    Finding::warning("oidc_group_renamed", message, fix).about(AffectedObject::Application, &[application])
}

pub(super) fn empty_group(application: &str, group: &str) -> Finding {
    let message = text!(
        "Application {application} uses the group {group}, which is empty, deleted or unreadable.",
        "Die Anwendung {application} verwendet die Gruppe {group}, die leer, gelöscht oder nicht lesbar ist."
    );
    let fix = text!(
        "Add members or choose another group. If the group was recreated, select it by the ID from `tessera user groups`.",
        "Fügen Sie Mitglieder hinzu oder wählen Sie eine andere Gruppe. Eine neu angelegte Gruppe wählen Sie mit der ID aus `tessera user groups`."
    );
    Finding::warning("application_group_empty", message, fix)
        .about(AffectedObject::Application, &[application])
}

fn lacks_one_tap_push(configuration: &Configuration, Application { record, .. }: &Application) -> bool {
    // LinOTP's app always takes one tap.
    if !configuration.policies.may_set(PUSH_APP.scope, PUSH_APP.name)
        && !configuration.providers_of(Channel::Push).names.is_empty()
    {
        return false;
    }
    let gateways = configuration
        .radius_clients
        .iter()
        .filter(|client| record.connection.radius_clients.contains(&client.name));
    gateways.flat_map(|client| &client.networks).any(|network| {
        !configuration.policies.active().any(|policy| {
            policy
                .explicit_value(&PUSH_CONFIRMATION)
                .is_some_and(|words| words.0.first().is_some_and(|word| &**word == "plain"))
                && policy.realm().specificity(record.realm.as_str()).is_some()
                && policy.may_match_network(network)
        })
    })
}

pub(super) fn no_one_tap_push(application: &str) -> Finding {
    let message = text!(
        "Application {application} rejects users of the privacyIDEA Authenticator if its gateway sends no password.",
        "Die Anwendung {application} weist Benutzer des privacyIDEA Authenticators ab, wenn ihr Gateway kein Passwort sendet."
    );
    let fix = text!(
        "For Remote Desktop Gateway, set `push_confirmation=plain` in a policy for its address.",
        "Setzen Sie für Remote Desktop Gateway `push_confirmation=plain` in einer Richtlinie für dessen Adresse."
    );
    Finding::warning("application_push_confirmation", message, fix)
        .about(AffectedObject::Application, &[application])
}

fn check_autoenrollment(configuration: &Configuration, application: &Application) -> Vec<Finding> {
    if application.record.is_linotp() || !configuration.has_linotp_callers() {
        return Vec::new();
    }
    let policies = configuration.policies.active().filter(|policy| {
        let methods = policy.explicit_value(&AUTOENROLLMENT).and_then(|list| parse_types(&list));
        policy.realm().specificity(application.record.realm.as_str()).is_some()
            && methods.into_iter().flatten().any(|method| application.allows_method(method))
    });
    policies.map(|policy| autoenrollment(application.name.as_str(), policy.name.as_str())).collect()
}

pub(super) fn autoenrollment(application: &str, policy: &str) -> Finding {
    let message = text!(
        "Under LinOTP's rules, policy {policy} lets a password alone enroll a token that application {application} accepts.",
        "Nach den Regeln von LinOTP genügt wegen der Richtlinie {policy} ein Passwort, um ein Token einzurichten, das die Anwendung {application} akzeptiert."
    );
    let fix = text!(
        "Invite users instead of enrolling them at login, or remove the applications of type linotp.",
        "Laden Sie Benutzer ein, statt Token bei der Anmeldung einzurichten, oder löschen Sie die Anwendungen vom Typ linotp."
    );
    Finding::warning("application_autoenrollment", message, fix)
        .about(AffectedObject::Application, &[application])
}

pub(super) fn self_enrolled_passkeys(configuration: &Configuration) -> impl Iterator<Item = Finding> {
    let is_allowed = configuration
        .policies
        .active()
        .any(|policy| policy.scope == Some(Scope::Selfservice) && policy.grants("enrollFIDO2"));
    let applications = configuration.applications.values();
    applications
        .filter(move |application| is_allowed && application.record.enabled && application.demands_passkeys())
        .map(|application| phishable_first_passkey(application.name.as_str()))
}

pub(super) fn phishable_first_passkey(application: &str) -> Finding {
    let message = text!(
        "Application {application} accepts only passkeys, but users can add their first one with a method that can be phished.",
        "Die Anwendung {application} akzeptiert nur Passkeys, aber Benutzer können ihren ersten mit einer Methode hinzufügen, die nicht vor Phishing schützt."
    );
    let fix = text!(
        "After the rollout, remove enrollFIDO2 from the selfservice policies, and invite new users.",
        "Entfernen Sie nach dem Rollout enrollFIDO2 aus den selfservice-Richtlinien und laden Sie neue Benutzer ein."
    );
    Finding::warning("passkeys_self_enrolled", message, fix)
        .about(AffectedObject::Application, &[application])
}

/// TLS clients are exempt, since TLS authenticates packets.
pub(super) fn unsigned_radius_clients(configuration: &Configuration) -> impl Iterator<Item = Finding> {
    let clients = configuration.radius_clients.iter();
    clients
        .filter(|client| client.record.allows_unsigned && client.certificate().is_none())
        .map(|client| unsigned_radius(client.name.as_str()))
}

pub(super) fn unsigned_radius(client: &str) -> Finding {
    let message = text!(
        "RADIUS client {client} may send requests without a Message-Authenticator, so an attacker on the network can \
         forge an Access-Accept (Blast-RADIUS).",
        "Der RADIUS-Client {client} darf Anfragen ohne Message-Authenticator senden; ein Angreifer im Netz kann daher \
         ein Access-Accept fälschen (Blast-RADIUS)."
    );
    let fix = text!(
        "Enable the Message-Authenticator on the device, then require it.",
        "Aktivieren Sie den Message-Authenticator am Gerät und erzwingen Sie ihn anschließend."
    );
    Finding::serious("radius_unsigned", message, fix)
        .about(AffectedObject::RadiusClient, &[client])
        .with_command(format!("tessera radius client set {} --allow-unsigned=false", shell_quote(client)))
}
