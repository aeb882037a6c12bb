//! Translates the conditions of a policy. If a condition has no equivalent, the whole policy is left out, because it
//! would otherwise apply to more requests than before.

use std::collections::BTreeSet;

use regex::Regex;
use tessera_core::record::PolicyV1;

use crate::database::Row;
use crate::names::{resolver_name, split_list};
use crate::privacyidea::directory::Directory;

const DAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

/// Returns a policy that has only its conditions set.
pub(super) fn translate(policy: &Row, extra: &[&Row], directory: &Directory) -> Result<PolicyV1, String> {
    let is_admin = policy.text("scope") == "admin";
    // In the admin scope, `user` and `resolver` select the users whom the administrator may manage.
    let targets: &[&str] = if is_admin { &["user", "resolver"] } else { &[] };
    for column in ["pinode", "edumfanode", "user_agents"].iter().chain(targets) {
        if !is_unrestricted(policy.text(column)) {
            return Err(format!("the condition {column} has no equivalent"));
        }
    }
    if policy.flag("check_all_resolvers") {
        return Err("check_all_resolvers has no equivalent".to_owned());
    }
    let attribute = match extra {
        [] => String::new(),
        [condition] if !is_admin => attribute_test(condition)?,
        _ => return Err("the additional conditions have no equivalent".to_owned()),
    };
    let (logins, resolvers) = if is_admin {
        let realms = select(policy.text("adminrealm"), &directory.admin_realms);
        if realms.as_ref().is_some_and(BTreeSet::is_empty) {
            return Err("the admin realm is not in SUPERUSER_REALM; pass pi.cfg with --config".to_owned());
        }
        let members = |realms: BTreeSet<&str>| {
            realms
                .iter()
                .filter_map(|realm| directory.realms.get(*realm))
                .flatten()
                .map(String::as_str)
                .collect()
        };
        (policy.text("adminuser"), realms.map(members))
    } else {
        (policy.text("user"), select(policy.text("resolver"), directory.realms.values().flatten()))
    };
    let realms = select(policy.text("realm"), directory.realms.keys());
    Ok(PolicyV1 {
        active: if policy.flag("active") { "True" } else { "False" }.into(),
        realm: realms.map_or_else(|| "*".to_owned(), |realms| Vec::from_iter(realms).join(", ")).into(),
        user: users(logins, resolvers, &attribute, policy.flag("user_case_insensitive"))?.into(),
        client: policy.text("client").replace('!', "-").into(),
        time: time_windows(policy.text("time")).ok_or("the time range is invalid")?.into(),
        ..PolicyV1::default()
    })
}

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
    item.contains(['*', '.', '+', '?', '[', '(', '|', '\\'])
}

/// Returns the names that a list matches, or `None` if the list matches any name.
fn select<'a>(list: &str, names: impl IntoIterator<Item = &'a String>) -> Option<BTreeSet<&'a str>> {
    let matching = names.into_iter().map(String::as_str).filter(|name| list_matches(split_list(list), name));
    (!is_unrestricted(list)).then(|| matching.collect())
}

fn users(
    logins: &str,
    resolvers: Option<BTreeSet<&str>>,
    attribute: &str,
    ignore_case: bool,
) -> Result<String, String> {
    let resolvers: Vec<String> = match resolvers {
        Some(names) if names.is_empty() => return Err("the policy matches no resolver".to_owned()),
        Some(names) => names.into_iter().map(|name| format!("{}:", resolver_name(name))).collect(),
        None => Vec::new(),
    };
    let flags = if ignore_case { "(?i)" } else { "" };
    let mut conditions = Vec::new();
    for login in split_list(if is_unrestricted(logins) { "*" } else { logins }) {
        let login = login.strip_prefix("regex:").unwrap_or(login);
        // The characters `*`, `@`, `#` and `:` have a different meaning in Tessera.
        let has_repetition = login != "*" && login.replace(".*", "").contains('*');
        let has_domain = login.contains('@') && (!resolvers.is_empty() || login.contains('*'));
        if has_repetition || has_domain || login.contains(['#', ':']) {
            return Err(format!("the user pattern {login} has no equivalent"));
        }
        if let Some(excluded) = login.strip_prefix(['!', '-']) {
            conditions.insert(0, format!("!{flags}{excluded}"));
        } else if resolvers.is_empty() {
            conditions.push(format!("{}{login}{attribute}", if login == "*" { "" } else { flags }));
        } else {
            let prefix = if login == "*" { String::new() } else { format!("{flags}{login}.") };
            conditions.extend(resolvers.iter().map(|resolver| format!("{prefix}{resolver}{attribute}")));
        }
    }
    Ok(conditions.join(", "))
}

