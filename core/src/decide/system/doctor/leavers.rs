//! Checks the last run of the leavers job.

use super::finding::Finding;
use crate::decide::usage::idle::job_state;
use crate::resolver::resolver_name::name_of;
use crate::settings::Settings;
use crate::state::StateRead;

#[must_use]
pub fn check_leavers(state: &dyn StateRead, settings: &Settings) -> Vec<Finding> {
    let job = job_state(state);
    let Some(run) = job.last_run.as_ref().filter(|_| settings.runs_leavers_job()) else { return Vec::new() };
    let halt = Finding::LeaversHalted { planned: run.planned, assigned: run.assigned_tokens };
    let skipped =
        run.skipped_resolvers.iter().map(|(spec, _)| Finding::LeaversSkippedResolver(name_of(spec).into()));
    run.is_halted.then_some(halt).into_iter().chain(skipped).collect()
}
