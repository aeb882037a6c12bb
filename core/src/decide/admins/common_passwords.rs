//! The passwords that attackers try first.

use crate::secret::SecretText;

/// The source and its license, a separator, and then one password per line.
const LIST: &str = include_str!("common_passwords.txt");

pub(super) fn is_common_password(password: &SecretText) -> bool {
    LIST.lines()
        .skip_while(|line| *line != "-----")
        .any(|common| common.eq_ignore_ascii_case(password.expose()))
}
