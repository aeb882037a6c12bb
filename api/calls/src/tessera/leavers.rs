//! `/system/leavers`: the job that retires orphaned and unused tokens.

use schemars::JsonSchema;
use serde::Serialize;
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

#[derive(Serialize, JsonSchema)]
struct LeaversStatus<'a> {
    /// Whether the job runs daily.
    enabled: bool,
    /// Whether a requested run has yet to finish.
    pending: bool,
    /// Since when login times have been recorded.
    recording_since: Option<String>,
    last_run: Option<LeaversRun<'a>>,
}

#[derive(Serialize, JsonSchema)]
struct LeaversRun<'a> {
    finished: String,
    /// Whether the run changed nothing because it needs approval.
    halted: bool,
    assigned_tokens: u64,
    planned: u64,
    disabled: u64,
    removed: u64,
    skipped_resolvers: Vec<SkippedResolver<'a>>,
}

#[derive(Serialize, JsonSchema)]
struct SkippedResolver<'a> {
    resolver: &'a str,
    /// `unavailable`, `truncated`, `empty` or `undefined`.
    problem: &'static str,
}

fn skipped(spec: &ResolverSpec, problem: DirectoryProblem) -> SkippedResolver<'_> {
    SkippedResolver { resolver: name_of(spec), problem: problem.name() }
}

#[derive(Serialize, JsonSchema)]
struct LeaversPlan<'a> {
    id: String,
    needs_approval: bool,
    assigned_tokens: u64,
    changes: Vec<LeaverChange<'a>>,
    skipped_resolvers: Vec<SkippedResolver<'a>>,
}

#[derive(Serialize, JsonSchema)]
struct LeaverChange<'a> {
    serial: &'a str,
    /// `disable`, `remove`, or `keep` if the owner is back.
    action: &'static str,
    /// `orphaned` or `unused`.
    reason: &'static str,
    resolver: &'a str,
    user_id: &'a str,
    username: Option<&'a str>,
    /// The last known name of an owner who has left.
    former_username: Option<&'a str>,
}

pub(crate) const STATUS: Doc =
    Doc::new("Returns the state of the leavers job.", &[value::<LeaversStatus<'_>>()]);

pub(crate) async fn status(call: Call) -> Result<Reply, Failure> {
    let (enabled, job) = call.run(ShowStatus).await?;
    let last_run = job.last_run.as_ref().map(|run| LeaversRun {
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
    Ok(reply::value(LeaversStatus {
        enabled,
        pending: job.requested_at.is_some(),
        recording_since,
        last_run,
    }))
}

pub(crate) const PLAN: Doc =
    Doc::new("Lists what the leavers job would change now.", &[value::<LeaversPlan<'_>>()])
        .notes("Also requires permission to see the tokens of all realms. Tessera extension.")
        .listing();

pub(crate) async fn plan(call: Call) -> Result<Reply, Failure> {
    call.run(AuthorizePlan).await?;
    let plan = call.shared.node.plan_leavers(None).await??;
    let changes = plan.changes.iter().map(|change| LeaverChange {
        serial: change.token.serial.as_str(),
        action: change.step.name(),
        reason: change.reason.name(),
        resolver: name_of(&change.token.owner.resolver),
        user_id: change.token.owner.user_id.as_str(),
        username: change.login.as_deref(),
        former_username: change.former_login.as_deref(),
    });
    Ok(reply::value(LeaversPlan {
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
