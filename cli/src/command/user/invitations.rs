//! `tessera user invitations`: email enrollment links to many users.

use tessera_client::{
    CancelInvitations, InvitationJob, InvitationJobDetails, InvitationPhase, ListInvitationJobs,
    ListUserStatus, SendReminders, ShowInvitationJob, StartInvitations,
};

use super::status::ensure_complete;
use crate::command::prelude::*;
use crate::command::prompt::Confirmation;
use crate::command::timestamp::format_seconds;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Subcommand)]
pub(crate) enum Invitations {
    /// Invite all users who have no token and no valid link.
    ///
    /// A job covers one realm and up to 100,000 users with 2 MiB of usernames. Only one job per realm sends at a
    /// time. If the leader fails, up to 25 emails are sent twice, with the same links.
    ///
    /// You need the permissions `userlist` and `show` in the realm, and permission to enroll the token type. The job
    /// continues even if your account is removed. The audit action is `admin/invite`.
    #[command(after_help = "Examples:\n  tessera user invitations start --realm demo --dry-run\n  \
        tessera user invitations start --realm demo --group sales --rate 120 --wait")]
    Start(Start),
    /// List the invitation jobs.
    ///
    /// When its links expire, a job deletes the tokens that were never set up, and stays listed for another 30 days.
    #[command(after_help = "Example:\n  tessera user invitations list")]
    List,
    /// Show a job's progress and the users that it could not invite.
    ///
    /// While the directory or mail server is unavailable, the job retries every 30 seconds. A user is listed as
    /// failed if the mail server rejects the email or defers it five times. Later bounces are not tracked.
    #[command(after_help = "Example:\n  tessera user invitations show 1 --wait")]
    Show {
        #[command(flatten)]
        job: ShowInvitationJob,
        /// Wait until the job has stopped sending
        #[arg(long)]
        wait: bool,
    },
    /// Resend a job's unused links.
    #[command(after_help = "Example:\n  tessera user invitations remind 1")]
    Remind(SendReminders),
    /// Stop a job's invitations and reminders.
    #[command(after_help = "Example:\n  tessera user invitations cancel 1 --revoke")]
    Cancel(CancelInvitations),
}

#[derive(Args, Debug)]
pub(crate) struct Start {
    #[command(flatten)]
    request: StartInvitations,
    /// Count the recipients without sending anything
    #[arg(long)]
    dry_run: bool,
    /// Wait until all invitations are sent; the job continues if you interrupt the command
    ///
    /// The exit code is 1 if there are failures and no invitation was sent.
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    confirmation: Confirmation,
}

impl Invitations {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let job = match self {
            Self::Start(start) => return start.run(client, format).await,
            Self::List => return list(client, format).await,
            Self::Show { job, wait } => return show(client, format, job.id, wait).await.map(drop),
            Self::Remind(request) => client.run(&request).await?,
            Self::Cancel(request) => client.run(&request).await?,
        };
        output::result(format, &summary(&job), &job)
    }
}

impl Start {
    async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        if self.dry_run || self.confirmation.needs_prompt() {
            let query = ListUserStatus {
                realm: Some(self.request.realm.clone()),
                filter: self.request.filter.clone(),
                status: Some("not_enrolled".to_owned()),
                limit: Some(0),
                refresh: true,
                ..ListUserStatus::default()
            };
            let list = client.run(&query).await?;
            ensure_complete(&list)?;
            let (total, without_email) = (list.total, list.without_email);
            let text = format!("Users to invite: {total} ({without_email} without an email address).");
            if self.dry_run {
                return output::result(
                    format,
                    &text,
                    &serde_json::json!({ "total": total, "without_email": without_email }),
                );
            }
            self.confirmation.confirm(&format!("{text} Send the invitations?"))?;
        }
        let id = client.run(&self.request).await?.id;
        output::note(&format!(
            "Job {id} is running in the background. Check it with `tessera user invitations show {id}`."
        ));
        let InvitationJob { sent, failed, .. } = show(client, format, id, self.wait).await?;
        anyhow::ensure!(!self.wait || sent > 0 || failed == 0, "no invitation was sent");
        Ok(())
    }
}

async fn list(client: &Client, format: Format) -> anyhow::Result<()> {
    let jobs = client.run(&ListInvitationJobs).await?;
    if format == Format::Json {
        return output::json(&jobs);
    }
    let cells = |job: &InvitationJob| {
        let texts = [
            job.id.to_string(),
            format_seconds(&job.started),
            job.realm.clone(),
            job.group.clone(),
            state(job).to_owned(),
        ];
        texts.into_iter().chain([job.total, job.sent, job.failed].map(|count| count.to_string())).collect()
    };
    output::table(
        &["ID", "STARTED", "REALM", "GROUP", "STATE", "USERS", "SENT", "FAILED"],
        jobs.iter().map(cells),
    );
    for job in &jobs {
        if let Some(error) = &job.error {
            output::note(&format!("Job {} is delayed and will retry: {error}", job.id));
        }
    }
    Ok(())
}

async fn show(client: &Client, format: Format, id: u32, wait: bool) -> anyhow::Result<InvitationJob> {
    let mut reported_error = None;
    let details = loop {
        let details = client.run(&ShowInvitationJob { id }).await?;
        let job = &details.job;
        if let Some(error) = job.error.as_ref().filter(|_| job.error != reported_error) {
            output::print_progress("");
            output::note(&format!("The job is delayed and will retry: {error}"));
        }
        reported_error.clone_from(&job.error);
        if !wait
            || !matches!(
                job.phase,
                InvitationPhase::Inviting | InvitationPhase::Reminding | InvitationPhase::Revoking
            )
        {
            break details;
        }
        output::print_progress(&summary(job));
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    output::print_progress("");
    output::show(format, &details, print_details)?;
    Ok(details.job)
}

fn print_details(details: &InvitationJobDetails) {
    output::line(&summary(&details.job));
    if let Some(at) = &details.job.next_reminder {
        output::line(&format!("next reminder: {}", format_seconds(at)));
    }
    if !details.failures.is_empty() {
        let rows =
            details.failures.iter().map(|failure| vec![failure.username.clone(), failure.reason.clone()]);
        output::table_with_long_text(&["NOT INVITED", "REASON"], rows);
    }
}

const fn state(job: &InvitationJob) -> &'static str {
    match job.phase {
        InvitationPhase::Inviting => "inviting",
        InvitationPhase::Reminding => "reminding",
        InvitationPhase::Revoking => "revoking links",
        InvitationPhase::Waiting | InvitationPhase::Finished if job.cancelled => "cancelled",
        InvitationPhase::Waiting => "sent",
        InvitationPhase::Finished => "expired",
        InvitationPhase::Unknown => "unknown",
    }
}

fn summary(job: &InvitationJob) -> String {
    let InvitationJob { id, total, sent, skipped, failed, reminders_sent, .. } = job;
    format!(
        "job {id} ({}): {sent} of {total} invited, {skipped} skipped, {failed} failed, {reminders_sent} reminded",
        state(job)
    )
}
