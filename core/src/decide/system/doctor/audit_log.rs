//! Findings about the audit log.

use tessera_texts::text;

use super::finding::{AffectedObject, Finding};
use crate::audit::AuditProblem;

#[must_use]
pub fn problem(node: u64, problem: AuditProblem) -> Finding {
    let (title, fix) = match problem {
        AuditProblem::Unwritable => {
            (text!(doctor_node_node_cannot_write, node), text!(doctor_free_disk_space_or))
        }
        AuditProblem::Unreadable => {
            (text!(doctor_audit_log_on_node, node), text!(doctor_check_disk_node_repairs))
        }
        AuditProblem::Incomplete => {
            (text!(doctor_audit_log_on_node_node, node), text!(doctor_start_or_remove_unreachable))
        }
    };
    let message = text!(doctor_title, title);
    Finding::serious(problem.name(), message, fix).about(AffectedObject::Node, &[node])
}

/// Reports lost rows that retention would still keep.
#[must_use]
pub fn gap(first: u64, last: u64) -> Finding {
    let message = text!(doctor_audit_log_gap_entries, first, last);
    let fix = text!(doctor_find_out_whether_failure);
    Finding::warning("audit_gap", message, fix).with_command("tessera audit verify")
}
