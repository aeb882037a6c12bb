//! Decides between rules that give one action different values.

use tessera_core::policy::action_syntax::RawValue;
use tessera_core::policy::catalogue;
use tessera_core::policy::catalogue::authorization::PRIORITY;
use tessera_core::policy::combination::list_separator;

use super::losses::is_protective;
use super::name_lists::is_pattern;
use super::rules::Rule;
use crate::audit_export::parse_network;
use crate::report::{Direction, Entry, Kind, Logins, Report};

/// Drops the rules that never win, and keeps a priority only where one is needed.
pub(super) fn resolve<'a>(rules: &[Rule<'a>], report: &mut Report) -> Vec<Rule<'a>> {
    let mut kept = Vec::new();
    for rule in rules {
        let entry = report.entry(Kind::Policy, rule.policy.name);
        let is_rival = |other: &&Rule<'_>| {
            other.scope == rule.scope && other.name == rule.name && other.value != rule.value
        };
        let rivals: Vec<&Rule<'_>> = rules.iter().filter(is_rival).collect();
        // Access is the default, so a grant matters only as an exception.
        if rule.name == "authorize" && rule.value == RawValue::On && rivals.is_empty() {
            continue;
        }
        if rivals.iter().any(|other| other.policy.name == rule.policy.name && other.priority < rule.priority)
        {
            continue;
        }
        let has_priorities = catalogue::find(rule.scope, PRIORITY.name).is_some();
        let mut is_overridden = false;
        for other in rivals.iter().filter(|other| rule.policy.is_active && other.policy.is_active) {
            let Some(logins) = intersection(rule.policy.logins(), other.policy.logins()) else { continue };
            if has_priorities {
                announce_conflict(rule, other, logins, entry);
            } else if other.priority < rule.priority {
                is_overridden = is_overridden || always_loses(rule, other, entry);
            }
        }
        let needs_priority = has_priorities && (!rivals.is_empty() || rule.name == "push_confirmation");
        if !is_overridden {
            kept.push(Rule { priority: rule.priority.filter(|_| needs_priority), ..rule.clone() });
        }
    }
    kept
}

fn announce_conflict(rule: &Rule<'_>, other: &Rule<'_>, logins: Logins, entry: &mut Entry) {
    let name = rule.name.as_str();
    if name == "tokencount" || name.starts_with("maxtoken") {
        entry.mark_partial(format!(
            "of this limit and that of {}, the priority now decides, not the size",
            other.policy.name
        ));
    // A prohibition wins a tie, and so rejects the login as the old server's error did.
    } else if name != "authorize"
        && list_separator(rule.scope, name).is_none()
        && (rule.priority == other.priority || name == "setrealm")
    {
        let reason = format!(
            "{name} conflicts with the policy {}; the old server's request failed, but Tessera chooses one value",
            other.policy.name
        );
        rule.policy.announce(entry, &reason, Direction::MayAccept, logins);
    }
}

/// Compares two rules of a scope without priorities, and reports an overlap that cannot be resolved.
fn always_loses(rule: &Rule<'_>, winner: &Rule<'_>, entry: &mut Entry) -> bool {
    let (action, name) = (&rule.name, winner.policy.name);
    if winner.policy.is_unconditional() || winner.conditions == rule.conditions {
        entry.note(format!("{action} is omitted because the policy {name} has priority"));
        return true;
    }
    entry
        .mark_partial(format!("{name} had priority for {action}; in Tessera the more specific policy wins"))
        .weakens_security |= is_protective(rule.policy.scope, action);
    false
}

/// Returns at least the logins that are in both sets, or `None` if there are certainly none.
fn intersection(one: Logins, other: Logins) -> Option<Logins> {
    let common = |mut one: Vec<String>, other: Vec<String>, are_literal: bool| {
        if one.is_empty() {
            return Some(other);
        }
        one.retain(|item| !are_literal || other.is_empty() || other.contains(item));
        (!one.is_empty()).then_some(one)
    };
    let has_patterns = one.users.iter().chain(&other.users).any(|user| is_pattern(user));
    let networks = |list: &[String]| {
        let networks: Option<Vec<_>> = list.iter().map(|text| parse_network(text)).collect();
        networks.filter(|list| !list.is_empty())
    };
    if let Some((first, second)) = networks(&one.clients).zip(networks(&other.clients))
        && !first.iter().any(|a| second.iter().any(|b| a.contains(b) || b.contains(a)))
    {
        return None;
    }
    Some(Logins {
        realms: common(one.realms, other.realms, true)?,
        resolvers: common(one.resolvers, other.resolvers, true)?,
        users: common(one.users, other.users, !has_patterns)?,
        clients: common(one.clients, other.clients, false)?,
        ..Logins::all()
    })
}
