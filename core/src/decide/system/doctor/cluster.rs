//! Checks cluster members, certificates and backups.

use std::collections::{BTreeMap, BTreeSet};

use super::audit_log;
use super::certificates::{self, CertificateExpiry};
use super::finding::{AffectedObject, Finding};
use crate::audit::AuditProblem;
use crate::text::localized::{Text, node_list, text};
use crate::text::url::Url;
use crate::time::UnixMillis;

/// A backup older than this is reported. It is the limit of the alert `TesseraBackupTooOld` too.
const BACKUP_AGE_HOURS_MAX: u64 = 36;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeFacts {
    pub id: u64,
    pub is_voter: bool,
    pub is_reachable: bool,
    /// The URL that clients use to reach the node.
    pub url: String,
    pub certificates: CertificateExpiry,
    /// A hash of the name of the HTTPS certificate's issuer, if the node reports one.
    pub https_issuer: Option<String>,
    /// A hash of each key of `node.toml` that must be equal on all nodes, as far as the node reports them.
    pub shared_keys: BTreeMap<String, String>,
    /// `None` if the node does not report it.
    pub key_file: Option<KeyFileState>,
    pub audit_problem: Option<AuditProblem>,
}

/// What a node found when it last loaded its cluster key file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyFileState {
    Plain,
    /// Plain, although the node is configured to use an HSM or KMS.
    AwaitingWrap,
    Wrapped,
    Unreadable,
}

/// The cluster status as seen by one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterFacts {
    pub now: UnixMillis,
    pub nodes: Vec<NodeFacts>,
    /// Number of additional voters that can fail without losing quorum.
    pub spare_voters: usize,
    /// Time of the most recent verified backup.
    pub last_backup: Option<UnixMillis>,
    /// The nodes on whose machines backups are scheduled.
    pub backup_nodes: BTreeSet<u64>,
}

/// Checks transport, certificates, backups and redundancy.
#[must_use]
pub fn check_cluster(cluster: &ClusterFacts) -> Vec<Finding> {
    let mut findings = Vec::from_iter(check_transport(&cluster.nodes));
    let audit_finding = |node: &NodeFacts| Some(audit_log::problem(node.id, node.audit_problem?));
    findings.extend(cluster.nodes.iter().filter_map(audit_finding));
    let expiries = cluster.nodes.iter().map(|node| (node.id, node.certificates));
    findings.extend(certificates::check(expiries, cluster.now));
    // A client that trusts one issuer cannot fail over to a node of another.
    let issuers = differing(&cluster.nodes, |node| node.https_issuer.as_ref());
    findings.extend(issuers.map(|(nodes, other)| issuers_differ(&nodes, other)));
    for key in cluster.nodes.iter().flat_map(|node| node.shared_keys.keys()).collect::<BTreeSet<_>>() {
        let values = differing(&cluster.nodes, |node| node.shared_keys.get(key));
        findings.extend(values.map(|(nodes, other)| settings_differ(&nodes, key, other)));
    }
    findings.extend(key_file_findings(&cluster.nodes));
    if cluster.last_backup.is_none_or(|at| at.plus_seconds(BACKUP_AGE_HOURS_MAX * 3600) < cluster.now) {
        findings.push(no_recent_backup(cluster.last_backup));
    }
    let takes_backups = |node: &NodeFacts| node.is_reachable && cluster.backup_nodes.contains(&node.id);
    if !cluster.backup_nodes.is_empty() && !cluster.nodes.iter().any(takes_backups) {
        findings.push(backup_nodes_lost(&Vec::from_iter(cluster.backup_nodes.iter().copied())));
    }
    let mut unreachable: Vec<&NodeFacts> = cluster.nodes.iter().filter(|node| !node.is_reachable).collect();
    if cluster.spare_voters == 0 {
        let voters = cluster.nodes.iter().filter(|node| node.is_voter).count();
        let lost: Vec<u64> = unreachable.iter().filter(|node| node.is_voter).map(|node| node.id).collect();
        findings.push(no_spare_voter(voters, &lost));
        unreachable.retain(|node| !node.is_voter);
    }
    if !unreachable.is_empty() {
        findings.push(nodes_unreachable(&Vec::from_iter(unreachable.iter().map(|node| node.id))));
    }
    findings
}

/// Reports nodes whose public URL uses plain HTTP. The listener is not checked, because a proxy may terminate TLS.
fn check_transport(nodes: &[NodeFacts]) -> Option<Finding> {
    let urls = nodes.iter().filter_map(|node| Some((node.id, Url::parse(&node.url)?)));
    let plain: Vec<_> = urls.filter(|(_, url)| url.scheme == "http").collect();
    let ids: Vec<u64> = plain.iter().map(|(id, _)| *id).collect();
    (!ids.is_empty()).then(|| plain_http(&ids).serious_if(plain.iter().any(|(_, url)| !url.is_loopback())))
}

