//! Checks the last run of the leavers job.

use super::finding::{AffectedObject, Finding};
use crate::decide::prelude::*;
use crate::decide::usage::idle::job_state;
use crate::settings::Settings;

#[must_use]
pub fn check_leavers(state: &dyn StateRead, settings: &Settings) -> Vec<Finding> {
    let job = job_state(state);
    let Some(run) = job.last_run.as_ref().filter(|_| settings.runs_leavers_job()) else { return Vec::new() };
    let halt = run.is_halted.then(|| halted(run.planned, run.assigned_tokens));
    let skipped = run.skipped_resolvers.iter().map(|(spec, _)| skipped_resolver(name_of(spec)));
    halt.into_iter().chain(skipped).collect()
}

pub(super) fn halted(planned: u64, assigned: u64) -> Finding {
    let message = text!(doctor_leavers_job_stopped_because, planned, assigned);
    let fix = text!(doctor_review_changes_and_approve);
    Finding::warning("leavers_halted", message, fix).with_command("tessera leavers plan")
}

pub(super) fn skipped_resolver(name: &str) -> Finding {
    let message = text!(doctor_leavers_job_skipped_resolver, name);
    let fix = text!(doctor_repair_resolver_and_run);
    Finding::warning("leavers_resolver_skipped", message, fix)
        .about(AffectedObject::Resolver, &[name])
        .with_command("tessera leavers run")
}
