//! Formats setting values for the form.

use tessera_core::settings::{Spec, ValueType, format_duration};
use tessera_texts::Language;

use super::catalogue::SettingSpec;

/// Formats a value that is in its normal form.
pub(crate) fn format_value(row: &Spec, value: &str) -> String {
    match (row.value_type, value.parse()) {
        (ValueType::Duration(..), Ok(seconds)) => format_duration(seconds),
        (ValueType::Secret, _) => String::new(),
        _ => value.replace("\r\n", "\n"),
    }
}

/// Returns true if an empty value means something other than the default, so that it has to be stored.
pub(crate) fn stores_empty(row: &Spec) -> bool {
    row.parse("").is_some_and(|meaning| meaning != row.default)
}

/// Returns what a field shows for a stored value. An invalid value is shown as it is.
pub(crate) fn field_value(spec: &SettingSpec, stored: &str) -> String {
    let Some(value) = spec.row.parse(stored) else { return stored.trim().to_owned() };
    let option =
        spec.options(Language::default()).into_iter().find(|(option, _)| option.eq_ignore_ascii_case(&value));
    format_value(spec.row, option.map_or(&value, |(option, _)| option))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::admin::settings::catalogue::find;

    #[test]
    fn normalizes_stored_values() {
        for (key, stored, expected) in [
            ("user_lookup_cache.expiration", "64800", "18h"),
            ("user_lookup_cache.expiration", "P1DT3H4M5S", "1d 3h 4m 5s"),
            ("user_lookup_cache.expiration", "soon", "soon"),
            ("autopilot.remove_dead_after", "0", "0"),
            ("AutoResync", "yes", "True"),
            ("splitAtSign", "yes", "yes"),
            ("splitAtSign", "TRUE", "True"),
            ("token.last_access", "true", "True"),
            ("token.last_access", "%Y", "%Y"),
            ("yubico.secret", "hidden", ""),
        ] {
            assert_eq!(field_value(find(key).unwrap(), stored), expected, "{key} {stored}");
        }
    }
}
