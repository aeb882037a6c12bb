//! A token as stored on the old server. `docs/reference/endpoints.md` describes the fields.

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};
use tessera_proto::secret::{plain, plain_if_set};

use crate::algo::foreign_hash::ForeignHash;
use crate::secret::SecretText;

#[derive(Clone, Default, Serialize, Deserialize, derive_more::Debug)]
// Omits the other fields, because `info` may contain secrets.
#[debug("SourceToken {{ serial: {serial:?}, .. }}")]
#[serde(default, deny_unknown_fields)]
pub struct SourceToken {
    pub serial: String,
    pub token_type: String,
    pub description: String,
    #[serde(serialize_with = "plain_if_set", deserialize_with = "non_empty_secret")]
    pub seed: Option<SecretText>,
    /// Replaces `seed` for a `pw` token whose password is hashed.
    pub password_hash: Option<ForeignHash>,
    #[serde(serialize_with = "plain_if_set", deserialize_with = "non_empty_secret")]
    pub device_pin: Option<SecretText>,
    pub pin: SourcePin,
    pub owner: Option<SourceOwner>,
    pub realms: Vec<String>,
    pub digits: Option<u32>,
    pub count_window: Option<u32>,
    pub sync_window: Option<u32>,
    pub fail_count_max: Option<u32>,
    pub active: bool,
    /// The enrollment time in Unix seconds.
    pub created_at: Option<u64>,
    /// The token info, with LinOTP's keys.
    pub info: Map<String, Value>,
    pub usage: SourceUsage,
}

impl SourceToken {
    /// Estimates the stored size of the two fields that can be large.
    #[must_use]
    pub fn seed_and_info_bytes(&self) -> usize {
        let info: usize = self.info.iter().map(|(key, value)| key.len() + value.to_string().len()).sum();
        info + self.seed.as_ref().map_or(0, |seed| seed.expose().len())
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SourcePin {
    #[default]
    Unset,
    /// A PIN that the old server stores encrypted.
    Plain(#[serde(serialize_with = "plain")] SecretText),
    Hashed(ForeignHash),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SourceOwner {
    /// The resolver's name, without its class.
    pub resolver: String,
    pub user_id: String,
}

/// The fields of [`crate::record::UsageV1`] that a migration sets. Times are in Unix seconds.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SourceUsage {
    pub next_counter: u64,
    pub fail_count: u32,
    pub time_shift: i64,
    pub count_auth: Option<u32>,
    pub count_auth_success: Option<u32>,
    pub last_match_at: Option<u64>,
    pub last_success_at: Option<u64>,
}

fn non_empty_secret<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<SecretText>, D::Error> {
    Ok(Option::<String>::deserialize(deserializer)?.filter(|text| !text.is_empty()).map(SecretText::new))
}
