//! The settings whose values are validated. The tests of the CLI share this file.

use tessera_core::settings::{self, ValueType};

/// Not even a regular expression.
pub(crate) const NONSENSE: &str = "banana(";

pub(crate) fn typed_keys() -> Vec<&'static str> {
    let is_text = |value_type| matches!(value_type, ValueType::Text | ValueType::Secret | ValueType::Unused);
    let rows = settings::all().filter(|spec| !is_text(spec.value_type) && !spec.key.contains('<'));
    let others = [
        "HmacChallengeValidityTime",
        "SMSChallengeValidityTime",
        "log_level.raft",
        "prefer_first_resolver.office",
        "branding.accent",
    ];
    let keys: Vec<_> = rows.map(|spec| spec.key).chain(others).collect();
    assert!(keys.len() > 90, "{keys:?}");
    keys
}
