//! LinOTP's `qr`, `push`, `u2f` and `fido2` tokens. Tessera uses the same token info keys, so they need little
//! conversion.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use tessera_core::decide::migration::source::SourceToken;
use tessera_core::text::base64url;
use zeroize::Zeroizing;

use super::passkey::{CREDENTIAL_KEY, Passkey};
use crate::token_fields::OldToken;

/// Keys that change with each login, or that belong to an unfinished registration.
const TRANSIENT_KEYS: [&str; 5] =
    ["counter", "last_auth_at", "last_auth_uv", "challenge", "registration_challenge"];

type Config = BTreeMap<String, Zeroizing<String>>;

pub(super) fn translate(source: &OldToken, config: &Config, token: &mut SourceToken) -> Result<(), String> {
    token.info.retain(|key, _| !TRANSIENT_KEYS.contains(&key.as_str()));
    let counter = source.info("counter").map_or(Ok(0), |text| text.parse::<u64>());
    let counter = counter.map_err(|_| "the signature counter is not a number")?;
    match source.token_type.as_str() {
        "fido2" => fido2(source, counter, token),
        "u2f" => {
            // LinOTP stores the handle with padding, but sends it without.
            let handle = source.info("keyHandle").map(|handle| handle.trim_end_matches('=').to_owned());
            token.info.extend(handle.map(|handle| ("keyHandle".to_owned(), handle.into())));
            token.usage.next_counter = counter.saturating_add(1);
            Ok(())
        }
        _ => phone(source, config, token),
    }
}

fn fido2(source: &OldToken, counter: u64, token: &mut SourceToken) -> Result<(), String> {
    // An unfinished registration has no credential. The token can be registered again in Tessera.
    let Some(credential) = source.info(CREDENTIAL_KEY) else { return Ok(()) };
    let mut details: Map<String, Value> =
        serde_json::from_str(&credential).map_err(|_| "the stored passkey is corrupt")?;
    details.remove("backed_up");
    let counter = counter.max(details.remove("sign_count").and_then(|count| count.as_u64()).unwrap_or(0));
    let text = |name: &str| details.get(name).and_then(Value::as_str).unwrap_or_default();
    let bytes = |name: &str| base64url::decode(text(name)).ok_or("the stored passkey is corrupt");
    let (id, public_key, rp_id) = (bytes("credential_id")?, bytes("public_key")?, text("rp_id").to_owned());
    Passkey { id, public_key, rp_id, counter, details }.store(token)
}

fn phone(source: &OldToken, config: &Config, token: &mut SourceToken) -> Result<(), String> {
    if matches!(source.info("state").as_deref(), None | Some("initialized" | "pairing_url_sent" | "unpaired"))
    {
        let state = if source.token_type == "qr" { "pairing_url_sent" } else { "unpaired" };
        token.info.insert("state".into(), state.into());
        // LinOTP's pairing URLs have no secret and never expire, so anyone who knows the serial could pair a phone.
        // Mark the pairing as expired.
        token.info.insert("pairing_until".into(), 0.into());
        // LinOTP leaves a token enabled when it is unpaired. Disable it, but mark it as previously paired, so that its
        // owner does not count as a user without a token.
        if std::mem::take(&mut token.active) {
            token.info.insert("was_paired".into(), "true".into());
        }
        return Ok(());
    }
    let key_name = format!("SecretKey.Partition.{}", source.info("partition").as_deref().unwrap_or("0"));
    if config.contains_key(&key_name) {
        Ok(())
    } else {
        Err(format!("the phone is paired with the server key {key_name}, which is missing"))
    }
}
