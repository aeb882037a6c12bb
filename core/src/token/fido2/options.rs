//! The JSON options passed to `navigator.credentials`.

use serde::Serialize;

use super::credential::StoredCredential;
use crate::algo::webauthn::Algorithm;

/// The only credential type that the standard defines.
const PUBLIC_KEY: &str = "public-key";

/// A credential to allow at login or to exclude at registration.
#[derive(Serialize)]
pub(super) struct CredentialDescriptor {
    #[serde(rename = "type")]
    kind: &'static str,
    id: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    transports: Vec<String>,
}

impl From<StoredCredential> for CredentialDescriptor {
    fn from(stored: StoredCredential) -> Self {
        Self { kind: PUBLIC_KEY, id: stored.credential_id, transports: stored.transports }
    }
}

#[derive(Serialize)]
pub(super) struct RelyingParty<'a> {
    pub(super) name: &'a str,
    pub(super) id: &'a str,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct UserEntity<'a> {
    pub(super) name: &'a str,
    pub(super) id: &'a str,
    pub(super) display_name: &'a str,
}

#[derive(Serialize)]
pub(super) struct CredentialParameter {
    #[serde(rename = "type")]
    kind: &'static str,
    alg: i64,
}

/// Returns the supported algorithms in order of preference.
pub(super) fn parameters() -> [CredentialParameter; 3] {
    Algorithm::ALL.map(|alg| CredentialParameter { kind: PUBLIC_KEY, alg: alg.number() })
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct AuthenticatorSelection<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    authenticator_attachment: Option<&'static str>,
    resident_key: &'a str,
    require_resident_key: bool,
    user_verification: &'a str,
}

impl<'a> AuthenticatorSelection<'a> {
    /// Builds the selection criteria. `hints` lists the authenticator types that browsers offer first.
    pub(super) fn new(hints: &[Box<str>], resident_key: &'a str, user_verification: &'a str) -> Self {
        let platform_count = hints.iter().filter(|kind| &***kind == "client-device").count();
        let authenticator_attachment = match platform_count {
            _ if hints.is_empty() => None,
            0 => Some("cross-platform"),
            all if all == hints.len() => Some("platform"),
            _ => None,
        };
        let require_resident_key = resident_key == "required";
        Self { authenticator_attachment, resident_key, require_resident_key, user_verification }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Extensions {
    pub(super) cred_props: bool,
}

/// Options for `navigator.credentials.create`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct CreationOptions<'a> {
    pub(super) rp: RelyingParty<'a>,
    pub(super) user: UserEntity<'a>,
    pub(super) challenge: &'a str,
    pub(super) pub_key_cred_params: [CredentialParameter; 3],
    /// The timeout in milliseconds.
    pub(super) timeout: u64,
    pub(super) exclude_credentials: Vec<CredentialDescriptor>,
    pub(super) authenticator_selection: AuthenticatorSelection<'a>,
    pub(super) attestation: &'a str,
    pub(super) extensions: Extensions,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    pub(super) hints: &'a [Box<str>],
}

/// Options for `navigator.credentials.get`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RequestOptions<'a> {
    pub(super) challenge: &'a str,
    /// The timeout in milliseconds.
    pub(super) timeout: u64,
    pub(super) rp_id: &'a str,
    pub(super) allow_credentials: [CredentialDescriptor; 1],
    pub(super) user_verification: &'a str,
}
