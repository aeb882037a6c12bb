//! `/manage/leavers`: reviews and approves the job that retires orphaned and unused tokens.

use std::time::Duration;

use tessera_core::decide::leavers::plan::Plan;
use tessera_core::decide::leavers::rules::{Change, Step};
use tessera_core::decide::leavers::schedule::{GetLeaversStatus, PlanLeavers, RequestRun};
use tessera_core::record::{LeaverReason, LeaversRunV1, PlanId};
use tessera_core::resolver::resolver_name::name_of;

use crate::admin::context::AdminContext;
use crate::admin::tokens::row::former_user;
use crate::components::token::{token_url, undo_notice};
use crate::layout::Section;
use crate::prelude::*;

const PLAN_TIMEOUT: Duration = Duration::from_secs(120);
const URL: &str = "/manage/leavers";
const LISTED_CHANGES_MAX: usize = 1000;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    call.extend_timeout(PLAN_TIMEOUT);
    if call.params.has("action") {
        return run(&call).await;
    }
    let ctx = AdminContext::open(&call, Section::Tokens).await?;
    call.run_as_action("system/leavers/plan", PlanLeavers).await?;
    let (runs_daily, job) = call.run_as_action("system/leavers/status", GetLeaversStatus).await?;
    let plan = match job.requested_at {
        Some(_) => None,
        None => Some(call.shared.node.plan_leavers(None).await??),
    };
    let content = render(&ctx, runs_daily, job.last_run.as_ref(), plan.as_ref());
    Ok(ctx.page(ctx.say(msg::common_leavers), &content, None))
}

async fn run(call: &Call) -> Result<Reply, Failure> {
    let plan = PlanId::parse(call.params.required("plan")?)
        .ok_or_else(|| invalid_param("plan", "expected the ID of a plan"))?;
    call.run_as_action("system/leavers/run", RequestRun { approved: Some(plan) }).await?;
    Ok(see_other(URL))
}

/// There is no `plan` during a run.
fn render(
    ctx: &AdminContext,
    runs_daily: bool,
    last_run: Option<&LeaversRunV1>,
    plan: Option<&Plan>,
) -> Html {
    let running = Note {
        tone: Tone::Info,
        title: ctx.say(msg::leavers_run_in_progress),
        text: "",
        buttons: Some(button("main", URL, None, ctx.say(msg::common_refresh))),
    };
    html! {
        div.work.undo {
            div { (breadcrumbs(&[("/manage/tokens", Section::Tokens.name(ctx.language))], "")) h1 { (ctx.say(msg::common_leavers)) } }
            p.soft {
                (ctx.say(msg::leavers_job_disables_tokens_users))
                @if runs_daily { (ctx.say(msg::leavers_runs_daily)) }
                @else { (ctx.say(msg::leavers_daily_run_off)) }
                a href="/manage/settings?q=leavers" { (ctx.say(msg::common_settings)) }
            }
            @if let Some(run) = last_run {
                p {
                    (ctx.say(msg::leavers_last_run)) (ctx.local_time(run.at).render_with_day(ctx.language)) " · "
                    @if run.is_halted { strong { (ctx.say(msg::leavers_halted_because_changes_not)) } }
                    @else { (say!(ctx.language, leavers_disabled_disabled_removed_deleted, disabled = run.disabled, removed = run.removed)) }
                }
            }
            @if let Some(plan) = plan { (summary(ctx, plan)) (details(ctx.language, plan)) } @else { (running.inline()) }
        }
    }
}

fn summary(ctx: &AdminContext, plan: &Plan) -> Html {
    if plan.changes.is_empty() {
        let (tone, title) = match plan.skipped_resolvers.is_empty() {
            true => (Tone::Success, ctx.say(msg::leavers_no_changes_due)),
            false => (Tone::Warn, ctx.say(msg::leavers_some_tokens_could_not)),
        };
        return Note::new(tone, title, "").inline();
    }
    let text = match plan.needs_approval() {
        true => ctx.say(msg::leavers_needs_approval_by_owner),
        false => ctx.say(msg::leavers_owner_can_apply_these),
    };
    let form = html! {
        (hidden_input("plan", &plan.id().to_string()))
        button.button.main name="action" value="run" { (ctx.say(msg::leavers_approve_and_run)) }
    };
    let (count, total) = (plan.changes.len(), ctx.language.number(plan.assigned_tokens()));
    Note {
        tone: if plan.needs_approval() { Tone::Warn } else { Tone::Info },
        title: &say!(ctx.language, leavers_next_run_changes_count, count, total),
        text: &format!("{text} {}", undo_notice(ctx.language, ctx.undo_days)),
        buttons: ctx.may_write().then(|| ctx.form(URL).wrap("", &form)),
    }
    .inline()
}

fn details(language: Language, plan: &Plan) -> Html {
    html! {
        @for spec in plan.skipped_resolvers.keys() {
            p.problem { (say!(language, leavers_resolver_spec_skipped_because, spec = name_of(spec))) }
        }
        @if plan.changes.len() > LISTED_CHANGES_MAX {
            p { (say!(language, leavers_these_first_listed_changes, listed_changes_max = LISTED_CHANGES_MAX)) code { "tessera leavers plan" } "." }
        }
        @if !plan.changes.is_empty() {
            ul.card.lines { @for change in plan.changes.iter().take(LISTED_CHANGES_MAX) { (row(language, change)) } }
        }
    }
}

fn row(language: Language, change: &Change) -> Html {
    let (serial, owner) = (change.token.serial.as_str(), &change.token.owner);
    let name = change.login.clone().unwrap_or_else(|| former_user(language, change.former_login.as_deref()));
    let step = match change.step {
        Step::Disable => language.say(msg::leavers_will_disabled),
        Step::Remove => language.say(msg::leavers_will_deleted),
        Step::Keep => language.say(msg::leavers_will_kept_user_back),
    };
    html! {
        li.toolbar {
            div {
                p { strong { (name) } }
                p.soft {
                    a href=(token_url(serial)) { (serial) } " · " (name_of(&owner.resolver))
                    @if change.login.is_none() && change.former_login.is_none() { " · ID " (owner.user_id.as_str()) }
                    @if change.reason == LeaverReason::Unused { " · " (language.say(msg::leavers_unused)) }
                }
            }
            span { (step) }
        }
    }
}
