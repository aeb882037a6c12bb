//! Enrollment links, and the jobs that email them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::secret::{Secret, plain};

/// A single-use enrollment link.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "Invitation")]
pub struct TokenLink {
    /// The serial of the pending token.
    pub serial: String,
    /// For an administrator, this is only the path while `selfservice.url` is unset.
    #[serde(with = "plain")]
    #[schemars(with = "String")]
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
