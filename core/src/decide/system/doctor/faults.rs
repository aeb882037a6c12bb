//! What the nodes have seen fail. Each reports its own observations, and any node can add them up.
//!
//! The fixes name nothing, because metrics carry them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::finding::{AffectedObject, Finding};
use crate::configuration::Configuration;
use crate::decide::system::sinks::cursor;
use crate::state::StateRead;
use crate::text::localized::text;

/// Fewer failures in a row may be a passing problem.
const FAILURES_MIN: u32 = 3;

/// Members exchange these by name, and ignore the ones that they do not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FaultKind {
    Startup,
    HttpsFiles,
    /// The subject is a node ID, and the cause both machines' addresses.
    Clone,
    Provider,
    RadiusClient,
    TokenRequests,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    pub kind: FaultKind,
    pub subject: String,
    /// The number of failures since the last success on that node.
    pub count: u32,
    pub cause: String,
}

/// Returns the problems of the members themselves. `faults` has each with the node that reports it.
#[must_use]
pub fn check_member_faults(faults: &[(u64, Fault)]) -> Vec<Finding> {
    let findings = faults.iter().filter_map(|(reporter, fault)| match fault.kind {
        FaultKind::Startup => Some(cannot_restart(*reporter, &fault.cause)),
        FaultKind::HttpsFiles => Some(https_files_unusable(*reporter, &fault.cause)),
        FaultKind::Clone => Some(cloned(fault.subject.parse().ok()?, &fault.cause)),
        FaultKind::Provider | FaultKind::RadiusClient | FaultKind::TokenRequests => None,
    });
    findings.collect()
}

pub(super) fn cannot_restart(node: u64, cause: &str) -> Finding {
    let message =
        text!("Node {node} could not restart: {cause}.", "Knoten {node} könnte nicht neu starten: {cause}.");
    let fix = text!(
        "Repair the file before you restart any node. `tessera server --check-config` checks it, if run as the service's user.",
        "Reparieren Sie die Datei, bevor Sie einen Knoten neu starten. `tessera server --check-config` prüft sie, als Dienstbenutzer ausgeführt."
    );
    Finding::serious("node_cannot_restart", message, fix).about(AffectedObject::Node, &[node])
}

pub(super) fn https_files_unusable(node: u64, cause: &str) -> Finding {
    let message = text!(
        "Node {node} cannot use its HTTPS certificate files, so clients will not trust it after a restart: {cause}.",
        "Knoten {node} kann seine HTTPS-Zertifikatsdateien nicht verwenden, daher vertrauen ihm Clients nach einem Neustart nicht: {cause}."
    );
    let fix = text!(
        "Install a valid certificate and its key, with owner `tessera` and mode 0600. With certbot, use the manual's deploy hook.",
        "Installieren Sie ein gültiges Zertifikat und seinen Schlüssel mit Besitzer `tessera` und Modus 0600. Nutzen Sie mit certbot den Deploy-Hook des Handbuchs."
    );
    Finding::serious("https_files_unusable", message, fix).about(AffectedObject::Node, &[node])
}

pub(super) fn cloned(node: u64, addresses: &str) -> Finding {
    let message = text!(
        "Two machines have answered as node {node} in the last minute: {addresses}.",
        "In der letzten Minute haben zwei Maschinen als Knoten {node} geantwortet: {addresses}."
    );
    let fix = text!(
        "Turn the copy off and wipe it. It can be either machine, because it takes over while the original is down. A new machine must join with its own ID.",
        "Schalten Sie die Kopie ab und löschen Sie ihre Daten. Sie kann jede der beiden sein, denn sie übernimmt, wenn das Original ausfällt. Eine neue Maschine muss mit eigener ID beitreten."
    );
    Finding::serious("node_cloned", message, fix).about(AffectedObject::Node, &[node])
}

