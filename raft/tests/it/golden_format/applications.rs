//! The application record.

use std::sync::Arc;

use tessera_core::record::{
    ApplicationKeyV1, ApplicationKind, ApplicationV1, ChallengeOriginV2, ConnectionV1, FirstFactor,
    GroupReplyV1, GroupV1, Record, TokenType,
};
use tessera_core::time::UnixMillis;

use super::check_enum;

pub(super) fn challenge_origin() -> Record {
    let Record::ChallengeOrigin(base) = super::level_5::challenge_origin() else { panic!("not an origin") };
    Record::ChallengeOriginV2(Arc::new(ChallengeOriginV2 { base, application: "office".into() }))
}

pub(super) fn record() -> Record {
    Record::Application(Arc::new(ApplicationV1 {
        kind: ApplicationKind::Api,
        enabled: true,
        connection: ConnectionV1 {
            radius_clients: vec!["gw".into()],
            keys: vec![ApplicationKeyV1 { hash: [7; 32], created_at: UnixMillis(300) }],
            networks: vec!["::1/128".into()],
            oidc: Some(super::oidc::client()),
        },
        realm: "corp".into(),
        groups: vec![GroupV1 { resolver: "staff".into(), id: "42".into(), name: "vpn".into() }],
        first_factor: FirstFactor::Pin,
        methods: Some(vec![TokenType::Totp]),
        grace_until: Some(UnixMillis(400)),
        prompts_for_otp: false,
        replies: vec![GroupReplyV1 { group: None, attributes: "Class=a".into() }],
        ..ApplicationV1::linotp(ConnectionV1::default())
    }))
}

#[test]
fn choices() {
    check_enum("application_kind", ApplicationKind::ALL.map(|kind| (kind.name(), kind)).to_vec());
    check_enum("first_factor", FirstFactor::ALL.map(|factor| (factor.name(), factor)).to_vec());
}
