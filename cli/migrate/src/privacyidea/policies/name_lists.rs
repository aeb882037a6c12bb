//! The lists of names and patterns in privacyIDEA's policies.

use regex::Regex;

use crate::names::split_list;

pub(super) fn is_unrestricted(list: &str) -> bool {
    split_list(list).all(|item| item == "*")
}

/// Evaluates a list of names, regular expressions and exclusions as privacyIDEA does.
pub(super) fn list_matches<'a, L: IntoIterator<Item = &'a str>>(list: L, name: &str) -> bool {
    let mut found = false;
    for item in list {
        match item.strip_prefix(['!', '-']) {
            Some(excluded) if excluded == name => return false,
            Some(_) => {}
            None if item == "*" || item == name => found = true,
            None if is_pattern(item) => {
                found |= Regex::new(&format!("^{item}$")).is_ok_and(|regex| regex.is_match(name));
            }
            None => {}
        }
    }
    found
}

pub(super) fn is_pattern(item: &str) -> bool {
    item.contains(['*', '.', '+', '?', '[', '(', '|', '\\', '^', '$', '{'])
}
