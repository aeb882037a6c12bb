//! `/admin/invitations`: jobs that email enrollment links to many users.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Flag, Number, OneOf, Param, Text, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::invitations;
use tessera_core::audit::search::timestamp;
use tessera_core::decide::rollout::invitations::{JobChange, ListInvitationJobs, ShowInvitationJob};
use tessera_core::decision::Refusal;
use tessera_core::record::{InvitationJobV1, JobPhase};
use tessera_proto as proto;

use super::user_status::FILTER;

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

const ID: &[Param] = &[required("id", Number, "ID of the job")];

fn job_id(call: &Call) -> Result<u32, Refusal> {
    call.params.number("id")?.ok_or(Refusal::MissingParameter("id"))
}

pub(crate) const START: Doc =
    Doc::new("Starts emailing enrollment links to the users who have no token and no valid link.", &[value::<proto::InvitationJob>()])
        .notes("Requires `selfservice.url`, an email provider, and permission to list users, see tokens and enroll this token type. Tessera extension.")
        .with_params(&[
            &[required("realm", Text, "the realm whose users are invited")],
            FILTER,
            &[
                optional("type", OneOf(&["totp", "hmac", "fido2", "push", "qr"]), "token type (default: `totp`)"),
                optional("rate", Number, "emails per minute (default: 30, at most 60,000)"),
                optional("valid_days", Number, "days until a link expires (default: 14, at most 30)"),
                optional("reminders", Number, "number of reminders (default: 2, at most 5)"),
                optional("reminder_days", Number, "days between reminders (default: 4, at most 30)"),
            ],
        ])
        .listing();

pub(crate) async fn start(call: Call) -> Result<Reply, Failure> {
    let job = invitations::start(&call).await?;
    Ok(reply::value(summary(&job)))
}

pub(crate) const LIST: Doc =
    Doc::new("Lists the invitation jobs, newest first.", &[value::<Vec<proto::InvitationJob>>()]);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let jobs = call.run(ListInvitationJobs).await?;
    Ok(reply::value(jobs.iter().map(|job| summary(job)).collect::<Vec<_>>()))
}

pub(crate) const SHOW: Doc = Doc::new(
    "Returns an invitation job and the users that it could not invite.",
    &[value::<proto::InvitationJobDetails>()],
)
.with_params(&[ID]);

pub(crate) async fn show(call: Call) -> Result<Reply, Failure> {
    let details = call.run(ShowInvitationJob { id: job_id(&call)? }).await?;
    let failures = details.failures.iter().map(|(username, reason)| proto::FailedInvitation {
        username: username.to_string(),
        reason: reason.to_string(),
    });
    Ok(reply::value(proto::InvitationJobDetails { job: summary(&details.job), failures: failures.collect() }))
}

pub(crate) const REMIND: Doc =
    Doc::new("Sends a job's unused links again.", &[value::<proto::InvitationJob>()]).with_params(&[ID]);

pub(crate) async fn remind(call: Call) -> Result<Reply, Failure> {
    let job = invitations::change(&call, job_id(&call)?, JobChange::Remind).await?;
    Ok(reply::value(summary(&job)))
}

pub(crate) const CANCEL: Doc =
    Doc::new("Stops a job's invitations and reminders.", &[value::<proto::InvitationJob>()])
        .with_params(&[ID, &[optional("revoke", Flag, "also revoke the links that have not been used")]]);

pub(crate) async fn cancel(call: Call) -> Result<Reply, Failure> {
    let change =
        if call.params.flag("revoke")? == Some(true) { JobChange::Revoke } else { JobChange::Cancel };
    let job = invitations::change(&call, job_id(&call)?, change).await?;
    Ok(reply::value(summary(&job)))
}
