//! Findings about the audit log.

use super::finding::{AffectedObject, Finding};
use crate::audit::AuditProblem;
use crate::text::localized::text;

#[must_use]
pub fn problem(node: u64, problem: AuditProblem) -> Finding {
    let (title, fix) = match problem {
        AuditProblem::Unwritable => (
            text!(
                "Node {node} cannot write its audit log",
                "Knoten {node} kann sein Audit-Log nicht schreiben"
            ),
            text!(
                "Free disk space, or fix the cause named in the node’s log. The node keeps the entries and retries.",
                "Schaffen Sie Speicherplatz oder beheben Sie die Ursache, die das Log des Knotens nennt. Der Knoten \
                 schreibt die Einträge dann nach."
            ),
        ),
        AuditProblem::Unreadable => (
            text!(
                "The audit log on node {node} is corrupt",
                "Das Audit-Log auf Knoten {node} ist beschädigt"
            ),
            text!(
                "Check the disk. The node repairs the log once there is room for a second copy.",
                "Prüfen Sie die Festplatte. Der Knoten repariert das Log, sobald Platz für eine zweite Kopie ist."
            ),
        ),
        AuditProblem::Incomplete => (
            text!(
                "The audit log on node {node} is incomplete",
                "Das Audit-Log auf Knoten {node} ist unvollständig"
            ),
            text!(
                "Start or remove unreachable nodes. The missing entries are then fetched or recorded as lost.",
                "Starten oder entfernen Sie nicht erreichbare Knoten. Die fehlenden Einträge werden dann nachgeladen oder \
                 als verloren vermerkt."
            ),
        ),
    };
    let message = text!("{title}.", "{title}.", title);
    Finding::serious(problem.code(), message, fix).about(AffectedObject::Node, &[node])
}

/// Reports lost rows that retention would still keep.
#[must_use]
pub fn gap(first: u64, last: u64) -> Finding {
    let message = text!(
        "The audit log has a gap: entries {first} to {last} are lost on all nodes.",
        "Das Audit-Log hat eine Lücke: Die Einträge {first} bis {last} fehlen auf allen Knoten."
    );
    let fix = text!(
        "Find out whether a failure explains the gap, because deleting entries has the same effect.",
        "Klären Sie, ob ein Ausfall die Lücke erklärt, denn das Löschen von Einträgen hat dieselbe Wirkung."
    );
    Finding::warning("audit_gap", message, fix).with_command("tessera audit verify")
}
