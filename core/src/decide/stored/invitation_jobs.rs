//! Finds invitation jobs, which the links that they have issued depend on.

use std::ops::ControlFlow;
use std::sync::Arc;

use crate::record::{InvitationJobV1, Key, Record};
use crate::state::StateRead;

/// Returns all jobs, newest first.
pub(crate) fn all_jobs(state: &dyn StateRead) -> Vec<Arc<InvitationJobV1>> {
    let mut jobs = Vec::new();
    state.scan(&Key::InvitationJob("".into()), &mut |_, slot| {
        let Record::InvitationJob(job) = &slot.record else { return ControlFlow::Break(()) };
        jobs.push(job.clone());
        ControlFlow::Continue(())
    });
    jobs.sort_by_key(|job| std::cmp::Reverse(job.id));
    jobs
}

pub(crate) fn job_key(id: u32) -> Key {
    Key::InvitationJob(id.to_string().into())
}
