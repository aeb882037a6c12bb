//! Golden tests for the records added in format level 5.

use std::sync::Arc;

use tessera_core::record::{
    ChallengeOriginV1, EntryPoint, ForeignPin, LearnedLoginsV1, MigratedItemV1, MigratedTokenV1,
    PasswordHintV1, Pin, QuotaV1, RadiusClientV2, RadiusOptionsV1, Record, SignedOutV1,
};
use tessera_core::secret::KeyId;
use tessera_core::time::UnixMillis;

use super::{check_enum, owner, radius_client, sealed};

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

pub(super) fn migrated_token() -> Record {
    Record::MigratedToken(Arc::new(MigratedTokenV1 {
        key: KeyId(2),
        source_seed: [1; 8],
        source_pin: [2; 8],
        source_fail_count: 3,
        fields: vec![[4; 8]],
    }))
}

pub(super) const fn migrated_item() -> Record {
    Record::MigratedItem(MigratedItemV1 { key: KeyId(2), source: [1; 8], stored: [2; 8] })
}

pub(super) fn learned_logins() -> Record {
    Record::LearnedLogins(Arc::new(LearnedLoginsV1 {
        user: "alice@corp".into(),
        matched: 5,
        unmatched: 6,
        unchecked: 7,
        is_latest_unmatched: true,
        expires_at: UnixMillis(300),
    }))
}

pub(super) fn foreign_pin() -> Pin {
    Pin::Foreign(ForeignPin { salt: [3; 16], hash: sealed() })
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
            ("oidc", EntryPoint::Oidc),
        ],
    );
}