fn attribute_test(condition: &Row) -> Result<String, String> {
    let [section, key, comparator, value] =
        ["section", "Key", "comparator", "Value"].map(|column| condition.text(column));
    let unsupported = || format!("the condition '{section} {key} {comparator}' has no equivalent");
    // In Tessera, a comma starts a new condition, except within a distinguished name.
    let would_split = value.contains(',') && !value.split(',').all(|part| part.contains('='));
    if section != "userinfo" || would_split {
        return Err(unsupported());
    }
    // In Tessera, if a user lacks the attribute, `!=` is true and all other comparisons are false.
    match (comparator, condition.text("handle_missing_data") == "condition_is_true") {
        // privacyIDEA's `contains` tests for an element of a list, not for a substring.
        ("equals" | "contains", false) => Ok(format!("#{key} == {value}")),
        ("!equals" | "!contains", true) => Ok(format!("#{key} != {value}")),
        ("matches", false) => Ok(format!("#{key} ~= ^{value}$")),
        _ => Err(unsupported()),
    }
}

/// Translates ranges such as `Mon-Fri: 7:30-19` into cron-style windows.
fn time_windows(ranges: &str) -> Option<String> {
    let day = |name: &str| Some(DAYS.iter().position(|day| day.eq_ignore_ascii_case(name.trim()))? + 1);
    let minute_of_day = |time: &str| {
        let (hour, minute) = time.split_once(':').unwrap_or((time, "0"));
        let [hour, minute] = [hour, minute].map(|number| number.trim().parse::<u32>().ok());
        Some(hour.filter(|hour| *hour < 24)? * 60 + minute.filter(|minute| *minute < 60)?)
    };
    let mut windows = Vec::new();
    for range in split_list(ranges) {
        let (days, times) = range.split_once(':')?;
        let (first_day, last_day) = days.split_once('-').unwrap_or((days, days));
        let (first_day, last_day) = (day(first_day)?, day(last_day)?);
        let (start, end) = times.split_once('-')?;
        let (mut start, end) = (minute_of_day(start)?, minute_of_day(end)?);
        if first_day > last_day || start > end {
            return None;
        }
        // The range includes its last minute.
        while start <= end {
            let (hour, full_hours) = (start / 60, (end + 1 - start) / 60);
            let (fields, next_hour) = if start % 60 == 0 && full_hours > 0 {
                (format!("* {hour}-{}", hour + full_hours - 1), hour + full_hours)
            } else {
                (format!("{}-{} {hour}", start % 60, (end - hour * 60).min(59)), hour + 1)
            };
            windows.push(format!("{fields} * * {first_day}-{last_day} *"));
            start = next_hour * 60;
        }
    }
    Some(windows.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_ranges_are_exact_to_the_minute() {
        for (ranges, expected) in [
            ("Mon-Fri: 7:30-19", Some("30-59 7 * * 1-5 *; * 8-18 * * 1-5 *; 0-0 19 * * 1-5 *")),
            ("Sat:0-23:59, sun: 9:10-9:20", Some("* 0-23 * * 6-6 *; 10-20 9 * * 7-7 *")),
            ("Fri-Mon: 7-8", None),
            ("Mon: 22-6", None),
            ("Mon: 7-4294967295", None),
        ] {
            assert_eq!(time_windows(ranges).as_deref(), expected, "{ranges}");
        }
    }
}
