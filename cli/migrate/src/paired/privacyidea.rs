//! privacyIDEA's `webauthn`, `passkey`, `push` and `tan` tokens.

use data_encoding::{BASE64, HEXLOWER_PERMISSIVE};
use serde_json::Map;
use tessera_client::Secret;
use tessera_core::algo::code_list::{self, CODES_MAX};
use tessera_core::algo::rsa::{SigningKey, is_usable_phone_key};
use tessera_core::decide::migration::source::SourceToken;
use tessera_core::text::base64url;
use uuid::Uuid;
use zeroize::Zeroizing;

use super::passkey::Passkey;
use crate::token_fields::OldToken;

/// Each unused TAN has a token info key with this prefix.
const TAN_PREFIX: &str = "tan.tan";
const SERVER_KEY: &str = "private_key_server";
const PHONE_KEY: &str = "public_key_smartphone";

/// Token info keys that are dropped because the value is secret, changes with each login, or is stored under another
/// name.
const DROPPED_KEYS: &[&str] = &[
    SERVER_KEY,
    PHONE_KEY,
    "public_key_server",
    "firebase_token",
    "enrollment_credential",
    "pubKey",
    "public_key",
    "sign_count",
    "backed_up",
    "relying_party_id",
    "attestation_certificate",
    "credential_id_hash",
];

pub(super) fn translate(source: &OldToken, token: &mut SourceToken) -> Result<(), String> {
    token.info.retain(|key, _| !DROPPED_KEYS.contains(&key.as_str()) && !key.starts_with(TAN_PREFIX));
    match source.token_type.as_str() {
        "webauthn" | "passkey" => {
            passkey(source).ok_or("the stored passkey is incomplete or corrupt")?.store(token)
        }
        "push" | "edupush" => push(source, token),
        "tan" => tan(source, token),
        other => Err(format!("{other} tokens cannot be migrated; enroll the device again as fido2")),
    }
}

fn passkey(source: &OldToken) -> Option<Passkey> {
    // The seed column holds the credential ID, which `passkey` and `webauthn` tokens encode differently.
    let id = std::str::from_utf8(&source.secret).ok()?;
    let is_passkey = source.token_type == "passkey";
    let (id, public_key, counter) = if is_passkey {
        let counter = source.info("sign_count").map_or(Some(0), |text| text.parse().ok())?;
        (base64url::decode(id)?, base64url::decode(&source.info("public_key")?)?, counter)
    } else {
        let hex = |text: &str| HEXLOWER_PERMISSIVE.decode(text.as_bytes()).ok();
        (hex(id)?, hex(&source.info("pubKey")?)?, source.counter)
    };
    let model = source.info("aaguid").and_then(|text| Uuid::try_parse(&text).ok()).unwrap_or_default();
    let details = Map::from_iter([
        ("aaguid".to_owned(), model.to_string().into()),
        ("resident_key".to_owned(), is_passkey.into()),
    ]);
    Some(Passkey { id, public_key, rp_id: source.info("relying_party_id")?, counter, details })
}

/// Converts a push token. The phone has pinned a server key that is specific to this token. That key becomes the
/// token's seed, so that it is stored encrypted.
fn push(source: &OldToken, token: &mut SourceToken) -> Result<(), String> {
    let phone_key = pem_body(source, PHONE_KEY);
    if !is_usable_phone_key(&phone_key) {
        return Err("the phone's key is not an RSA key of at least 2048 bits".to_owned());
    }
    let server_key = pem_body(source, SERVER_KEY);
    let der = BASE64.decode(server_key.as_bytes()).ok().map(Zeroizing::new);
    der.and_then(|der| SigningKey::read(&der)).ok_or("the token's server key is missing or corrupt")?;
    token.seed = Some(Secret::new(server_key.to_string()));
    for (key, value) in
        [("push_app", "privacyidea"), ("state", "active"), ("phone_public_key", phone_key.as_str())]
    {
        token.info.insert(key.into(), value.into());
    }
    Ok(())
}

/// Returns a key's base64 text without PEM headers and line breaks.
fn pem_body(source: &OldToken, key: &str) -> Zeroizing<String> {
    let pem = Zeroizing::new(source.info(key).unwrap_or_default());
    Zeroizing::new(pem.lines().filter(|line| !line.starts_with("-----")).collect())
}

fn tan(source: &OldToken, token: &mut SourceToken) -> Result<(), String> {
    let keys = source.info.keys().filter(|key| key.starts_with(TAN_PREFIX));
    let list = code_list::from_entries(keys.filter_map(|key| source.info(key)));
    if code_list::entries(list.expose().as_bytes()).is_none() {
        return Err(format!("the list is corrupt or has more than {CODES_MAX} unused TANs"));
    }
    token.seed = Some(Secret::new(list.expose().to_owned()));
    Ok(())
}
