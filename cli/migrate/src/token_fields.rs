//! A token as the old server stores it, and the fields that LinOTP and privacyIDEA store in the same way.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER_PERMISSIVE as HEX;
use jiff::Timestamp;
use jiff::tz::Offset;
use serde_json::Value;
use tessera_client::Secret;
use tessera_core::algo::foreign_hash::ForeignHash;
use tessera_core::decide::migration::source::{SourcePin, SourceUsage};
use zeroize::Zeroizing;

use crate::database::{Database, Row};
use crate::error::MigrationError;
use crate::keys::Key;

/// Has no `Debug`, because most fields can hold secrets.
pub(crate) struct OldToken {
    /// The old server's name for the type, in lower case.
    pub(crate) token_type: String,
    /// The secret as it was enrolled. For most types this is hexadecimal text.
    pub(crate) secret: Zeroizing<Vec<u8>>,
    /// The counter column, unchanged.
    pub(crate) counter: u64,
    /// Token information under the old server's keys. Values that privacyIDEA encrypts are decrypted.
    pub(crate) info: BTreeMap<String, Value>,
}

impl OldToken {
    /// Returns an entry of the token information as a string, unless it is missing, null or empty.
    pub(crate) fn info(&self, key: &str) -> Option<String> {
        let value = self.info.get(key).filter(|value| !value.is_null())?;
        Some(value.as_str().map_or_else(|| value.to_string(), str::to_owned)).filter(|text| !text.is_empty())
    }
}

/// Returns the realm names of each token, by row ID.
pub(crate) async fn read_realms(
    database: &mut Database,
) -> Result<BTreeMap<String, Vec<String>>, MigrationError> {
    let realms = database.rows("realm").await?;
    let names: BTreeMap<&str, &str> =
        realms.iter().map(|realm| (realm.text("id"), realm.text("name"))).collect();
    let mut by_token = BTreeMap::<String, Vec<String>>::new();
    let mut add = |link: Row| {
        let name = names.get(link.text("realm_id")).map(|name| name.to_lowercase());
        let own = by_token.entry(link.text("token_id").to_owned()).or_default();
        own.extend(name);
        own.sort();
        own.dedup();
    };
    database.for_each("tokenrealm", &mut add).await?;
    Ok(by_token)
}

pub(crate) fn pin(stored: &str, salt: &str, key: &Key) -> Result<SourcePin, String> {
    if let Some(encrypted) = stored.strip_prefix("@@") {
        // LinOTP applies a second layer of hex encoding to `IV:CIPHERTEXT`.
        let encrypted = decode_hex_text(encrypted).unwrap_or_else(|| encrypted.into());
        let pin = key.decrypt_joined(encrypted.expose()).filter(|_| !encrypted.is_empty());
        return Ok(
            non_empty(&pin.ok_or("the PIN cannot be decrypted")?).map_or(SourcePin::Unset, SourcePin::Plain)
        );
    }
    if stored.starts_with('$') {
        return Ok(SourcePin::Hashed(ForeignHash::Crypt { hash: stored.into(), pepper: Secret::default() }));
    }
    if stored.is_empty() {
        return Ok(SourcePin::Unset);
    }
    Ok(SourcePin::Hashed(ForeignHash::SaltedSha256 { salt: salt.to_owned(), digest: stored.into() }))
}

pub(crate) fn non_empty(secret: &str) -> Option<Secret> {
    (!secret.is_empty()).then(|| secret.into())
}

pub(crate) fn decode_hex_text(hex: &str) -> Option<Secret> {
    String::from_utf8(HEX.decode(hex.as_bytes()).ok()?).ok().map(Secret::new)
}

/// Reads a column whose default applies if it is NULL.
pub(crate) fn optional_number(row: &Row, column: &str) -> Result<Option<u32>, String> {
    (!row.text(column).is_empty()).then(|| row.number(column, 0)).transpose()
}

pub(crate) fn usage(source: &OldToken, fail_count: u32) -> Result<SourceUsage, String> {
    let count = |key: &str| {
        source.info(key).map(|text| text.parse()).transpose().map_err(|_| format!("{key} is not a number"))
    };
    let round = |text: String| format!("{:.0}", text.parse::<f64>().ok()?).parse().ok();
    Ok(SourceUsage {
        next_counter: source.counter,
        fail_count,
        time_shift: source.info("timeShift").map_or(Some(0), round).ok_or("timeShift is not a number")?,
        count_auth: count("count_auth")?,
        count_auth_success: count("count_auth_success")?,
        ..SourceUsage::default()
    })
}

/// Parses an ISO 8601 time. Without an offset, the time is UTC.
pub(crate) fn timestamp(text: &str) -> Option<Timestamp> {
    text.parse().ok().or_else(|| Offset::UTC.to_timestamp(text.parse().ok()?).ok())
}

pub(crate) fn unix_seconds(text: &str) -> Option<u64> {
    timestamp(text)?.as_second().try_into().ok()
}
