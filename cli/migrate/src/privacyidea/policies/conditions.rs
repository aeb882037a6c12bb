//! Translates the conditions of a policy.

use std::collections::BTreeSet;

use tessera_core::record::PolicyV1;

use super::attributes::Filter;
use super::name_lists::{is_unrestricted, list_matches};
use super::old_server::{OldServer, Version};
use super::users::{self, CaseFlags};
use crate::database::Row;
use crate::names::split_list;

const DAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

#[derive(Default)]
pub(super) struct Conditions {
    /// A policy that has only its conditions set.
    pub(super) record: PolicyV1,
    /// Why a condition is missing from `record`, which then matches more than the old policy did.
    pub(super) unsupported: Option<String>,
    /// The resolvers to which the policy is limited, if any.
    pub(super) resolvers: Vec<String>,
    /// The resolvers for whose users a condition could make the old server's request fail.
    pub(super) failing_resolvers: Vec<String>,
}

impl Conditions {
    pub(super) fn never_match(&self) -> bool {
        self.record.realm.is_empty() || self.record.user.is_empty()
    }

    fn or_unsupported<T>(&mut self, result: Result<T, String>, wider: T) -> T {
        result.unwrap_or_else(|reason| {
            self.unsupported = Some(reason);
            wider
        })
    }
}

/// `on_error` is the result of a comparison that made the old server's request fail.
pub(super) fn translate(
    policy: &Row,
    extra: &[&Row],
    old: &OldServer<'_>,
    on_error: bool,
    case: CaseFlags,
) -> Conditions {
    let mut result = Conditions::default();
    let is_admin = policy.text("scope") == "admin";
    // In the admin scope, `user` and `resolver` select the users whom the administrator may manage.
    let targets: &[&str] = if is_admin { &["user", "resolver"] } else { &[] };
    for column in ["pinode", "edumfanode", "user_agents"].iter().chain(targets) {
        if !is_unrestricted(policy.text(column)) {
            result.unsupported = Some(format!("the condition {column} has no equivalent"));
        }
    }
    let mut realms = select(policy.text("realm"), old.directory.realms.keys());
    let resolvers = if is_admin {
        result.or_unsupported(admin_resolvers(policy, extra, old), None)
    } else if policy.flag("check_all_resolvers") {
        // The old server only tests whether the realm has a listed resolver, not whether the user is in it.
        let list = resolver_list(policy, old);
        let is_listed = |name: &&str| {
            members(Some(&[*name].into()), old).iter().any(|own| list_matches(split_list(&list), own))
        };
        let candidates = realms.unwrap_or_else(|| old.directory.realms.keys().map(String::as_str).collect());
        realms = Some(candidates.into_iter().filter(is_listed).collect());
        None
    } else {
        select(&resolver_list(policy, old), old.directory.realms.values().flatten())
    };
    result.resolvers = resolvers.iter().flatten().map(|name| (*name).to_owned()).collect();
    let mut filters = Vec::new();
    for resolver in resolvers.clone().unwrap_or_else(|| members(realms.as_ref(), old)) {
        let filter = Filter::new(extra, old.attributes.get(resolver), on_error);
        result.failing_resolvers.extend(filter.may_fail.then(|| resolver.to_owned()));
        result.unsupported = result.unsupported.or_else(|| filter.unsupported.clone());
        filters.push((Some(resolver), filter));
    }
    if resolvers.is_none()
        && filters.iter().all(|(_, filter)| filters.first().is_some_and(|first| first.1 == *filter))
    {
        filters =
            vec![(None, filters.pop().map_or_else(|| Filter::new(extra, None, on_error), |last| last.1))];
    }
    let logins = policy.text(if is_admin { "adminuser" } else { "user" });
    let all_users = users::column("*", &filters, case).unwrap_or_else(|_| "*".to_owned());
    let user = result.or_unsupported(users::column(logins, &filters, case), all_users);
    let time = time_windows(policy.text("time")).ok_or_else(|| "the time range is invalid".to_owned());
    let time = result.or_unsupported(time, String::new());
    if result.unsupported.is_none() && time.is_empty() && !policy.text("time").trim().is_empty() {
        realms = Some(BTreeSet::new());
    }
    result.record = PolicyV1 {
        active: if policy.flag("active") { "True" } else { "False" }.into(),
        realm: realms.map_or_else(|| "*".to_owned(), |realms| Vec::from_iter(realms).join(", ")).into(),
        user: user.into(),
        client: policy.text("client").replace('!', "-").into(),
        time: time.into(),
        ..PolicyV1::default()
    };
    result
}

/// Older versions ignore the exclusions in a list of resolvers.
fn resolver_list(policy: &Row, old: &OldServer<'_>) -> String {
    let list = policy.text("resolver");
    let included: Vec<&str> = split_list(list).filter(|item| !item.starts_with(['!', '-'])).collect();
    if old.version == Version::Since3_14 || included.is_empty() {
        list.to_owned()
    } else {
        included.join(",")
    }
}

/// Returns the resolvers of some realms, or of all.
fn members<'a>(realms: Option<&BTreeSet<&str>>, old: &OldServer<'a>) -> BTreeSet<&'a str> {
    let selected = old
        .directory
        .realms
        .iter()
        .filter(|(name, _)| realms.is_none_or(|realms| realms.contains(name.as_str())));
    selected.flat_map(|(_, resolvers)| resolvers).map(String::as_str).collect()
}

fn admin_resolvers<'a>(
    policy: &Row,
    extra: &[&Row],
    old: &OldServer<'a>,
) -> Result<Option<BTreeSet<&'a str>>, String> {
    if !extra.is_empty() || policy.flag("check_all_resolvers") {
        return Err("the additional conditions have no equivalent".to_owned());
    }
    let realms = select(policy.text("adminrealm"), &old.directory.admin_realms);
    if realms.as_ref().is_some_and(BTreeSet::is_empty) {
        return Err("the admin realm is not in SUPERUSER_REALM; pass pi.cfg with --config".to_owned());
    }
    Ok(realms.map(|realms| members(Some(&realms), old)))
}

/// Returns the names that a list matches, or `None` if the list matches any name.
fn select<'a>(list: &str, names: impl IntoIterator<Item = &'a String>) -> Option<BTreeSet<&'a str>> {
    let matching = names.into_iter().map(String::as_str).filter(|name| list_matches(split_list(list), name));
    (!is_unrestricted(list)).then(|| matching.collect())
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
        // Ranges do not wrap around.
        if first_day > last_day || start > end {
            continue;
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
            ("Fri-Mon: 7-8", Some("")),
            ("Mon: 22-6", Some("")),
            ("Mon: 7-4294967295", None),
        ] {
            assert_eq!(time_windows(ranges).as_deref(), expected, "{ranges}");
        }
    }
}
