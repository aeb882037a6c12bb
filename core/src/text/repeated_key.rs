//! Finds a key that a JSON object has twice. `serde_json` keeps the last value, which can silently undo the first.

use std::collections::BTreeSet;
use std::fmt;

use serde::Deserialize;
use serde::de::{Deserializer, Error, MapAccess, SeqAccess, Visitor};

/// The first repeated key of a document.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("has the JSON key '{0:.64}' twice")]
pub struct RepeatedKey(String);

/// Looks at the objects at every depth. Invalid JSON is left to the caller's parser.
///
/// # Errors
/// If an object has a key twice.
pub fn check_unique_keys(json: &[u8]) -> Result<(), RepeatedKey> {
    serde_json::from_slice(json).ok().and_then(|FirstRepeat(key)| key).map(RepeatedKey).map_or(Ok(()), Err)
}

struct FirstRepeat(Option<String>);

impl<'de> Deserialize<'de> for FirstRepeat {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self(None))
    }
}

impl<'de> Visitor<'de> for FirstRepeat {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut members: A) -> Result<Self, A::Error> {
        let mut keys = BTreeSet::new();
        while let Some((key, Self(inner))) = members.next_entry::<String, _>()? {
            self.0 = self.0.or(keys.replace(key)).or(inner);
        }
        Ok(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut elements: A) -> Result<Self, A::Error> {
        while let Some(Self(inner)) = elements.next_element()? {
            self.0 = self.0.or(inner);
        }
        Ok(self)
    }

    fn visit_str<E: Error>(self, _: &str) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_bool<E: Error>(self, _: bool) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_i64<E: Error>(self, _: i64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_unit<E: Error>(self) -> Result<Self, E> {
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeat_is_found_at_any_depth_and_only_within_one_object() {
        for (json, expected) in [
            (r#"{"a": 1, "A": {"a": 1}, "b": [{"a": 1}, {"a": 1}], "c": ["a", "a"]}"#, None),
            (r#"{"a": null, "b": -1, "c": 0.5, "d": true, "e": "", "a": 1}"#, Some("a")),
            (r#"[1, {"x": [{"on": true, "on": false}]}, {"b": 1, "b": 1}]"#, Some("on")),
            (r#"{"a": 1, "\u0061": 2}"#, Some("a")),
        ] {
            let found = check_unique_keys(json.as_bytes()).err();
            assert_eq!(found, expected.map(|key| RepeatedKey(key.to_owned())), "{json}");
        }
    }
}
