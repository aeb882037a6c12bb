//! When the job runs, who may start it, and the report of its last run.

pub use tessera_proto::{GetLeaversStatus, PlanLeavers};

use crate::decide::prelude::*;
use crate::decide::rights::{GrantedRealms, granted_realms, require_all_rights};
use crate::decide::usage::idle::job_state;
use crate::decide::usage::last_access::precision_seconds;
use crate::policy::catalogue::admin;
use crate::record::{LeaversRunV1, LeaversV1, PlanId};
use crate::settings::Settings;
use crate::settings::leavers::DAY_SECONDS;
use crate::state::is_level_current;

#[must_use]
pub fn is_due(job: &LeaversV1, settings: &Settings, now: UnixMillis) -> bool {
    let is_scheduled = job.last_run.as_ref().is_none_or(|run| run.at.plus_seconds(DAY_SECONDS) <= now);
    job.requested_at.is_some() || (settings.runs_leavers_job() && is_scheduled)
}

fn update(cx: &mut Context<'_>, change: impl FnOnce(&mut LeaversV1)) {
    cx.view.read(&Key::Leavers);
    let mut job = job_state(cx.view.untracked_state());
    change(Arc::make_mut(&mut job));
    cx.view.put(key::Leavers, job);
}

fn require_in_all_realms(cx: &mut Context<'_>, action: &str) -> Result<(), Stop> {
    if granted_realms(cx, &[action])? == GrantedRealms::Everywhere {
        return Ok(());
    }
    Err(Refusal::NotAllowed(text!(error_do_not_permission_action, action)).into())
}

/// Notes that `token.last_access` was turned on or off.
#[derive(Clone, Copy, Debug)]
pub struct TrackRecording;

impl TrackRecording {
    /// Recording starts after a rolling upgrade, when it is certain that every node takes part.
    #[must_use]
    pub fn is_needed(state: &dyn StateRead, settings: &Settings) -> bool {
        let is_on = precision_seconds(settings).is_some();
        is_on != job_state(state).recording_since.is_some() && (!is_on || is_level_current(state))
    }
}

impl Request for TrackRecording {
    type Reply = ();

    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let (precision, now) = (precision_seconds(&cx.view.configuration().settings), cx.facts.now);
        update(cx, |job| job.recording_since = precision.map(|_| job.recording_since.unwrap_or(now)));
        Ok(())
    }
}

/// Returns whether the job runs daily, and its state.
impl Request for GetLeaversStatus {
    type Reply = (bool, Arc<LeaversV1>);

    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        cx.audit.success = true;
        Ok((cx.view.configuration().settings.runs_leavers_job(), job_state(cx.view.untracked_state())))
    }
}

/// Checks that the caller may see a plan, which names tokens and users of all realms.
impl Request for PlanLeavers {
    type Reply = ();

    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        require_in_all_realms(cx, admin::SHOW.name)?;
        cx.audit.success = true;
        Ok(())
    }
}

/// Asks the leader to run the job now.
#[derive(Clone, Copy, Debug)]
pub struct RequestRun {
    pub approved: Option<PlanId>,
}

impl Request for RequestRun {
    type Reply = ();

    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        // The job itself runs without an administrator, so no later check limits it.
        require_all_rights(cx, "run the leavers job")?;
        require_in_all_realms(cx, admin::DISABLE.name)?;
        require_in_all_realms(cx, admin::REMOVE.name)?;
        if let Some(id) = self.approved {
            cx.note(&format!("approved plan {id}"));
        }
        cx.audit.success = true;
        let now = cx.facts.now;
        update(cx, |job| (job.requested_at, job.approved) = (Some(now), self.approved));
        Ok(())
    }
}

#[derive(Clone, Debug)]
pub struct FinishRun {
    /// The request that this run served. One that arrived during the run stays open.
    pub requested_at: Option<UnixMillis>,
    pub run: LeaversRunV1,
}

impl Request for FinishRun {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let run = LeaversRunV1 { at: cx.facts.now, ..self.run.clone() };
        cx.audit.success = !run.needs_attention();
        cx.note(&if run.is_halted {
            format!(
                "approval required: {} of {} assigned tokens would change",
                run.planned, run.assigned_tokens
            )
        } else {
            format!("{} tokens disabled, {} removed", run.disabled, run.removed)
        });
        for (spec, problem) in &run.skipped_resolvers {
            cx.note(&format!("skipped resolver {}: {}", name_of(spec), problem.name()));
        }
        update(cx, |job| {
            job.last_run = Some(run);
            if job.requested_at == self.requested_at {
                (job.requested_at, job.approved) = (None, None);
            }
        });
        Ok(())
    }
}
