//! `/system/leavers`: the job that retires orphaned and unused tokens.

use tessera_core::audit::search::timestamp;
use tessera_core::decide::leavers::schedule::{GetLeaversStatus, PlanLeavers, RequestRun};
use tessera_core::record::{DirectoryProblem, PlanId};
use tessera_core::resolver::resolver_name::name_of;
use tessera_core::user::ResolverSpec;
use tessera_proto as proto;

use crate::prelude::*;

fn skipped(spec: &ResolverSpec, problem: DirectoryProblem) -> proto::SkippedResolver {
    proto::SkippedResolver { resolver: name_of(spec).to_owned(), problem: problem.name().to_owned() }
}

pub(crate) async fn status(call: Call, _: GetLeaversStatus) -> Result<proto::LeaversStatus, Failure> {
    let (enabled, job) = call.run(GetLeaversStatus).await?;
    let last_run = job.last_run.as_ref().map(|run| proto::LeaversRun {
        finished: timestamp(run.at),
        halted: run.is_halted,
        assigned_tokens: run.assigned_tokens,
        planned: run.planned,
        disabled: run.disabled,
        removed: run.removed,
        skipped_resolvers: run
            .skipped_resolvers
            .iter()
            .map(|(spec, problem)| skipped(spec, *problem))
            .collect(),
    });
    let recording_since = job.recording_since.map(timestamp);
    Ok(proto::LeaversStatus { enabled, pending: job.requested_at.is_some(), recording_since, last_run })
}

pub(crate) async fn plan(call: Call, _: PlanLeavers) -> Result<proto::LeaversPlan, Failure> {
    call.run(PlanLeavers).await?;
    let plan = call.shared.node.plan_leavers(None).await??;
    let changes = plan.changes.iter().map(|change| proto::LeaverChange {
        serial: change.token.serial.to_string(),
        action: change.step.name().to_owned(),
        reason: change.reason.name().to_owned(),
        resolver: name_of(&change.token.owner.resolver).to_owned(),
        user_id: change.token.owner.user_id.to_string(),
        username: change.login.as_deref().map(str::to_owned),
        former_username: change.former_login.as_deref().map(str::to_owned),
    });
    Ok(proto::LeaversPlan {
        id: plan.id().to_string(),
        needs_approval: plan.needs_approval(),
        assigned_tokens: plan.assigned_tokens(),
        changes: changes.collect(),
        skipped_resolvers: plan
            .skipped_resolvers
            .iter()
            .map(|(spec, problem)| skipped(spec, *problem))
            .collect(),
    })
}

pub(crate) async fn run(call: Call, request: proto::RunLeavers) -> Result<bool, Failure> {
    let parse =
        |text| PlanId::parse(text).ok_or_else(|| Refusal::invalid("approve", "expected the ID of a plan"));
    let approved = request.approve.as_deref().filter(|text| !text.is_empty()).map(parse).transpose()?;
    call.run(RequestRun { approved }).await?;
    Ok(true)
}
