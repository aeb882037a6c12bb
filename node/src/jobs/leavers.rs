//! On the leader, runs the job that retires orphaned and unused tokens.

use std::time::Duration;

use tessera_core::decide::leavers::apply::ApplyChanges;
use tessera_core::decide::leavers::plan::{ConfirmCandidates, FindCandidates, Plan};
use tessera_core::decide::leavers::rules::{BATCH_SIZE, Step};
use tessera_core::decide::leavers::schedule::{FinishRun, TrackRecording, is_due};
use tessera_core::decide::usage::idle::job_state;
use tessera_core::decision::Refusal;
use tessera_core::record::{DirectoryProblem, LeaversRunV1, LeaversV1, PlanId};
use tessera_raft::cluster::Topic;

use crate::jobs::leader_loop::{Failure, JobError, LeaderJob, Progress, StepResult};
use crate::node::Node;
use crate::request::RunError;

const PLAN_ACTION: &str = "leavers/plan";

#[derive(Default)]
pub(crate) struct Leavers;

impl LeaderJob for Leavers {
    const TOPICS: &[Topic] = &[Topic::Leavers, Topic::Configuration, Topic::Upgrades];
    /// Each attempt lists all directories, so it is not repeated quickly.
    const RETRY_DELAY: Duration = Duration::from_secs(30);

    async fn step(&mut self, node: &Node) -> StepResult {
        let job = job_state(&*node.store().view());
        advance(node, &job)
            .await
            .map_err(|error| Failure::warning("failed to run the leavers job, will retry", &error))?;
        let (job, configuration) = (job_state(&*node.store().view()), node.configuration());
        Ok(Progress::until_due(node.store().now(), |at| is_due(&job, &configuration.settings, at)))
    }

    fn observe(&mut self, node: &Node) {
        let job = job_state(&*node.store().view());
        let is_halted = node.configuration().settings.runs_leavers_job()
            && job.last_run.as_ref().is_some_and(LeaversRunV1::needs_attention);
        node.metrics().leavers_halted.set(is_halted.into());
    }
}

async fn advance(node: &Node, job: &LeaversV1) -> Result<(), JobError> {
    let configuration = node.configuration();
    if TrackRecording::is_needed(&*node.store().view(), &configuration.settings) {
        return Ok(node.run_internal(PLAN_ACTION, TrackRecording).await??);
    }
    if !is_due(job, &configuration.settings, node.store().now()) {
        return Ok(());
    }
    let mut plan = node.plan_leavers(job.approved).await??;
    for batch in &plan.departures {
        if !node.run_internal(PLAN_ACTION, batch.clone()).await?? {
            plan.skipped_resolvers.insert(batch.resolver.clone(), DirectoryProblem::Unavailable);
        }
    }
    let mut run = plan.start(job.approved);
    for step in Step::ALL {
        // Cancelling a removal is always safe.
        if run.is_halted && step != Step::Keep {
            continue;
        }
        let action = format!("leavers/{}", step.name());
        let changes: Vec<_> = plan.changes.iter().filter(|change| change.step == step).cloned().collect();
        for batch in changes.chunks(BATCH_SIZE) {
            let count = node
                .run_internal(&action, ApplyChanges { as_of: plan.as_of, changes: batch.to_vec() })
                .await??;
            match step {
                Step::Disable => run.disabled += count,
                Step::Remove => run.removed += count,
                Step::Keep => {}
            }
        }
    }
    let action = if run.needs_attention() { "leavers/halt" } else { "leavers/finish" };
    Ok(node.run_internal(action, FinishRun { requested_at: job.requested_at, run }).await??)
}

impl Node {
    /// Returns what the leavers job would change. Checks no permissions.
    pub async fn plan_leavers(&self, approved: Option<PlanId>) -> Result<Result<Plan, Refusal>, RunError> {
        let (mut plan, candidates) = match self.run_internal(PLAN_ACTION, FindCandidates { approved }).await?
        {
            Ok(found) => found,
            Err(refusal) => return Ok(Err(refusal)),
        };
        for batch in candidates.chunks(BATCH_SIZE) {
            let request = ConfirmCandidates { as_of: plan.as_of, candidates: batch.to_vec() };
            match self.run_internal(PLAN_ACTION, request).await? {
                Ok(confirmed) => plan.add(confirmed),
                Err(refusal) => return Ok(Err(refusal)),
            }
        }
        Ok(Ok(plan))
    }
}
