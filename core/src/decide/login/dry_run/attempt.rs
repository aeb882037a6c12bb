//! Sends a dry run's attempts through the login code.

use super::*;

pub(super) struct Environment;

impl Environment {
    pub(super) fn new(_: &Context<'_>, _: &Arc<Configuration>, _: &[(Question, Answer)], _: &DryRun) -> Self {
        Self
    }

    pub(super) fn evaluate(&self) -> Result<Report, Stop> {
        Err(Refusal::Conflict("logins cannot be evaluated".to_owned()).into())
    }
}
