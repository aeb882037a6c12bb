//! Shows the leavers job's plan, and starts a run.

use std::time::Duration;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::invalid_param;
use tessera_api_http::reply::{Reply, see_other};
use tessera_core::decide::leavers::schedule::{AuthorizePlan, RequestRun, ShowStatus};
use tessera_core::record::PlanId;

use super::view::{LeaversPage, URL, title};
use crate::admin::context::AdminContext;
use crate::layout::Section;

const PLAN_TIMEOUT: Duration = Duration::from_secs(120);

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    call.extend_timeout(PLAN_TIMEOUT);
    if call.params.has("action") {
        return run(&call).await;
    }
    let ctx = AdminContext::open(&call, Section::Tokens).await?;
    call.run_as_action("system/leavers/plan", AuthorizePlan).await?;
    let (runs_daily, job) = call.run_as_action("system/leavers/status", ShowStatus).await?;
    let plan = match job.requested_at {
        Some(_) => None,
        None => Some(call.shared.node.plan_leavers(None).await??),
    };
    let content = LeaversPage {
        runs_daily,
        last_run: job.last_run.as_ref().map(|run| (run, ctx.timestamp(&call, run.at))),
        plan,
        may_run: ctx.has_right("system/write"),
        undo_days: call.shared.node.configuration().settings.undo_days(),
        csrf: &ctx.csrf,
    };
    Ok(ctx.page(title(ctx.language), &content.render(ctx.language), None))
}

async fn run(call: &Call) -> Result<Reply, Failure> {
    let plan = PlanId::parse(call.params.required("plan")?)
        .ok_or_else(|| invalid_param("plan", "expected the ID of a plan"))?;
    call.run_as_action("system/leavers/run", RequestRun { approved: Some(plan) }).await?;
    Ok(see_other(URL))
}
