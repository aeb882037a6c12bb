//! `/system/leavers`: the job that retires orphaned and unused tokens.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Text, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::audit::search::timestamp;
use tessera_core::decide::leavers::schedule::{AuthorizePlan, RequestRun, ShowStatus};
use tessera_core::decision::Refusal;
use tessera_core::record::{DirectoryProblem, PlanId};
use tessera_core::resolver::resolver_name::name_of;
use tessera_core::user::ResolverSpec;
use tessera_proto as proto;

fn skipped(spec: &ResolverSpec, problem: DirectoryProblem) -> proto::SkippedResolver {
    proto::SkippedResolver { resolver: name_of(spec).to_owned(), problem: problem.name().to_owned() }
}

pub(crate) const STATUS: Doc =
    Doc::new("Returns the state of the leavers job.", &[value::<proto::LeaversStatus>()]);

pub(crate) async fn status(call: Call) -> Result<Reply, Failure> {
    let (enabled, job) = call.run(ShowStatus).await?;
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
    Ok(reply::value(proto::LeaversStatus {
        enabled,
        pending: job.requested_at.is_some(),
        recording_since,
        last_run,
    }))
}

pub(crate) const PLAN: Doc =
    Doc::new("Lists what the leavers job would change now.", &[value::<proto::LeaversPlan>()])
        .notes("Also requires permission to see the tokens of all realms. Tessera extension.")
        .listing();

pub(crate) async fn plan(call: Call) -> Result<Reply, Failure> {
    call.run(AuthorizePlan).await?;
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
    Ok(reply::value(proto::LeaversPlan {
        id: plan.id().to_string(),
        needs_approval: plan.needs_approval(),
        assigned_tokens: plan.assigned_tokens(),
        changes: changes.collect(),
        skipped_resolvers: plan
            .skipped_resolvers
            .iter()
            .map(|(spec, problem)| skipped(spec, *problem))
            .collect(),
    }))
}

pub(crate) const RUN: Doc = Doc::new("Starts the leavers job.", &[value::<bool>()])
    .notes("Requires the Owner role. The result appears in `/system/leavers/status`. Tessera extension.")
    .with_params(&[&[optional("approve", Text, "ID of a plan that may exceed the limit of 1 %")]]);

pub(crate) async fn run(call: Call) -> Result<Reply, Failure> {
    let parse =
        |text| PlanId::parse(text).ok_or_else(|| Refusal::invalid("approve", "expected the ID of a plan"));
    let approved = call.params.text("approve").filter(|text| !text.is_empty()).map(parse).transpose()?;
    call.run(RequestRun { approved }).await?;
    Ok(reply::value(true))
}
