//! Starts and changes invitation jobs.

use std::sync::Arc;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::Params;
use tessera_core::decide::rollout::invitations::{ChangeInvitationJob, JobChange, StartInvitations};
use tessera_core::decision::Refusal;
use tessera_core::record::{InvitationJobV1, InvitationOptionsV1, TokenType};

use crate::user_status::read_filter;

pub fn read_options(params: &Params) -> Result<InvitationOptionsV1, Refusal> {
    let defaults = InvitationOptionsV1::default();
    let find_type =
        |name: &str| TokenType::find(name).ok_or_else(|| Refusal::UnknownTokenType(name.to_owned()));
    Ok(InvitationOptionsV1 {
        token_type: params.non_empty("type").map_or(Ok(defaults.token_type), find_type)?,
        emails_per_minute: params.number("rate")?.unwrap_or(defaults.emails_per_minute),
        valid_days: params.number("valid_days")?.unwrap_or(defaults.valid_days),
        reminders: params.number("reminders")?.unwrap_or(defaults.reminders),
        reminder_interval_days: params.number("reminder_days")?.unwrap_or(defaults.reminder_interval_days),
    })
}

pub async fn start(call: &Call) -> Result<Arc<InvitationJobV1>, Failure> {
    let request =
        StartInvitations { filter: read_filter(&call.params), options: read_options(&call.params)? };
    call.run_as_action("admin/invitations/start", request).await
}

pub async fn change(call: &Call, id: u32, change: JobChange) -> Result<Arc<InvitationJobV1>, Failure> {
    let action = match change {
        JobChange::Remind => "admin/invitations/remind",
        JobChange::Cancel | JobChange::Revoke => "admin/invitations/cancel",
    };
    call.run_as_action(action, ChangeInvitationJob { id, change }).await
}
