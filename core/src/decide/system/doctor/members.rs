//! Findings about a member's copy of the data and replication to it. The cluster status and page show them too.

use super::finding::{AffectedObject, Finding};
use crate::text::localized::text;

#[must_use]
pub fn quarantined(node: u64) -> Finding {
    let message = text!(
        "Node {node} is quarantined and serves no requests, because its data differed from the majority's.",
        "Knoten {node} ist in Quarantäne und bearbeitet keine Anfragen, weil seine Daten von der Mehrheit abwichen."
    );
    let fix = text!(
        "Check its hardware and replace the node. Keep its data directory for analysis.",
        "Prüfen Sie die Hardware und ersetzen Sie den Knoten. Bewahren Sie sein Datenverzeichnis zur Analyse auf."
    );
    Finding::serious("node_quarantined", message, fix)
        .about(AffectedObject::Node, &[node])
        .with_command(format!("sudo tessera setup token --replace {node}"))
}

#[must_use]
pub fn diverged(node: u64) -> Finding {
    let message = text!(
        "The data of node {node} differs from another node's, and it still serves requests.",
        "Die Daten von Knoten {node} weichen von denen eines anderen ab, und er bearbeitet weiter Anfragen."
    );
    let fix = text!(
        "Find the node that differs from the rest, stop it and replace it. Keep its data directory for analysis.",
        "Stoppen und ersetzen Sie den Knoten, der von allen anderen abweicht. Bewahren Sie sein Datenverzeichnis \
         zur Analyse auf."
    );
    Finding::serious("node_diverged", message, fix)
        .about(AffectedObject::Node, &[node])
        .with_command("tessera cluster compare")
}

#[must_use]
pub fn behind(node: u64) -> Finding {
    let message = text!(
        "Node {node} has not caught up with the leader, so it adds no fault tolerance.",
        "Knoten {node} ist gegenüber dem Leader im Rückstand und bietet daher keine Redundanz."
    );
    let fix = text!(
        "If this persists, check its disk and the network from the leader.",
        "Falls das anhält, prüfen Sie seine Festplatte und die Netzwerkverbindung vom Leader."
    );
    Finding::warning("node_behind", message, fix).about(AffectedObject::Node, &[node])
}

#[must_use]
pub fn rolled_back(node: u64) -> Finding {
    let message = text!(
        "Node {node} lost writes that it had acknowledged: its data directory was rolled back, or its disk ignores fsync.",
        "Knoten {node} hat bestätigte Änderungen verloren: Sein Datenverzeichnis wurde zurückgesetzt, oder seine \
         Festplatte ignoriert fsync."
    );
    let fix = text!(
        "The leader sends the writes again. Check the disk, and never restore a node from a copy or a VM snapshot.",
        "Der Leader sendet die Änderungen erneut. Prüfen Sie die Festplatte, und stellen Sie Knoten nie aus einer \
         Kopie oder einem VM-Snapshot wieder her."
    );
    Finding::serious("node_rolled_back", message, fix).about(AffectedObject::Node, &[node])
}

#[must_use]
pub fn address_unconfirmed(node: u64, address: &str) -> Finding {
    let message = text!(
        "Node {node} advertises {address}, but the leader has not reached it there.",
        "Knoten {node} meldet die Adresse {address}, aber der Leader hat ihn dort nicht erreicht."
    );
    let fix = text!(
        "Check cluster.advertise on that node, DNS and the firewall.",
        "Prüfen Sie cluster.advertise auf diesem Knoten, DNS und die Firewall."
    );
    Finding::warning("node_address_unconfirmed", message, fix).about(AffectedObject::Node, &[node])
}
