//! Golden tests for the records of invitation jobs.

use std::sync::Arc;

use tessera_core::record::{
    InvitationFailure, InvitationJobV1, InvitationOptionsV1, JobPhase, JobProgressV1, RecipientV1,
    RecipientsV1, Record, TokenType,
};
use tessera_core::time::UnixMillis;

use super::{check_enum, sealed};

pub(super) fn job() -> Record {
    Record::InvitationJob(Arc::new(InvitationJobV1 {
        id: 7,
        realm: "corp".into(),
        group: "vpn".into(),
        options: InvitationOptionsV1 {
            token_type: TokenType::Totp,
            emails_per_minute: 30,
            valid_days: 14,
            reminders: 2,
            reminder_interval_days: 4,
        },
        started_at: UnixMillis(100),
        started_by: "root".into(),
        client: "10.0.0.1".into(),
        may_invite_administrators: true,
        link_key: sealed(),
        phase: JobPhase::Reminding,
        is_cancelled: false,
        pass: 3,
        chunk: 5,
        reminders_left: 1,
        due_at: UnixMillis(200),
        links_expire_at: UnixMillis(300),
        progress: JobProgressV1 { total: 900, sent: 800, skipped: 60, failed: 40, reminders_sent: 20 },
        last_error: Some("x".into()),
        expires_at: None,
    }))
}

pub(super) fn recipients() -> Record {
    let recipient = RecipientV1 {
        login: "alice".into(),
        serial: Some("T1".into()),
        completed_pass: 2,
        deferrals: 1,
        failure: Some(InvitationFailure::NoAddress),
    };
    Record::InvitationRecipients(Arc::new(RecipientsV1 {
        recipients: vec![recipient],
        expires_at: Some(UnixMillis(300)),
    }))
}

#[test]
fn invitation_enum_encodings_are_stable() {
    check_enum(
        "job_phase",
        vec![
            ("inviting", JobPhase::Inviting),
            ("waiting", JobPhase::Waiting),
            ("reminding", JobPhase::Reminding),
            ("revoking", JobPhase::Revoking),
            ("finished", JobPhase::Finished),
        ],
    );
    check_enum(
        "invitation_failure",
        vec![
            ("no_address", InvitationFailure::NoAddress),
            ("no_account", InvitationFailure::NoAccount),
            ("administrator", InvitationFailure::Administrator),
            ("enrollment", InvitationFailure::Enrollment("x".into())),
            ("delivery", InvitationFailure::Delivery("x".into())),
        ],
    );
}
