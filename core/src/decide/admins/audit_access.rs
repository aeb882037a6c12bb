//! Access control for the audit log.

use crate::context::{Context, Request};
use crate::decide::rights::require;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::access::VIEW;

/// Authorizes and audits a read of the audit log. The node reads the rows itself, since they are not part of the state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ViewAudit {
    /// The error message if the node failed to read the rows.
    pub problem: Option<String>,
}

impl Request for ViewAudit {
    type Reply = ();
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        require(cx, &VIEW)?;
        if let Some(problem) = &self.problem {
            return Err(Refusal::AuditSearchFailed(problem.clone()).into());
        }
        cx.audit.success = true;
        Ok(())
    }
}
