//! Checks the last run of the leavers job.

use super::finding::{AffectedObject, Finding};
use crate::decide::usage::idle::job_state;
use crate::resolver::resolver_name::name_of;
use crate::settings::Settings;
use crate::state::StateRead;
use crate::text::localized::text;

#[must_use]
pub fn check_leavers(state: &dyn StateRead, settings: &Settings) -> Vec<Finding> {
    let job = job_state(state);
    let Some(run) = job.last_run.as_ref().filter(|_| settings.runs_leavers_job()) else { return Vec::new() };
    let halt = run.is_halted.then(|| halted(run.planned, run.assigned_tokens));
    let skipped = run.skipped_resolvers.iter().map(|(spec, _)| skipped_resolver(name_of(spec)));
    halt.into_iter().chain(skipped).collect()
}

pub(super) fn halted(planned: u64, assigned: u64) -> Finding {
    let message = text!(
        "The leavers job stopped because it would disable or remove {planned} of {assigned} assigned tokens.",
        "Die Token-Bereinigung wurde angehalten, weil sie {planned} von {assigned} zugewiesenen Token deaktivieren oder löschen würde."
    );
    let fix = text!(
        "Review the changes, and approve them if they are correct.",
        "Prüfen Sie die Änderungen und geben Sie sie gegebenenfalls frei."
    );
    Finding::warning("leavers_halted", message, fix).with_command("tessera leavers plan")
}

pub(super) fn skipped_resolver(name: &str) -> Finding {
    let message = text!(
        "The leavers job skipped resolver {name} because its user list is unavailable, incomplete or empty.",
        "Die Token-Bereinigung hat den Resolver {name} übersprungen, weil seine Benutzerliste fehlt, unvollständig oder leer ist."
    );
    let fix = text!(
        "Repair the resolver and run the job again.",
        "Reparieren Sie den Resolver und starten Sie die Bereinigung erneut."
    );
    Finding::warning("leavers_resolver_skipped", message, fix)
        .about(AffectedObject::Resolver, &[name])
        .with_command("tessera leavers run")
}
