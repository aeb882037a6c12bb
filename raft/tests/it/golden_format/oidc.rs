//! The OIDC records.

use std::sync::Arc;

use tessera_core::record::{
    AuthorizationV1, OidcClientV1, OidcSessionV1, OidcSubjectV1, ProofV1, ProvenFactor, Record, ScopesV1,
    SigningAlgorithm, SigningKeyV1, SubjectHolder, TokenType,
};
use tessera_core::time::UnixMillis;

use super::{check_enum, sealed, user_session};

pub(super) fn client() -> OidcClientV1 {
    OidcClientV1 {
        instance: 300,
        redirect_uris: vec!["https://a/in".into()],
        logout_uris: vec!["https://a/out".into()],
        is_public: true,
        algorithm: SigningAlgorithm::Es256,
        email_verified: false,
        issuer: Some("https://b".into()),
    }
}

pub(super) fn session() -> Arc<OidcSessionV1> {
    Arc::new(OidcSessionV1 {
        base: Arc::new(user_session()),
        proof: Some(ProofV1 {
            at: UnixMillis(200),
            has_password: true,
            factor: ProvenFactor::Upstream(None),
            subject: [5; 16],
        }),
        authorizations: vec![AuthorizationV1 {
            application: "wiki".into(),
            instance: 300,
            scopes: ScopesV1 { profile: true, email: false, groups: true },
            code_hash: [1; 32],
            redirect_uri_hash: [2; 32],
            code_challenge: Some([3; 32]),
            nonce: Some("n".into()),
            access_token_hash: Some([4; 32]),
            expires_at: UnixMillis(400),
        }],
        earlier: vec!["ab12".into()],
        created_at: UnixMillis(100),
    })
}

pub(super) fn subject() -> Record {
    Record::OidcSubject(Arc::new(OidcSubjectV1 {
        id: [5; 16],
        login: [6; 8],
        epoch: 300,
        holder: SubjectHolder::Departed,
        name: Some([7; 8]),
        has_unchecked_token: true,
    }))
}

pub(super) fn signing_keys() -> Record {
    Record::SigningKeys(Arc::new([SigningKeyV1 {
        id: "k".into(),
        algorithm: SigningAlgorithm::Es256,
        public_key: [4, 5].into(),
        private_key: sealed(),
        signs_from: UnixMillis(300),
    }]))
}

#[test]
fn choices() {
    check_enum(
        "subject_holder",
        vec![
            ("present", SubjectHolder::Present),
            ("departed", SubjectHolder::Departed),
            ("moved", SubjectHolder::Moved),
        ],
    );
    check_enum(
        "signing_algorithm",
        SigningAlgorithm::ALL.map(|algorithm| (algorithm.name(), algorithm)).to_vec(),
    );
    check_enum(
        "proven_factor",
        vec![
            ("token", ProvenFactor::Token { serial: "T1".into(), method: TokenType::Totp }),
            ("upstream", ProvenFactor::Upstream(Some("T1".into()))),
        ],
    );
}