pub(super) fn plain_http(nodes: &[u64]) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(
        "Clients reach {node_names} over plain HTTP, which exposes passwords, OTPs and sessions.",
        "Clients erreichen {node_names} über unverschlüsseltes HTTP; Passwörter, OTPs und Sitzungen sind mitlesbar.",
        node_names
    );
    let fix = text!(
        "Set http.certificate_file and http.private_key_file, or put a TLS proxy in front; then restart each node with an \
         https:// address in http.url.",
        "Setzen Sie http.certificate_file und http.private_key_file, oder schalten Sie einen TLS-Proxy davor; starten Sie \
         dann jeden Knoten mit einer https://-Adresse in http.url neu."
    );
    Finding::warning("plain_http", message, fix).about(AffectedObject::Node, nodes)
}

/// Returns the nodes whose value differs from that of the first node that reports one, and that node.
fn differing<'a>(
    nodes: &'a [NodeFacts],
    value: impl Fn(&'a NodeFacts) -> Option<&'a String>,
) -> Option<(Vec<u64>, u64)> {
    let mut values = nodes.iter().filter_map(|node| Some((node.id, value(node)?)));
    let (other, first) = values.next()?;
    let nodes: Vec<u64> = values.filter(|(_, value)| *value != first).map(|(id, _)| id).collect();
    (!nodes.is_empty()).then_some((nodes, other))
}

pub(super) fn issuers_differ(nodes: &[u64], other: u64) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(
        "The HTTPS certificate on {node_names} has another issuer than that on node {other}, so clients may be unable to fail over.",
        "Das HTTPS-Zertifikat auf {node_names} hat einen anderen Aussteller als das auf Knoten {other}. Clients können daher womöglich nicht ausweichen.",
        node_names
    );
    let fix = text!(
        "Install a certificate from the same CA on every node, in `http.certificate_file` and `http.private_key_file`.",
        "Installieren Sie auf jedem Knoten ein Zertifikat derselben CA, in `http.certificate_file` und `http.private_key_file`."
    );
    Finding::warning("https_issuers_differ", message, fix).about(AffectedObject::Node, nodes)
}

pub(super) fn settings_differ(nodes: &[u64], key: &str, other: u64) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(
        "`{key}` on {node_names} differs from that on node {other}, so a request's result depends on the node that gets it.",
        "`{key}` auf {node_names} weicht von Knoten {other} ab. Das Ergebnis einer Anfrage hängt daher vom Knoten ab.",
        node_names
    );
    let fix = text!(
        "Set the same value in `node.toml` on every node, and restart the nodes that you changed.",
        "Setzen Sie in `node.toml` auf jedem Knoten denselben Wert und starten Sie die geänderten Knoten neu."
    );
    Finding::warning("node_settings_differ", message, fix).about(AffectedObject::Node, nodes)
}

/// A plain key file is reported only if the cluster uses wrapping, which a single plain copy defeats.
fn key_file_findings(nodes: &[NodeFacts]) -> impl Iterator<Item = Finding> {
    use KeyFileState::{AwaitingWrap, Plain, Unreadable, Wrapped};
    let nodes_with = |states: &[KeyFileState]| {
        let matching = nodes.iter().filter(|node| node.key_file.is_some_and(|state| states.contains(&state)));
        let ids: Vec<u64> = matching.map(|node| node.id).collect();
        (!ids.is_empty()).then_some(ids)
    };
    let plain = nodes_with(&[Wrapped, AwaitingWrap]).and_then(|_| nodes_with(&[Plain, AwaitingWrap]));
    let unreadable = nodes_with(&[Unreadable]).map(|ids| key_file_unreadable(&ids));
    unreadable.into_iter().chain(plain.map(|ids| key_file_not_wrapped(&ids)))
}

pub(super) fn key_file_unreadable(nodes: &[u64]) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(
        "The cluster key file cannot be loaded on {node_names}. Logins still work, but a restart would fail.",
        "Die Schlüsseldatei lässt sich auf {node_names} nicht laden. Anmeldungen funktionieren weiter, aber ein \
         Neustart würde fehlschlagen.",
        node_names
    );
    let fix = text!(
        "The node's log gives the cause. Restore the file, or the node's access to the HSM or KMS.",
        "Das Log des Knotens nennt die Ursache. Stellen Sie die Datei oder den Zugriff auf das HSM oder KMS wieder her."
    );
    Finding::serious("key_file_unreadable", message, fix).about(AffectedObject::Node, nodes)
}

pub(super) fn key_file_not_wrapped(nodes: &[u64]) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(
        "The cluster key is stored unencrypted on {node_names}, although the cluster uses an HSM or KMS.",
        "Der Clusterschlüssel liegt auf {node_names} unverschlüsselt, obwohl der Cluster ein HSM oder KMS verwendet.",
        node_names
    );
    let fix = text!(
        "On each of these nodes, configure [key_wrap] and run `tessera key wrap`. Then rotate the key.",
        "Konfigurieren Sie auf jedem dieser Knoten [key_wrap] und führen Sie `tessera key wrap` aus. Wechseln Sie \
         danach den Schlüssel."
    );
    Finding::warning("key_file_not_wrapped", message, fix).about(AffectedObject::Node, nodes)
}

