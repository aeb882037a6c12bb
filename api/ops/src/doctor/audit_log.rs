//! Messages for findings about the audit log.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::audit::AuditProblem;

use super::{AffectedObject, Description};

#[must_use]
pub fn problem_title(language: Language, node: u64, problem: AuditProblem) -> String {
    match problem {
        AuditProblem::Unwritable => say!(
            language,
            "Node {node} cannot write its audit log",
            "Knoten {node} kann sein Audit-Log nicht schreiben"
        ),
        AuditProblem::Unreadable => say!(
            language,
            "The audit log on node {node} is corrupt",
            "Das Audit-Log auf Knoten {node} ist beschädigt"
        ),
        AuditProblem::Incomplete => say!(
            language,
            "The audit log on node {node} is incomplete",
            "Das Audit-Log auf Knoten {node} ist unvollständig"
        ),
    }
}

#[must_use]
pub fn problem_fix(language: Language, problem: AuditProblem) -> String {
    let (english, german) = match problem {
        AuditProblem::Unwritable => (
            "Free disk space, or fix the cause named in the node’s log. The node keeps the entries and retries.",
            "Schaffen Sie Speicherplatz oder beheben Sie die Ursache, die das Log des Knotens nennt. Der Knoten \
             schreibt die Einträge dann nach.",
        ),
        AuditProblem::Unreadable => (
            "Check the disk. The node repairs the log once there is room for a second copy.",
            "Prüfen Sie die Festplatte. Der Knoten repariert das Log, sobald Platz für eine zweite Kopie ist.",
        ),
        AuditProblem::Incomplete => (
            "Start or remove unreachable nodes. The missing entries are then fetched or recorded as lost.",
            "Starten oder entfernen Sie nicht erreichbare Knoten. Die fehlenden Einträge werden dann nachgeladen oder \
             als verloren vermerkt.",
        ),
    };
    language.say(english, german).to_owned()
}

pub(crate) fn describe_problem(language: Language, node: u64, problem: AuditProblem) -> Description {
    Description {
        object: AffectedObject::Node,
        names: vec![node.to_string()],
        message: problem_title(language, node, problem) + ".",
        fix: problem_fix(language, problem),
        command: None,
    }
}

pub(crate) fn describe_gap(language: Language, first: u64, last: u64) -> Description {
    let fix = language.say(
        "Find out whether a failure explains the gap, because deleting entries has the same effect.",
        "Klären Sie, ob ein Ausfall die Lücke erklärt, denn das Löschen von Einträgen hat dieselbe Wirkung.",
    );
    Description {
        object: AffectedObject::Cluster,
        names: Vec::new(),
        message: say!(
            language,
            "The audit log has a gap: entries {first} to {last} are lost on all nodes.",
            "Das Audit-Log hat eine Lücke: Die Einträge {first} bis {last} fehlen auf allen Knoten."
        ),
        fix: fix.to_owned(),
        command: Some("tessera audit verify".to_owned()),
    }
}
