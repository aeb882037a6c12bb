//! Splits a user column, and reads and writes its entries for groups.
//!
//! Administrators type `group:vpn`. It is stored as `staff:#group:vpn == ID`, in which the name is only a label.

use super::split_negation;
use crate::record::GroupV1;
use crate::user::user_input::to_nfc;

const GROUP_PREFIX: &str = "group:";
const TYPED_COMMA: &str = "\\,";
/// Has no comma, so that no node takes the rest of an ID for a login.
const STORED_COMMA: &str = "\\2c";

/// Replaces the commas in a name or ID, or restores them. A DN keeps its own syntax.
fn replace_commas(text: &str, from: &str, to: &str) -> String {
    if text.contains('=') { text.to_owned() } else { text.replace(from, to) }
}

/// Returns a group's name as it is typed in a list.
#[must_use]
pub fn escape_group(name: &str) -> String {
    replace_commas(name, ",", TYPED_COMMA)
}

/// Splits a list of groups' names and DNs.
pub fn split_groups(list: &str) -> impl Iterator<Item = String> {
    split(list, |_| true).into_iter().map(|name| replace_commas(name, TYPED_COMMA, ","))
}

/// Returns the name in `group:NAME`. `group:` and `group:#mail` refer to a resolver called "group".
pub(crate) fn typed_group(condition: &str) -> Option<String> {
    let name = split_negation(condition.trim()).1.strip_prefix(GROUP_PREFIX)?.trim();
    (!name.is_empty() && !name.starts_with('#')).then(|| replace_commas(name, TYPED_COMMA, ","))
}

pub(crate) fn parse_group(condition: &str) -> Option<GroupV1> {
    let (resolver, rest) = condition.split_once(":#")?;
    let (name, id) = rest.strip_prefix(GROUP_PREFIX)?.split_once("==")?;
    let id = replace_commas(id.trim(), STORED_COMMA, ",");
    Some(GroupV1 { resolver: resolver.into(), id: id.into(), name: name.trim().into() })
}

/// Keeps a group's name from adding entries to a column.
pub(crate) fn group_label(name: &str) -> String {
    name.trim().replace(|c: char| !c.is_alphanumeric() && !" .-".contains(c), "_")
}

/// Returns the stored form, or `None` if a column cannot hold the ID.
pub(crate) fn format_group(GroupV1 { resolver, id, name }: &GroupV1) -> Option<String> {
    let text = group_condition(resolver.as_str(), name, id);
    let is_one_entry = split_conditions(&format!("{text}, *")) == [text.as_str(), "*"];
    (is_one_entry && parse_group(&to_nfc(&text))?.id == *id).then_some(text)
}

pub(crate) fn group_condition(resolver: &str, name: &str, id: &str) -> String {
    format!("{resolver}:#{GROUP_PREFIX}{} == {}", group_label(name), replace_commas(id, ",", STORED_COMMA))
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
    split(list, |entry| typed_group(entry).is_some())
}

fn split(list: &str, is_group: fn(&str) -> bool) -> Vec<&str> {
    let mut found = Vec::new();
    let (mut rest, mut end, mut piece) = (list, 0, "");
    let (mut in_dn, mut in_group) = (false, false);
    for next in list.split(',') {
        let continues = (in_dn && is_dn_component(next)) || ((in_dn || in_group) && piece.ends_with('\\'));
        if end > 0 && !continues {
            let (condition, remaining) = rest.split_at_checked(end - 1).unwrap_or((rest, ""));
            found.push(condition.trim());
            (rest, end) = (remaining.strip_prefix(',').unwrap_or_default(), 0);
        }
        if end == 0 {
            in_group = is_group(next);
            in_dn = compares_with_dn(next) || (in_group && next.contains('='));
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
