//! `/admin/userstatus` and `/admin/invitations`: enrollment status and invitation jobs (Tessera only).

use std::collections::BTreeMap;

use reqwest::Method;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;

/// Selects users. A field that is `None` matches all users.
#[derive(Debug, Clone, Default)]
pub struct UserFilter {
    /// The realm. Required for invitations.
    pub realm: Option<String>,
    /// The name of a directory group.
    pub group: Option<String>,
    /// Words to find in the name, username or email address.
    pub search: Option<String>,
}

impl UserFilter {
    fn parameters<'a>(&'a self, more: &[(&'a str, Option<&'a str>)]) -> Vec<(&'a str, &'a str)> {
        let own = [
            ("realm", self.realm.as_deref()),
            ("group", self.group.as_deref()),
            ("q", self.search.as_deref()),
        ];
        own.iter().chain(more).filter_map(|&(name, value)| Some((name, value?))).collect()
    }
}

/// The parameters of [`Client::user_status`].
#[derive(Debug, Clone, Default)]
pub struct UserStatusQuery {
    /// The users to list.
    pub filter: UserFilter,
    /// `not_enrolled`, `invited`, `enrolled`, `locked`, `disabled` or `blocked`.
    pub status: Option<String>,
    /// The number of users to skip.
    pub offset: usize,
    /// The number of users to return, at most 10,000. Use 0 to get only the counts.
    pub limit: usize,
    /// Whether the server fetches the users from the resolvers again instead of using its cache.
    pub refresh: bool,
}

/// One page of users, with the counts for all pages.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UserStatusList {
    /// The users, sorted by name.
    pub users: Vec<UserWithStatus>,
    /// The number of matching users.
    pub total: usize,
    /// The number of users with each status, before the status filter is applied.
    pub counts: BTreeMap<String, u64>,
    /// The number of matching users who have no email address.
    pub without_email: usize,
    /// The groups in the selected realms.
    pub groups: Vec<String>,
    /// The resolvers that could not be listed.
    pub unavailable_resolvers: Vec<String>,
    /// The resolvers whose directory returned only some of its users.
    pub truncated_resolvers: Vec<String>,
    /// Whether the server records login times, if it says so.
    pub records_last_login: Option<bool>,
}

/// A user and their enrollment status.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UserWithStatus {
    /// The login, without the realm.
    pub username: String,
    /// The realm that the status applies to.
    pub realm: String,
    /// The full name; may be empty.
    pub name: String,
    /// The email address; may be empty.
    pub email: String,
    /// `None` if the caller may not see tokens in this realm.
    pub status: Option<String>,
    /// The types of the user's tokens.
    pub methods: Vec<String>,
    /// The last successful login in ISO 8601, if the server records it.
    pub last_login: Option<String>,
}

/// The options of an invitation job. `None` selects the server's default.
#[derive(Debug, Clone, Default)]
pub struct InvitationOptions {
    /// The type of token that users set up.
    pub token_type: Option<String>,
    /// Emails per minute.
    pub rate: Option<u32>,
    /// Days until a link expires.
    pub valid_days: Option<u32>,
    /// The number of reminders.
    pub reminders: Option<u32>,
    /// Days between reminders.
    pub reminder_days: Option<u32>,
}

/// The phase of an invitation job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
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
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct InvitationJob {
    /// Identifies the job in other calls.
    pub id: u32,
    /// The realm of the recipients.
    pub realm: String,
    /// The group of the recipients; empty for the whole realm.
    pub group: String,
    /// The current phase.
    pub phase: InvitationPhase,
    /// Whether an administrator has cancelled the job.
    pub cancelled: bool,
    /// The start time, in ISO 8601.
    pub started: String,
    /// The number of recipients.
    pub total: u32,
    /// The invitations that the mail server has accepted.
    pub sent: u32,
    /// The recipients who no longer needed an invitation.
    pub skipped: u32,
    /// The recipients who could not be invited.
    pub failed: u32,
    /// The reminders that the mail server has accepted.
    pub reminders_sent: u32,
    /// The time of the next reminder, in ISO 8601.
    pub next_reminder: Option<String>,
    /// The error that is delaying the job. The job retries automatically.
    pub error: Option<String>,
}

/// An invitation job with its failures.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct InvitationJobDetails {
    /// The job's progress.
    pub job: InvitationJob,
    /// The users who could not be invited.
    pub failures: Vec<FailedInvitation>,
}

/// A user who could not be invited.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FailedInvitation {
    /// The login, without the realm.
    pub username: String,
    /// The cause, for display.
    pub reason: String,
}

impl Client {
    /// Lists users with their enrollment status.
    pub async fn user_status(&self, query: &UserStatusQuery) -> Result<UserStatusList, ClientError> {
        let (offset, limit) = (query.offset.to_string(), query.limit.to_string());
        let parameters = query.filter.parameters(&[
            ("status", query.status.as_deref()),
            ("offset", Some(&offset)),
            ("limit", Some(&limit)),
            ("refresh", query.refresh.then_some("true")),
        ]);
        self.slow_call(Method::GET, "/admin/userstatus", &parameters).await?.into_value()
    }

    /// Exports all matching users as CSV.
    pub async fn user_status_csv(
        &self,
        filter: &UserFilter,
        status: Option<&str>,
    ) -> Result<String, ClientError> {
        self.fetch_text(
            "/admin/userstatus",
            &filter.parameters(&[("status", status), ("outform", Some("csv"))]),
        )
        .await
    }

    /// Starts emailing enrollment links to the matching users who have no token and no valid link.
    pub async fn start_invitations(
        &self,
        filter: &UserFilter,
        options: &InvitationOptions,
    ) -> Result<InvitationJob, ClientError> {
        let [rate, valid_days, reminders, reminder_days] =
            [options.rate, options.valid_days, options.reminders, options.reminder_days]
                .map(|number| number.map(|number| number.to_string()));
        let parameters = filter.parameters(&[
            ("type", options.token_type.as_deref()),
            ("rate", rate.as_deref()),
            ("valid_days", valid_days.as_deref()),
            ("reminders", reminders.as_deref()),
            ("reminder_days", reminder_days.as_deref()),
        ]);
        self.slow_call(Method::POST, "/admin/invitations/start", &parameters).await?.into_value()
    }

    /// Lists the invitation jobs, newest first.
    pub async fn invitation_jobs(&self) -> Result<Vec<InvitationJob>, ClientError> {
        self.get("/admin/invitations/list", &[]).await?.into_value()
    }

    /// Returns an invitation job and the users that it could not invite.
    pub async fn invitation_job(&self, id: u32) -> Result<InvitationJobDetails, ClientError> {
        self.get("/admin/invitations/show", &[("id", &id.to_string())]).await?.into_value()
    }

    /// Sends a job's unused links again.
    pub async fn send_reminders(&self, id: u32) -> Result<InvitationJob, ClientError> {
        self.post("/admin/invitations/remind", &[("id", &id.to_string())]).await?.into_value()
    }

    /// Stops a job's invitations and reminders. If `revoke` is set, its unused links are revoked too.
    pub async fn cancel_invitations(&self, id: u32, revoke: bool) -> Result<InvitationJob, ClientError> {
        let (id, revoke) = (id.to_string(), revoke.to_string());
        self.post("/admin/invitations/cancel", &[("id", &id), ("revoke", &revoke)]).await?.into_value()
    }
}
