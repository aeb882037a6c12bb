//! What each node tells the others about itself, so that any node can report on the whole cluster.

pub(crate) mod certificate_expiry;
pub(crate) mod disk_and_clock;
pub(crate) mod faults;
pub(crate) mod member_names;
pub(crate) mod shared_keys;

/// Returns the value of the word `name=value`.
pub(crate) fn value<'a>(announcement: &'a str, name: &str) -> Option<&'a str> {
    announcement.split_whitespace().find_map(|word| word.strip_prefix(name)?.strip_prefix('='))
}
