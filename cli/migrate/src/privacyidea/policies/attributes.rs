//! Translates conditions on user attributes, whose meaning depends on the resolver.

use std::collections::BTreeSet;

use regex::{Regex, escape};

use crate::database::{Row, is_true};
use crate::names::split_list;

const PASSWD_KEYS: &str = "username, userid, description, email, givenname, surname, phone, mobile";

/// The attributes that a resolver gave to conditions.
#[derive(Default)]
pub(super) struct Attributes {
    pub(super) keys: BTreeSet<String>,
    /// The keys whose value is a list.
    pub(super) lists: BTreeSet<String>,
    /// Whether an empty value counts as missing.
    pub(super) omits_empty: bool,
    /// Whether groups come from a search, which Tessera's attribute tests do not repeat.
    pub(super) searches_groups: bool,
}

impl Attributes {
    pub(super) fn new(resolver: &Row, options: &[Row]) -> Self {
        let option = |key: &str| {
            let is_match =
                |row: &&Row| row.text("resolver_id") == resolver.text("id") && row.text("Key") == key;
            options.iter().find(is_match).map_or("", |row| row.text("Value"))
        };
        match resolver.text("rtype") {
            "ldapresolver" => Self {
                keys: &keys(option("USERINFO")) | &keys("username"),
                lists: keys(
                    Some(option("MULTIVALUEATTRIBUTES")).filter(|list| !list.is_empty()).unwrap_or("mobile"),
                ),
                omits_empty: false,
                searches_groups: is_true(option("recursive_group_search")),
            },
            "sqlresolver" => Self { keys: keys(option("Map")), omits_empty: true, ..Self::default() },
            _ => Self { keys: keys(PASSWD_KEYS), ..Self::default() },
        }
    }
}

/// Returns the keys of a flat YAML map, or the items of a list.
fn keys(text: &str) -> BTreeSet<String> {
    let names = text.split([',', '\n']).filter_map(|item| item.split(':').next());
    names
        .map(|name| name.trim_matches(|c: char| c.is_whitespace() || "{}[]\"'".contains(c)).to_owned())
        .collect()
}

/// All conditions of a policy for one resolver, as attribute tests of a user column.
#[derive(PartialEq, Eq)]
pub(super) struct Filter {
    /// An empty test matches every user.
    pub(super) any_of: Vec<String>,
    pub(super) none_of: Vec<String>,
    /// Whether the old server's request failed for some users.
    pub(super) may_fail: bool,
    pub(super) unsupported: Option<String>,
}

impl Filter {
    pub(super) fn new(conditions: &[&Row], attributes: Option<&Attributes>, on_error: bool) -> Self {
        let mut filter =
            Self { any_of: vec![String::new()], none_of: Vec::new(), may_fail: false, unsupported: None };
        // Only one condition fits into `any_of`, and equality can also be written as an exclusion.
        let mut conditions = conditions.to_vec();
        conditions.sort_by_key(|condition| matches!(condition.text("comparator"), "equals" | "contains"));
        for condition in conditions {
            if attributes.and_then(|attributes| filter.add(condition, attributes, on_error)).is_none() {
                let text = ["section", "Key", "comparator"].map(|column| condition.text(column)).join(" ");
                filter.unsupported = Some(format!("the condition '{text}' has no equivalent"));
            }
        }
        filter
    }

    fn add(&mut self, condition: &Row, attributes: &Attributes, on_error: bool) -> Option<()> {
        let [section, key, comparator, value] =
            ["section", "Key", "comparator", "Value"].map(|column| condition.text(column));
        let (is_known, is_list) = (attributes.keys.contains(key), attributes.lists.contains(key));
        if section != "userinfo" || attributes.searches_groups && (is_list || !is_known) {
            return None;
        }
        let (is_negated, comparator) = (comparator.starts_with('!'), comparator.trim_start_matches('!'));
        let expression = expression(comparator, value)?;
        let if_missing = match condition.text("handle_missing_data") {
            "condition_is_true" => Some(true),
            "condition_is_false" => Some(false),
            _ => None,
        };
        // Only `contains` looks into a list, and it accepts nothing else.
        if !is_known || is_list != (comparator == "contains") {
            let result = if is_known {
                matches!(comparator, "equals" | "in").then_some(is_negated)
            } else {
                if_missing
            };
            self.may_fail |= result.is_none();
            if !result.unwrap_or(on_error) {
                self.any_of.clear();
            }
            return Some(());
        }
        let mut matches_empty = Regex::new(&expression).ok()?.is_match("") && !is_list;
        if attributes.omits_empty && !matches!(key, "username" | "userid") {
            self.may_fail |= if_missing.is_none();
            matches_empty = if_missing.unwrap_or(on_error) != is_negated;
        }
        let mut tests = vec![format!("#{key} ~= {expression}")];
        tests.extend(matches_empty.then(|| format!("#{key} ==")));
        if is_negated {
            self.none_of.extend(tests);
        } else if self.any_of == [""] {
            self.any_of = tests;
        } else if matches!(comparator, "equals" | "contains")
            && is_one_entry(value)
            && !(matches_empty && if_missing == Some(true))
        {
            self.none_of.push(format!("#{key} != {value}"));
        } else if !self.any_of.is_empty() {
            return None;
        }
        Some(())
    }
}

/// Returns a comparison as a regular expression, which unlike `==` can insist on the case of an LDAP value.
fn expression(comparator: &str, value: &str) -> Option<String> {
    let expression = match comparator {
        "equals" | "contains" => format!("(?-i)^{}$", escape(value)),
        "in" if !value.contains(['"', '\\']) => {
            format!("(?-i)^({})$", split_list(value).map(escape).collect::<Vec<_>>().join("|"))
        }
        "matches" => format!("(?-i)^({value}$)"),
        "string_contains" => format!("(?i)({})", escape(value)),
        _ => return None,
    };
    Some(if is_one_entry(&expression) {
        expression
    } else {
        expression.replace("\\\\", r"\x5c").replace("\\,", ",").replace(',', r"\x2c")
    })
}

/// In a user column, a comma starts a new entry, except within a distinguished name.
fn is_one_entry(value: &str) -> bool {
    let is_component = |part: &str| {
        part.split_once('=')
            .is_some_and(|(kind, _)| !kind.is_empty() && kind.chars().all(|c| c.is_ascii_alphanumeric()))
    };
    value.split_once(',').is_none_or(|(first, rest)| first.contains('=') && rest.split(',').all(is_component))
}
