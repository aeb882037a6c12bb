//! `/admin/invitations`: jobs that email enrollment links to many users.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_ops::invitations;
use tessera_core::audit::search::timestamp;
use tessera_core::decide::rollout::invitations::{JobChange, ListInvitationJobs};
use tessera_core::record::{InvitationJobV1, JobPhase};
use tessera_proto as proto;

fn summary(job: &InvitationJobV1) -> proto::InvitationJob {
    proto::InvitationJob {
        id: job.id,
        realm: job.realm.to_string(),
        group: job.group.to_string(),
        token_type: job.options.token_type.name().to_owned(),
        phase: match job.phase {
            JobPhase::Inviting => proto::InvitationPhase::Inviting,
            JobPhase::Waiting => proto::InvitationPhase::Waiting,
            JobPhase::Reminding => proto::InvitationPhase::Reminding,
            JobPhase::Revoking => proto::InvitationPhase::Revoking,
            JobPhase::Finished => proto::InvitationPhase::Finished,
        },
        cancelled: job.is_cancelled,
        started: timestamp(job.started_at),
        started_by: job.started_by.to_string(),
        rate: job.options.emails_per_minute,
        total: job.progress.total,
        sent: job.progress.sent,
        skipped: job.progress.skipped,
        failed: job.progress.failed,
        reminders_sent: job.progress.reminders_sent,
        next_reminder: job.next_reminder_at().map(timestamp),
        error: job.last_error.as_deref().map(str::to_owned),
    }
}

pub(crate) async fn start(
    call: Call,
    request: proto::StartInvitations,
) -> Result<proto::InvitationJob, Failure> {
    let job = invitations::start(&call, &request).await?;
    Ok(summary(&job))
}

pub(crate) async fn list(call: Call, _: ListInvitationJobs) -> Result<Vec<proto::InvitationJob>, Failure> {
    let jobs = call.run(ListInvitationJobs).await?;
    Ok(jobs.iter().map(|job| summary(job)).collect())
}

pub(crate) async fn show(
    call: Call,
    request: proto::ShowInvitationJob,
) -> Result<proto::InvitationJobDetails, Failure> {
    let details = call.run(request).await?;
    let failures = details.failures.iter().map(|(username, reason)| proto::FailedInvitation {
        username: username.to_string(),
        reason: reason.to_string(),
    });
    Ok(proto::InvitationJobDetails { job: summary(&details.job), failures: failures.collect() })
}

pub(crate) async fn remind(
    call: Call,
    request: proto::SendReminders,
) -> Result<proto::InvitationJob, Failure> {
    let job = invitations::change(&call, request.id, JobChange::Remind).await?;
    Ok(summary(&job))
}

pub(crate) async fn cancel(
    call: Call,
    request: proto::CancelInvitations,
) -> Result<proto::InvitationJob, Failure> {
    let change = if request.revoke { JobChange::Revoke } else { JobChange::Cancel };
    let job = invitations::change(&call, request.id, change).await?;
    Ok(summary(&job))
}
