//! `detail.warnings` of a successful call.

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::Reply;
use super::json::to_pretty_json;

/// A `detail` object with the warnings of a successful call.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Warnings {
    pub warnings: Vec<String>,
}

impl Warnings {
    /// Returns `None` if there are no warnings.
    #[must_use]
    pub fn new(warnings: Vec<String>) -> Option<Self> {
        (!warnings.is_empty()).then_some(Self { warnings })
    }
}

impl Reply {
    /// Adds warnings to a success envelope. Errors, streamed replies and other formats are left unchanged.
    #[must_use]
    pub fn with_warnings(mut self, warnings: Vec<String>) -> Self {
        if !warnings.is_empty()
            && self.error.is_none()
            && let Some(body) = add_warnings(&self.body, warnings)
        {
            self.body = body.into();
        }
        self
    }
}

/// Rewrites only `detail`, the envelope's last field, because clients rely on the layout of `result`. Line breaks in
/// strings are escaped, so the indentation identifies the field.
fn add_warnings(body: &[u8], warnings: Vec<String>) -> Option<Vec<u8>> {
    let envelope = str::from_utf8(body).ok().filter(|text| text.starts_with("{\n   \"jsonrpc\""))?;
    let fields = envelope.strip_suffix("\n}")?;
    let (head, detail) = fields.split_once(",\n   \"detail\": ").unwrap_or((fields, "{}"));
    let mut detail: Map<String, Value> = serde_json::from_str(detail).ok()?;
    let list = detail.entry("warnings").or_insert_with(|| json!([])).as_array_mut()?;
    list.extend(warnings.into_iter().map(Value::from));
    let tail = to_pretty_json(&json!({ "detail": detail }));
    Some([head.as_bytes(), b",", tail.strip_prefix(b"{")?].concat())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reply::success;

    #[test]
    fn added_warnings_follow_those_of_the_handler() {
        let reply = |texts: &[&str]| {
            success(
                json!({ "a": 1, "detail": 2 }),
                1,
                Warnings::new(texts.iter().copied().map(str::to_owned).collect()),
            )
        };
        assert_eq!(reply(&[]).with_warnings(vec!["b".to_owned()]).body, reply(&["b"]).body);
        assert_eq!(reply(&["a"]).with_warnings(vec!["b".to_owned()]).body, reply(&["a", "b"]).body);
    }
}
