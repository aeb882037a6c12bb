//! Every node announces the `[http]` keys that must be equal, so that the doctor can compare them.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use tessera_core::secret::hmac_sha256;

use crate::config::HttpSection;

/// Returns one word for each key: `http.KEY=<hash of its value>`. A list of proxies can be long.
pub(crate) fn announcement(http: &HttpSection) -> String {
    let words = http.shared_keys().map(|(key, value)| {
        let hash = hmac_sha256(b"shared key", &[value.unwrap_or_default().to_string().as_bytes()]);
        format!("http.{key}={}", HEXLOWER.encode(&hash[..8]))
    });
    words.join(" ")
}

pub(crate) fn parse_announcement(text: &str) -> BTreeMap<String, String> {
    let words = text.split_whitespace().filter(|word| word.starts_with("http."));
    words
        .filter_map(|word| word.split_once('='))
        .map(|(key, hash)| (key.to_owned(), hash.to_owned()))
        .collect()
}
