//! Starts and changes invitation jobs.

use std::sync::Arc;
use tessera_proto as proto;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::rollout::invitations::{ChangeInvitationJob, JobChange, StartInvitations};
use tessera_core::record::{InvitationJobV1, InvitationOptionsV1, TokenType};

use crate::user_status::filter;

#[must_use]
pub fn options(sent: &proto::StartInvitations) -> InvitationOptionsV1 {
    let defaults = InvitationOptionsV1::default();
    InvitationOptionsV1 {
        token_type: sent.token_type.as_deref().and_then(TokenType::find).unwrap_or(defaults.token_type),
        emails_per_minute: sent.rate.unwrap_or(defaults.emails_per_minute),
        valid_days: sent.valid_days.unwrap_or(defaults.valid_days),
        reminders: sent.reminders.unwrap_or(defaults.reminders),
        reminder_interval_days: sent.reminder_days.unwrap_or(defaults.reminder_interval_days),
    }
}

pub async fn start(call: &Call, sent: &proto::StartInvitations) -> Result<Arc<InvitationJobV1>, Failure> {
    let request =
        StartInvitations { filter: filter(Some(&sent.realm), &sent.filter), options: options(sent) };
    call.run_as_action("admin/invitations/start", request).await
}

pub async fn change(call: &Call, id: u32, change: JobChange) -> Result<Arc<InvitationJobV1>, Failure> {
    let action = match change {
        JobChange::Remind => "admin/invitations/remind",
        JobChange::Cancel | JobChange::Revoke => "admin/invitations/cancel",
    };
    call.run_as_action(action, ChangeInvitationJob { id, change }).await
}
