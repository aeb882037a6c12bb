//! Golden tests for the records added in format level 5.

use std::sync::Arc;

use tessera_core::record::{ChallengeOriginV1, EntryPoint, QuotaV1, Record, SignedOutV1};
use tessera_core::time::UnixMillis;

use super::{check_enum, owner};

pub(super) fn challenge_origin() -> Record {
    Record::ChallengeOrigin(Arc::new(ChallengeOriginV1 {
        entry: EntryPoint::Radius,
        user: Some((owner(), "corp".into())),
        client: "10.0.0.1".into(),
        radius_client: Some("vpn".into()),
        station: None,
        expires_at: UnixMillis(300),
    }))
}

pub(super) fn quota() -> Record {
    Record::Quota(Arc::new(QuotaV1 {
        prompts: vec![UnixMillis(100), UnixMillis(200)],
        messages: vec![UnixMillis(150)],
        notices: Vec::new(),
        expires_at: UnixMillis(300),
    }))
}

pub(super) const fn signed_out() -> Record {
    Record::SignedOut(SignedOutV1 { at: UnixMillis(200), expires_at: UnixMillis(300) })
}

#[test]
fn entry_point_encoding_is_stable() {
    check_enum(
        "entry_point",
        vec![
            ("validate", EntryPoint::Validate),
            ("radius", EntryPoint::Radius),
            ("portal", EntryPoint::Portal),
            ("userservice", EntryPoint::Userservice),
            ("admin", EntryPoint::Admin),
            ("plugin", EntryPoint::Plugin),
        ],
    );
}
