//! Parsers for browser responses, in the `PublicKeyCredential.toJSON()` format or LinOTP's self-service variant.

use serde::Deserialize;

use crate::text::base64url;

/// Maximum response size in bytes. A certificate takes a few kilobytes.
const LENGTH_MAX: usize = 128 * 1024;

/// The fields common to attestations and assertions. `rawId` duplicates `id`.
#[derive(Deserialize)]
struct CredentialJson<R> {
    id: String,
    response: R,
    transports: Option<Vec<String>>,
    #[serde(default, rename = "clientExtensionResults")]
    extensions: Extensions,
}

#[derive(Default, Deserialize)]
struct Extensions {
    #[serde(default, rename = "credProps")]
    properties: Properties,
}

#[derive(Default, Deserialize)]
struct Properties {
    #[serde(default, rename = "rk")]
    is_resident: Option<bool>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Attestation {
    pub(super) id: Vec<u8>,
    pub(super) client_data: Vec<u8>,
    pub(super) object: Vec<u8>,
    /// The transports that the authenticator supports, such as USB or NFC.
    pub(super) transports: Vec<String>,
    /// Whether the credential is discoverable, if the browser reports it.
    pub(super) is_resident: Option<bool>,
}

impl Attestation {
    pub(super) fn read(text: &str) -> Option<Self> {
        #[derive(Deserialize)]
        struct Response {
            #[serde(rename = "clientDataJSON")]
            client_data: String,
            #[serde(rename = "attestationObject")]
            object: String,
            transports: Option<Vec<String>>,
        }
        let credential: CredentialJson<Response> = parse(text)?;
        let transports = credential.transports.or(credential.response.transports).unwrap_or_default();
        Some(Self {
            id: base64url::decode(&credential.id)?,
            client_data: base64url::decode(&credential.response.client_data)?,
            object: base64url::decode(&credential.response.object)?,
            transports: transports.into_iter().filter(|name| TRANSPORTS.contains(&name.as_str())).collect(),
            is_resident: credential.extensions.properties.is_resident,
        })
    }
}

const TRANSPORTS: [&str; 6] = ["usb", "nfc", "ble", "smart-card", "hybrid", "internal"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Assertion {
    pub(crate) id: Vec<u8>,
    pub(crate) client_data: Vec<u8>,
    pub(crate) authenticator_data: Vec<u8>,
    pub(crate) signature: Vec<u8>,
    /// The user ID, if the authenticator returns one.
    pub(crate) user_handle: Option<Vec<u8>>,
}

impl Assertion {
    pub(crate) fn read(text: &str) -> Option<Self> {
        #[derive(Deserialize)]
        struct Response {
            #[serde(rename = "clientDataJSON")]
            client_data: String,
            #[serde(rename = "authenticatorData")]
            authenticator_data: String,
            signature: String,
            #[serde(default, rename = "userHandle")]
            user_handle: Option<String>,
        }
        let CredentialJson { id, response, .. } = parse::<Response>(text)?;
        let handle = response.user_handle.filter(|handle| !handle.is_empty());
        Some(Self {
            id: base64url::decode(&id)?,
            client_data: base64url::decode(&response.client_data)?,
            authenticator_data: base64url::decode(&response.authenticator_data)?,
            signature: base64url::decode(&response.signature)?,
            user_handle: match handle {
                Some(handle) => Some(base64url::decode(&handle)?),
                None => None,
            },
        })
    }
}

fn parse<'t, R: Deserialize<'t>>(text: &'t str) -> Option<CredentialJson<R>> {
    if text.len() > LENGTH_MAX {
        return None;
    }
    serde_json::from_str(text.trim()).ok()
}
