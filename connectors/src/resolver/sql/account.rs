//! Reads whether an account is disabled from the columns that the resolver maps for that purpose.

use std::collections::BTreeMap;

use tessera_core::user::AccountStatus;
use tessera_core::user::account::{SQL_DISABLED_FIELD, SQL_ENABLED_FIELD};

/// Booleans as text. MySQL's `BIT(1)` becomes a control character, and NULL an empty string.
const TRUE: [&str; 6] = ["1", "t", "true", "y", "yes", "\u{1}"];
const FALSE: [&str; 7] = ["0", "f", "false", "n", "no", "\0", ""];

pub(super) fn is_status_field(field: &str) -> bool {
    [SQL_ENABLED_FIELD, SQL_DISABLED_FIELD].contains(&field)
}

/// A value that is not a boolean, such as the date of a deletion, disables the account.
pub(super) fn read(fields: &BTreeMap<String, String>) -> AccountStatus {
    let is_not = |field: &str, words: &[&str]| {
        fields
            .get(field)
            .is_some_and(|value| !words.iter().any(|word| word.eq_ignore_ascii_case(value.trim())))
    };
    let is_disabled = is_not(SQL_ENABLED_FIELD, &TRUE) || is_not(SQL_DISABLED_FIELD, &FALSE);
    AccountStatus { is_disabled, ..AccountStatus::ENABLED }
}
