//! `tessera leavers`: the job that retires orphaned and unused tokens.

use tessera_client::{GetLeaversStatus, LeaversStatus, PlanLeavers, RunLeavers, SkippedResolver};

use crate::command::prelude::*;
use crate::command::timestamp::format_seconds;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const POLLS_MAX: usize = 900;

#[derive(Debug, Subcommand)]
pub(crate) enum Leavers {
    /// Show whether the job is on, and the result of its last run.
    Status,
    /// List what the job would change now, without changing anything.
    ///
    /// The job leaves alone the tokens of local administrators, other administrators' unused tokens, and a current
    /// user's tokens that someone else disabled. A token does not count as unused if it was migrated or restored, or
    /// if recording began, within the period.
    ///
    /// A token is not orphaned if its owner's GUID exists in another resolver. While any resolver cannot be checked,
    /// no orphaned token with such an ID is removed.
    Plan,
    /// Run the job now and wait for the result.
    ///
    /// This also works while the daily run is off. The exit code is 1 if the job halts or skips a resolver. The audit
    /// actions are `leavers/disable`, `leavers/remove`, `leavers/keep` and `leavers/halt`.
    #[command(after_help = "To run it daily:\n  tessera config set leavers.enabled true")]
    Run(RunLeavers),
}

impl Leavers {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::Status => output::show(format, &client.run(&GetLeaversStatus).await?, print_status),
            Self::Plan => print_plan(client, format).await,
            Self::Run(request) => run_and_wait(client, format, &request).await,
        }
    }
}

async fn run_and_wait(client: &Client, format: Format, request: &RunLeavers) -> anyhow::Result<()> {
    client.run(request).await?;
    for _ in 0..POLLS_MAX {
        tokio::time::sleep(POLL_INTERVAL).await;
        let status = client.run(&GetLeaversStatus).await?;
        let Some(run) = status.last_run.as_ref().filter(|_| !status.pending) else { continue };
        output::show(format, &status, print_status)?;
        let cause = if request.approve.is_some() { "differ from the approved plan" } else { "need approval" };
        anyhow::ensure!(!run.halted, "the changes {cause}; review them with `tessera leavers plan`");
        anyhow::ensure!(run.skipped_resolvers.is_empty(), "some resolvers could not be checked");
        return Ok(());
    }
    anyhow::bail!("the job has not finished yet; follow it with `tessera leavers status`")
}

fn print_status(status: &LeaversStatus) {
    output::line(if status.enabled { "daily run: on" } else { "daily run: off (leavers.enabled)" });
    output::line(&match &status.recording_since {
        Some(since) => format!("login times: recorded since {}", format_seconds(since)),
        None => "login times: not recorded, so no token counts as unused (token.last_access)".to_owned(),
    });
    if status.pending {
        output::line("a run is in progress");
    }
    if let Some(run) = &status.last_run {
        let result = if run.halted {
            format!("halted: {} of {} assigned tokens would change", run.planned, run.assigned_tokens)
        } else {
            format!("{} disabled, {} removed", run.disabled, run.removed)
        };
        output::line(&format!("last run: {}, {result}", format_seconds(&run.finished)));
        print_skipped(&run.skipped_resolvers);
    }
}

async fn print_plan(client: &Client, format: Format) -> anyhow::Result<()> {
    let plan = client.run(&PlanLeavers).await?;
    if format == Format::Json {
        return output::json(&plan);
    }
    let summary = format!("{} of {} assigned tokens would change.", plan.changes.len(), plan.assigned_tokens);
    let rows = plan.changes.into_iter().map(|change| {
        let owner = change.username.unwrap_or_else(|| format!("ID {}", change.user_id));
        vec![
            change.serial,
            change.action,
            change.reason,
            change.resolver,
            owner,
            change.former_username.unwrap_or_default(),
        ]
    });
    output::table(&["SERIAL", "ACTION", "REASON", "RESOLVER", "OWNER", "FORMER NAME"], rows);
    print_skipped(&plan.skipped_resolvers);
    output::note(&summary);
    if plan.needs_approval {
        output::note(&format!("This needs approval: tessera leavers run --approve {}", plan.id));
    }
    Ok(())
}

fn print_skipped(resolvers: &[SkippedResolver]) {
    for SkippedResolver { resolver, problem, .. } in resolvers {
        output::note(&format!("Skipped resolver {resolver}: its user list is {problem}."));
    }
}
