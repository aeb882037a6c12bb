//! `/admin/userstatus` and `/admin/invitations`: enrollment status and invitation jobs (Tessera only).

use reqwest::Method;
use tessera_proto::{InvitationJob, InvitationJobDetails, UserStatusList};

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
