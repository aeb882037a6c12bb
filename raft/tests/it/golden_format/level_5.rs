//! Golden tests for the records added in format level 5.

use std::sync::Arc;

use tessera_core::record::{
    ChallengeOriginV1, EntryPoint, PasswordHintV1, QuotaV1, RadiusClientV2, RadiusOptionsV1, Record,
    SignedOutV1,
};
use tessera_core::time::UnixMillis;

use super::{check_enum, owner, radius_client};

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

pub(super) const fn signed_out_record() -> Record {
    Record::SignedOut(SignedOutV1 { at: UnixMillis(200), expires_at: UnixMillis(300) })
}

pub(super) fn password_hint() -> Record {
    Record::PasswordHint(Arc::new(PasswordHintV1 {
        accepted: Some(*b"abc"),
        rejected: vec![*b"def"],
        last_input: None,
        attempts_expire_at: Some(UnixMillis(200)),
        expires_at: UnixMillis(300),
    }))
}

pub(super) fn radius_client_with_options() -> Record {
    let options = RadiusOptionsV1 { nas_identifier: Some("vpn".into()), records_accounting: true };
    Record::RadiusClientV2(Arc::new(RadiusClientV2 { base: Arc::new(radius_client()), options }))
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