/// Returns the providers, RADIUS clients and applications that keep failing.
#[must_use]
pub fn check_connection_faults(faults: &[(u64, Fault)]) -> Vec<Finding> {
    let mut totals = BTreeMap::<_, (u32, &str)>::new();
    for (_, fault) in faults {
        let (count, _) = totals.entry((fault.kind, &fault.subject)).or_insert((0, &fault.cause));
        *count = count.saturating_add(fault.count);
    }
    let repeated = totals.into_iter().filter(|(_, (count, _))| *count >= FAILURES_MIN);
    let findings = repeated.filter_map(|((kind, name), (_, cause))| match kind {
        FaultKind::Provider => Some(provider_failing(name)),
        FaultKind::RadiusClient => Some(radius_client_dropped(name, cause)),
        FaultKind::TokenRequests => Some(token_requests_failing(name, cause)),
        FaultKind::Startup | FaultKind::HttpsFiles | FaultKind::Clone => None,
    });
    findings.collect()
}

pub(super) fn provider_failing(name: &str) -> Finding {
    let message = text!(
        "The provider {name} keeps failing to send messages.",
        "Der Anbieter {name} kann wiederholt keine Nachrichten senden."
    );
    let fix = text!(
        "Test the provider to see the error. Then correct its settings, or its account and credit.",
        "Testen Sie den Anbieter, um den Fehler zu sehen. Korrigieren Sie dann seine Einstellungen oder Konto und Guthaben."
    );
    Finding::serious("provider_failing", message, fix).about(AffectedObject::Provider, &[name])
}

pub(super) fn radius_client_dropped(name: &str, cause: &str) -> Finding {
    let message = text!(
        "The requests of RADIUS client {name} get no reply: {cause}",
        "Die Anfragen des RADIUS-Clients {name} bleiben unbeantwortet: {cause}"
    );
    let fix = text!(
        "Give the device and Tessera the same shared secret and NAS-Identifier, and make the device send a Message-Authenticator.",
        "Tragen Sie im Gerät und in Tessera dasselbe Secret und denselben NAS-Identifier ein, und lassen Sie das Gerät einen Message-Authenticator senden."
    );
    Finding::serious("radius_client_dropped", message, fix).about(AffectedObject::RadiusClient, &[name])
}

pub(super) fn token_requests_failing(name: &str, cause: &str) -> Finding {
    let message = text!(
        "Users sign in to application {name}, but its token requests fail: {cause}.",
        "Benutzer melden sich bei {name} an, aber die Token-Anfragen der Anwendung scheitern: {cause}."
    );
    let fix = text!(
        "Correct the cause that `tessera doctor` names: an outdated client secret, a directory that is down, or unreadable groups, which `--claim-groups` avoids.",
        "Beheben Sie die Ursache, die `tessera doctor` nennt: ein veraltetes Client-Secret, ein ausgefallenes Verzeichnis oder unlesbare Gruppen, die `--claim-groups` umgeht."
    );
    Finding::serious("oidc_token_requests_failing", message, fix).about(AffectedObject::Application, &[name])
}

#[must_use]
pub fn check_sinks(state: &dyn StateRead, configuration: &Configuration) -> Vec<Finding> {
    let enabled = configuration.sinks.iter().filter(|(_, sink)| sink.is_enabled);
    let failing = enabled.filter(|(name, _)| cursor::read(state, name).failure.is_some());
    failing.map(|(name, _)| sink_failing(name.as_str())).collect()
}

pub(super) fn sink_failing(name: &str) -> Finding {
    let message = text!(
        "The last delivery to event sink {name} failed.",
        "Die letzte Zustellung an das Ereignisziel {name} ist fehlgeschlagen."
    );
    let fix = text!(
        "Correct the error that the list of sinks shows. Events wait until retention removes them from the audit log.",
        "Beheben Sie den Fehler aus der Liste der Ziele. Ereignisse warten, bis die Aufbewahrungsfrist sie aus dem Audit-Log entfernt."
    );
    Finding::warning("sink_failing", message, fix)
        .about(AffectedObject::Cluster, &[name])
        .with_command("tessera sink list")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_add_up_across_nodes() {
        let fault = |node, subject: &str, count| {
            (
                node,
                Fault { kind: FaultKind::Provider, subject: subject.to_owned(), count, cause: String::new() },
            )
        };
        let faults = [fault(1, "a", 2), fault(2, "a", 1), fault(2, "b", 2)];
        assert_eq!(check_connection_faults(&faults), [provider_failing("a")]);
        assert_eq!(check_member_faults(&faults), []);
    }
}
