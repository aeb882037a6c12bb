//! Builds SCIM filters.

use data_encoding::HEXLOWER;
use serde_json::Value;
use tessera_core::resolver::failure::ResolverFailure;

use crate::resolver::http::client::Result;

/// IIS allows 2,048 bytes for the whole query by default.
const FILTER_BYTES_MAX: usize = 1800;
/// The length in a URL of one comparison and its `or`, without the value.
const COMPARISON_BYTES: usize = 35;
pub(super) const VALUES_MAX: usize = 25;

/// Builds a comparison. Filter values are JSON strings (RFC 7644, section 3.4.2.2).
pub(super) fn equals(attribute: &str, value: &str) -> String {
    format!("{attribute} eq {}", Value::from(value))
}

pub(super) fn equals_any(attribute: &str, values: &[String]) -> String {
    values.iter().map(|value| equals(attribute, value)).collect::<Vec<_>>().join(" or ")
}

/// Returns how many of these values fit in one filter.
pub(super) fn values_per_filter(values: &[String]) -> usize {
    let escaped = |byte: u8| if byte.is_ascii_alphanumeric() || byte == b'-' { 1 } else { 3 };
    let longest = values.iter().map(|value| value.bytes().map(escaped).sum::<usize>()).max().unwrap_or(0);
    (FILTER_BYTES_MAX / (COMPARISON_BYTES + longest)).clamp(1, VALUES_MAX)
}

pub(super) fn ignored_filter(attribute: &str) -> ResolverFailure {
    ResolverFailure::other(format!("the server does not apply the filter on {attribute}"))
}

/// Returns a random value in the form of a UUID, since some servers reject other IDs.
pub(super) fn random_id() -> Result<String> {
    let mut bytes = [0; 6];
    getrandom::fill(&mut bytes).map_err(|_| ResolverFailure::other("failed to generate a random value"))?;
    Ok(format!("00000000-0000-4000-8000-{}", HEXLOWER.encode(&bytes)))
}
