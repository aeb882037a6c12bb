//! Request IDs, which appear in log lines, the reply header and the audit log.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

use data_encoding::HEXLOWER;
use http::HeaderMap;
use http::header::{HeaderName, HeaderValue};

/// Carries the ID in both requests and replies.
pub(crate) const HEADER: HeaderName = HeaderName::from_static("x-request-id");

/// The maximum length of a client-supplied ID.
const LENGTH_MAX: usize = 64;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestId(pub String);

impl RequestId {
    /// Uses the client's ID if it is safe to log, otherwise generates one.
    pub fn from_headers(headers: &HeaderMap) -> Self {
        let client_id = headers.get(HEADER).and_then(|value| value.to_str().ok());
        client_id
            .filter(|text| is_safe_to_log(text))
            .map_or_else(Self::generate, |text| Self(text.to_owned()))
    }

    /// Generates a pseudorandom 64-bit request ID, because a counter would reveal the traffic volume. IDs only need to
    /// be unique over a period of days.
    pub fn generate() -> Self {
        static KEY: LazyLock<RandomState> = LazyLock::new(RandomState::new);
        static COUNT: AtomicU64 = AtomicU64::new(0);
        Self(HEXLOWER.encode(&KEY.hash_one(COUNT.fetch_add(1, Ordering::Relaxed)).to_be_bytes()))
    }

    pub fn header(&self) -> HeaderValue {
        HeaderValue::from_str(&self.0).unwrap_or(HeaderValue::from_static(""))
    }
}

pub fn is_safe_to_log(text: &str) -> bool {
    let is_safe = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.' | b':');
    !text.is_empty() && text.len() <= LENGTH_MAX && text.bytes().all(is_safe)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id_for(value: &str) -> String {
        let mut headers = HeaderMap::new();
        headers.insert(HEADER, HeaderValue::from_str(value).unwrap());
        RequestId::from_headers(&headers).0
    }

    #[test]
    fn valid_id_is_kept() {
        for id in ["a", "4bf92f3577b34da6a3ce929d0e0e4736", "web-01:7.x_Y", &"x".repeat(64)] {
            assert_eq!(id_for(id), id);
        }
    }

    #[test]
    fn invalid_id_is_replaced() {
        for id in ["", "a b", "a\"b", "a,b", "<x>", "a;b", &"x".repeat(65)] {
            let generated = id_for(id);
            assert!(
                generated.len() == 16 && generated.bytes().all(|byte| byte.is_ascii_hexdigit()),
                "{id}: {generated}"
            );
        }
        let (one, other) =
            (RequestId::from_headers(&HeaderMap::new()), RequestId::from_headers(&HeaderMap::new()));
        assert_ne!(one, other);
    }
}
