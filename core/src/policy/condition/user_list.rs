//! Splits a user column, and reads and writes its entries for groups.
//!
//! Administrators type `group:vpn`. It is stored as `staff:#group:vpn == ID`, in which the name is only a label.

use super::split_negation;
use crate::record::GroupV1;

const GROUP_PREFIX: &str = "group:";

/// Returns the name in `group:NAME`. `group:` and `group:#mail` refer to a resolver called "group".
pub(crate) fn typed_group(condition: &str) -> Option<&str> {
    let name = split_negation(condition.trim()).1.strip_prefix(GROUP_PREFIX)?.trim();
    (!name.is_empty() && !name.starts_with('#')).then_some(name)
}

pub(crate) fn parse_group(condition: &str) -> Option<GroupV1> {
    let (resolver, rest) = condition.split_once(":#")?;
    let (name, id) = rest.strip_prefix(GROUP_PREFIX)?.split_once("==")?;
    Some(GroupV1 { resolver: resolver.into(), id: id.trim().into(), name: name.trim().into() })
}

/// Keeps a group's name from adding entries to a column.
pub(crate) fn group_label(name: &str) -> String {
    name.replace(|c: char| !c.is_alphanumeric() && !" .-".contains(c), "_")
}

/// Returns the stored form, or `None` if a column cannot hold the ID.
pub(crate) fn format_group(GroupV1 { resolver, id, name }: &GroupV1) -> Option<String> {
    let text = format!("{resolver}:#{GROUP_PREFIX}{} == {id}", group_label(name));
    let is_one_entry = split_conditions(&format!("{text}, *")) == [text.as_str(), "*"];
    is_one_entry.then_some(text)
}

/// Returns a column for display, with its groups as they are typed.
#[must_use]
pub fn with_group_names(column: &str) -> String {
    let show = |condition: &str| {
        let text = split_negation(condition).1;
        parse_group(text).map_or_else(
            || condition.to_owned(),
            |group| condition.replace(text, &format!("{GROUP_PREFIX}{}", group.name)),
        )
    };
    split_conditions(column).into_iter().map(show).collect::<Vec<_>>().join(", ")
}

/// Splits a list into conditions.
///
/// Commas also occur in distinguished names such as `cn=vpn,ou=groups,dc=example`. If a value contains `=`, subsequent
/// items that look like DN components are treated as part of it. This is safe because logins never have that form.
pub(crate) fn split_conditions(list: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let (mut rest, mut end, mut piece) = (list, 0, "");
    let mut in_dn = false;
    for next in list.split(',') {
        let continues_dn = in_dn && (is_dn_component(next) || piece.ends_with('\\'));
        if end > 0 && !continues_dn {
            let (condition, remaining) = rest.split_at_checked(end - 1).unwrap_or((rest, ""));
            found.push(condition.trim());
            (rest, end) = (remaining.strip_prefix(',').unwrap_or_default(), 0);
        }
        if end == 0 {
            in_dn = compares_with_dn(next) || typed_group(next).is_some_and(|name| name.contains('='));
        }
        (end, piece) = (end + next.len() + 1, next);
    }
    found.push(rest.trim());
    found.retain(|condition| !condition.is_empty());
    found
}

/// Returns true if a condition compares an attribute with something like `cn=vpn`.
fn compares_with_dn(condition: &str) -> bool {
    let test = condition.split_once('#').map_or("", |(_, test)| test);
    ["==", "!=", "~="]
        .iter()
        .find_map(|operator| test.split_once(operator))
        .is_some_and(|(_, value)| value.contains('='))
}

/// Returns true if `text` looks like `ou=groups`.
fn is_dn_component(text: &str) -> bool {
    text.split_once('=').is_some_and(|(kind, _)| {
        let kind = kind.trim();
        !kind.is_empty()
            && kind.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.'))
    })
}
