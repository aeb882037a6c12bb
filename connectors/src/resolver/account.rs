//! Reads whether an account is disabled from the fields that a resolver maps for that purpose.

use tessera_core::user::UserEntry;
use tessera_core::user::account::{DISABLED_FIELD, ENABLED_FIELD};

/// Booleans as text. MySQL's `BIT(1)` becomes a control character, and NULL or a missing attribute an empty string.
const ENABLED: [&str; 8] = ["1", "t", "true", "y", "yes", "\u{1}", "active", "enabled"];
const NOT_DISABLED: [&str; 7] = ["0", "f", "false", "n", "no", "\0", ""];

pub(super) fn is_status_field(field: &str) -> bool {
    [ENABLED_FIELD, DISABLED_FIELD].contains(&field)
}

/// Disables the account if one value of these fields says so. Any unknown value does, such as the date of a deletion.
pub(super) fn with_mapped_status(mut user: UserEntry) -> UserEntry {
    let is_not = |field: &str, words: &[&str]| {
        let mut values = user.values(field).unwrap_or_default().iter();
        values.any(|value| !words.iter().any(|word| word.eq_ignore_ascii_case(value.trim())))
    };
    user.account.is_disabled |= is_not(ENABLED_FIELD, &ENABLED) || is_not(DISABLED_FIELD, &NOT_DISABLED);
    user
}
