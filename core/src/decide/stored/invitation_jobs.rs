//! Finds invitation jobs, which the links that they have issued depend on.

use crate::decide::prelude::*;
use crate::record::InvitationJobV1;

/// Returns all jobs, newest first.
pub(crate) fn all_jobs(state: &dyn StateRead) -> Vec<Arc<InvitationJobV1>> {
    let mut jobs: Vec<_> = state.records(key::InvitationJob("".into())).map(|(_, job)| job).collect();
    jobs.sort_by_key(|job| std::cmp::Reverse(job.id));
    jobs
}

pub(crate) fn job_key(id: u32) -> key::InvitationJob {
    key::InvitationJob(id.to_string().into())
}