pub(super) fn no_recent_backup(last: Option<UnixMillis>) -> Finding {
    let message = match last.map(|at| at.format("%F")) {
        Some(date) => text!(
            "The last verified backup was taken on {date}, more than {BACKUP_AGE_HOURS_MAX} hours ago.",
            "Die letzte geprüfte Sicherung ist vom {date} und damit älter als {BACKUP_AGE_HOURS_MAX} Stunden."
        ),
        None => text!("The cluster has no verified backup.", "Der Cluster hat keine geprüfte Sicherung."),
    };
    let fix = text!(
        "Run `sudo tessera backup enable`, or check `journalctl -u tessera-backup` if you already have. Without the \
         Debian or RPM package, generate a key with `tessera backup new-key backup.key` and take a backup every day.",
        "Führen Sie `sudo tessera backup enable` aus oder prüfen Sie, falls schon geschehen, `journalctl -u tessera-backup`. \
         Ohne das Debian- oder RPM-Paket erzeugen Sie mit `tessera backup new-key backup.key` einen Schlüssel und sichern täglich."
    );
    Finding::warning("no_recent_backup", message, fix)
        .with_command("tessera backup create . --keep 14 --backup-key backup.key")
}

pub(super) fn backup_nodes_lost(nodes: &[u64]) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(
        "Scheduled backups may have stopped, because they depend on an unreachable or removed node: {node_names}.",
        "Die geplanten Sicherungen laufen womöglich nicht mehr, weil sie von einem unerreichbaren oder entfernten \
         Knoten abhängen: {node_names}.",
        node_names
    );
    let fix = text!(
        "On a running node, run `sudo tessera backup enable --backup-key FILE` with your copy of the backup key.",
        "Führen Sie auf einem laufenden Knoten `sudo tessera backup enable --backup-key DATEI` mit Ihrer Kopie des \
         Sicherungsschlüssels aus."
    );
    Finding::warning("backup_node_lost", message, fix).about(AffectedObject::Node, nodes)
}

pub(super) fn no_spare_voter(voters: usize, unreachable: &[u64]) -> Finding {
    let warning = |message, fix| Finding::warning("no_spare_voter", message, fix);
    if !unreachable.is_empty() {
        let (reachable, listed) = (voters.saturating_sub(unreachable.len()), node_list(unreachable));
        let message = text!(
            "{reachable} of {voters} voters are reachable, so the cluster cannot tolerate another failure. Unreachable: {listed}.",
            "{reachable} von {voters} stimmberechtigten Knoten sind erreichbar, es darf also kein weiterer ausfallen. \
             Nicht erreichbar: {listed}.",
            listed
        );
        return warning(message, restart_advice()).about(AffectedObject::Node, unreachable);
    }
    if voters >= 3 {
        let message = text!(
            "Not all of the {voters} voters are healthy, so the cluster cannot tolerate another failure.",
            "Nicht alle {voters} stimmberechtigten Knoten sind intakt, es darf also kein weiterer ausfallen."
        );
        let fix = text!(
            "Repair the nodes that `tessera cluster status` warns about.",
            "Reparieren Sie die Knoten, vor denen `tessera cluster status` warnt."
        );
        return warning(message, fix);
    }
    let message = text!(
        "The cluster has no redundancy (voters: {voters}). If a voter fails, quorum is lost and all logins stop.",
        "Der Cluster hat keine Redundanz (stimmberechtigte Knoten: {voters}). Bei einem Ausfall geht das \
         Quorum verloren und Anmeldungen sind nicht mehr möglich."
    );
    let fix = text!(
        "Add nodes until there are three. `tessera setup token` prints a join command; on Kubernetes, raise `replicas`.",
        "Fügen Sie Knoten hinzu, bis es drei sind. `tessera setup token` gibt den Befehl dafür aus; unter Kubernetes \
         erhöhen Sie `replicas`."
    );
    warning(message, fix)
}

pub(super) fn nodes_unreachable(nodes: &[u64]) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(
        "Failed to reach {node_names}; those certificates were not checked.",
        "Keine Antwort von {node_names}; die Zertifikate wurden dort nicht geprüft.",
        node_names
    );
    Finding::warning("node_unreachable", message, restart_advice()).about(AffectedObject::Node, nodes)
}

fn restart_advice() -> Text {
    text!(
        "Restart each unreachable node. If it is gone for good, replace it with `tessera setup token --replace ID`, or \
         after a manual setup with `tessera cluster replace ID`.",
        "Starten Sie die nicht erreichbaren Knoten neu. Ersetzen Sie verlorene Knoten mit `tessera setup token --replace \
         ID`, nach einer manuellen Einrichtung mit `tessera cluster replace ID`."
    )
}
