//! Enrollment links, and the jobs that email them.

use clap::Args;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Route, operation};
use crate::secret::{Secret, plain};
use crate::user::UserFilter;

/// Starts emailing enrollment links to the users who have no token and no valid link.
///
/// Requires `selfservice.url`, an email provider, and permission to list users, see tokens and enroll this token type.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct StartInvitations {
    /// The realm whose users are invited.
    #[arg(long)]
    pub realm: String,
    #[serde(flatten)]
    #[command(flatten)]
    pub filter: UserFilter,
    /// The token type; `totp` by default.
    #[serde(rename = "type")]
    #[schemars(extend("enum" = INVITED_TYPES))]
    #[arg(long = "type", value_name = "TYPE", value_parser = INVITED_TYPES)]
    pub token_type: Option<String>,
    /// Emails per minute for this job, at most 60,000 and within the provider's budget; 30 by default.
    #[arg(long, value_name = "NUMBER")]
    pub rate: Option<u32>,
    /// Days until a link expires, at most 30; 14 by default.
    #[arg(long, value_name = "DAYS")]
    pub valid_days: Option<u32>,
    /// The number of reminders, at most 5; 2 by default.
    #[arg(long, value_name = "NUMBER")]
    pub reminders: Option<u32>,
    /// Days between reminders, at most 30; 4 by default.
    #[arg(long, value_name = "DAYS")]
    pub reminder_days: Option<u32>,
}

operation!(StartInvitations, Route::post("/admin/invitations/start").listing(), InvitationJob);

/// The token types that users can set up with a link.
pub const INVITED_TYPES: [&str; 5] = ["totp", "hmac", "fido2", "push", "qr"];

/// Lists the invitation jobs, newest first.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ListInvitationJobs;

operation!(ListInvitationJobs, Route::get("/admin/invitations/list"), Vec<InvitationJob>);

/// Returns an invitation job and the users that it could not invite.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct ShowInvitationJob {
    /// The ID of the job.
    pub id: u32,
}

operation!(ShowInvitationJob, Route::get("/admin/invitations/show"), InvitationJobDetails);

/// Sends a job's unused links again.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct SendReminders {
    /// The ID of the job.
    pub id: u32,
}

operation!(SendReminders, Route::post("/admin/invitations/remind"), InvitationJob);

/// Stops a job's invitations and reminders.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct CancelInvitations {
    /// The ID of the job.
    pub id: u32,
    /// Also revoke the links that have not been used.
    #[serde(default)]
    #[arg(long)]
    pub revoke: bool,
}

operation!(CancelInvitations, Route::post("/admin/invitations/cancel"), InvitationJob);

/// A single-use enrollment link.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "Invitation")]
pub struct TokenLink {
    /// The serial of the pending token.
    pub serial: String,
    /// For an administrator, this is only the path while `selfservice.url` is unset.
    #[serde(serialize_with = "plain")]
    pub link: Secret,
    /// Expiry time, in ISO 8601.
    pub expires: String,
    /// The address that the link was sent to, or null if it was not sent.
    pub sent_to: Option<String>,
}

/// The phase of an invitation job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum InvitationPhase {
    /// The job is sending invitations.
    Inviting,
    /// The job is waiting for the next reminder, or for its links to expire.
    Waiting,
    /// The job is sending reminders.
    Reminding,
    /// The job is removing its unused links.
    Revoking,
    /// The job has no valid links left.
    Finished,
    /// A phase that this client does not know.
    #[serde(other)]
    Unknown,
}

/// A job that emails enrollment links.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct InvitationJob {
    /// Identifies the job in other calls.
    pub id: u32,
    /// The realm of the recipients.
    pub realm: String,
    /// The group of the recipients; empty for the whole realm.
    pub group: String,
    /// `inviting`, `waiting`, `reminding`, `revoking` or `finished`.
    #[schemars(with = "String")]
    pub phase: InvitationPhase,
    /// Whether an administrator has cancelled the job.
    pub cancelled: bool,
    /// The start time, in ISO 8601.
    pub started: String,
    /// The number of recipients.
    pub total: u32,
    /// The invitations that the mail server has accepted.
    pub sent: u32,
    /// Users who had a token or another link by the time the job reached them.
    pub skipped: u32,
    /// The recipients who could not be invited.
    pub failed: u32,
    /// The reminders that the mail server has accepted.
    pub reminders_sent: u32,
    /// The time of the next reminder, in ISO 8601.
    pub next_reminder: Option<String>,
    /// The error that is delaying the job. The job retries automatically.
    pub error: Option<String>,
    pub token_type: String,
    pub started_by: String,
    /// Emails per minute.
    pub rate: u32,
}

/// An invitation job with its failures.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct InvitationJobDetails {
    /// The job's progress.
    pub job: InvitationJob,
    /// The users who could not be invited.
    pub failures: Vec<FailedInvitation>,
}

/// A user who could not be invited.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct FailedInvitation {
    /// The login, without the realm.
    pub username: String,
    /// The cause, for display.
    pub reason: String,
}
