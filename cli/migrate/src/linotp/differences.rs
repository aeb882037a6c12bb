//! Reports where Tessera deliberately differs from LinOTP, if the site's tokens and policies are affected.

use std::collections::BTreeMap;

use regex::Regex;
use tessera_client::migration::MigratedToken;
use tessera_core::policy::action_syntax::RawValue;
use tessera_core::policy::condition::Specificity;
use tessera_core::policy::{Policy, Scope};
use tessera_core::record::{PolicyV1, ResolverKind};

use crate::names::split_list;
use crate::plan::{Plan, Resolver, ResolverDefinition};
use crate::policies::{active_value, turns_on};
use crate::report::{Direction, Entry, Kind, Logins, Report};

/// Self-service actions that need a recently verified second factor. Each name is a prefix.
const STEP_UP_ACTIONS: [&str; 9] =
    ["enroll", "activate", "assign", "unassign", "enable", "delete", "reset", "setOTPPIN", "setMOTPPIN"];

/// Actions that decide logins, and whose value comes from only one of the matching policies.
const SINGLE_VALUE_ACTIONS: [&str; 6] =
    ["otppin", "challenge_response", "tokentype", "serial", "setrealm", "forward_server"];

pub(super) fn report(plan: &mut Plan) {
    prohibit_tokenless_logins(plan);
    let mut report = std::mem::take(&mut plan.report);
    for policy in plan.policies.iter().filter(|policy| policy.fields.active) {
        let entry = report.entry(Kind::Policy, plan.policies.origin(policy.name.as_str()));
        report_actions(plan, policy, entry);
        report_ties(plan, policy, entry);
        report_self_service(plan, policy, entry);
    }
    report_settings(plan, &mut report);
    report_tokens(plan, &mut report);
    plan.report = report;
}

fn text<'a>(policy: &'a Policy, action: &str) -> Option<&'a str> {
    if let RawValue::Text(text) = active_value(policy, action)? { Some(text.trim()) } else { None }
}

fn waives_token(policy: &Policy) -> bool {
    turns_on(policy, "passthru") || turns_on(policy, "passOnNoToken")
}

fn share_realm(plan: &Plan, policies: [&Policy; 2]) -> bool {
    plan.realms.keys().any(|realm| policies.iter().all(|policy| policy.realm().specificity(realm).is_some()))
}

fn report_actions(plan: &Plan, policy: &Policy, entry: &mut Entry) {
    let logins = Logins::under_policy(&policy.fields);
    if waives_token(policy) {
        report_unusable_tokens(plan, |realm| policy.realm().specificity(realm), &logins, entry);
    }
    let is_ldap = |resolver: &Resolver| {
        matches!(resolver.definition, ResolverDefinition::External { kind: ResolverKind::Ldap, .. })
    };
    if policy.fields.user.contains("#userid") && plan.resolvers.iter().any(is_ldap) {
        entry.note("for LDAP users, #userid now compares the attribute uid instead of the user ID");
        entry.affect(Direction::Either, logins.clone());
    }
    let mut servers = text(policy, "forward_server").unwrap_or_default().split_whitespace();
    if servers.any(|url| url.starts_with("https:") && !url.contains("verify_ssl_certificate=")) {
        entry.note("Tessera verifies the certificates of forwarding targets by default");
        entry.affect(Direction::MayReject, logins.clone());
    }
    if matches!(text(policy, "otppin"), Some("2" | "only_otp"))
        && plan.tokens.iter().any(|token| token.token_type == "spass")
    {
        entry.note("spass tokens require their PIN, whereas LinOTP accepted an empty password");
        entry.affect(Direction::Either, Logins { token_types: vec!["spass".to_owned()], ..logins });
    }
}

/// LinOTP matches `serial` against an empty string if a login uses no token, whereas Tessera skips the action.
fn prohibit_tokenless_logins(plan: &mut Plan) {
    let admits_by_setting = plan.is_enabled("PassOnUserNoToken") || plan.is_enabled("PassOnUserNotFound");
    let blocked_logins = |policy: &&Policy| {
        let needs_no_token = |other: &Policy| {
            (waives_token(other) || text(other, "forward_server").is_some())
                && share_realm(plan, [*policy, other])
        };
        text(policy, "serial")
            .is_some_and(|pattern| !Regex::new(pattern).is_ok_and(|regex| regex.is_match("")))
            && (admits_by_setting || plan.policies.iter().any(needs_no_token))
    };
    let policies: Vec<Policy> = plan.policies.iter().filter(blocked_logins).cloned().collect();
    for policy in policies {
        let origin = plan.policies.origin(policy.name.as_str()).to_owned();
        let name = format!("{}_needs_token", policy.name);
        let prohibition = PolicyV1 {
            scope: Scope::Authentication.name().into(),
            action: "passthru=false, passOnNoToken=false".into(),
            ..PolicyV1::clone(&policy.record)
        };
        let entry = plan.report.entry(Kind::Policy, &origin);
        match plan.policies.add(&origin, &name, prohibition) {
            Ok(()) => entry.translate_to(name),
            Err(reason) => entry.note(reason),
        };
        entry.note("serial no longer rejects logins that a more specific policy, a setting or another server accepts without a token");
        entry.affect(Direction::Either, Logins::under_policy(&policy.fields));
    }
}

/// Names the owners whose tokens are all disabled or in other realms. Tessera does not treat them as having no token.
fn report_unusable_tokens(
    plan: &Plan,
    covers: impl Fn(&str) -> Option<Specificity>,
    logins: &Logins,
    entry: &mut Entry,
) {
    for (realm, resolvers) in &plan.realms {
        let Some(specificity) = covers(realm) else { continue };
        for resolver in resolvers {
            let mut has_usable_token = BTreeMap::<&str, bool>::new();
            for token in &plan.tokens {
                let Some(owner) = token.owner.as_ref().filter(|owner| owner.resolver == *resolver) else {
                    continue;
                };
                let is_in_realm = token.realms.is_empty() || token.realms.contains(realm);
                if is_in_realm || specificity == Specificity::Wildcard {
                    *has_usable_token.entry(&owner.user_id).or_default() |= is_in_realm && token.active;
                }
            }
            has_usable_token.retain(|_, is_usable| !*is_usable);
            if !has_usable_token.is_empty() {
                let user_ids = has_usable_token.into_keys().map(str::to_owned).collect();
                let (realms, resolvers) = (vec![realm.clone()], vec![resolver.clone()]);
                entry.note("does not admit users who have a disabled token, or a token in another realm");
                entry.affect(Direction::MayReject, Logins { realms, resolvers, user_ids, ..logins.clone() });
            }
        }
    }
}

fn report_ties(plan: &Plan, policy: &Policy, entry: &mut Entry) {
    for action in SINGLE_VALUE_ACTIONS {
        let Some(value) = text(policy, action) else { continue };
        for other in plan.policies.iter().filter(|other| other.name.as_str() < policy.name.as_str()) {
            if text(other, action).is_some_and(|other| other != value) && may_tie(plan, policy, other) {
                entry.note(format!(
                    "where both match, {action} comes from {}; LinOTP picked either",
                    other.name
                ));
                entry.affect(Direction::Either, Logins::under_policy(&policy.fields));
            }
        }
    }
}

/// Returns true if a login can match both policies equally specifically. Patterns and times are assumed to overlap.
fn may_tie(plan: &Plan, first: &Policy, second: &Policy) -> bool {
    let realms = plan.realms.keys().any(|realm| {
        first.realm().specificity(realm).is_some_and(|own| second.realm().specificity(realm) == Some(own))
    });
    let is_pattern = |user: &str| user != "*" && user.contains(['*', '#', ':', '[', '(', '|', '+', '?']);
    let users = split_list(&first.fields.user).any(|own| {
        split_list(&second.fields.user).any(|other| own == other || (is_pattern(own) && is_pattern(other)))
    });
    let clients = [first, second].iter().all(|policy| Logins::list(&policy.fields.client).is_empty())
        || first
            .networks()
            .any(|own| second.networks().any(|other| own.contains(&other) || other.contains(&own)));
    realms && users && clients
}

/// Notes a policy whose users cannot present the second factor that `/userservice` requires for changes.
fn report_self_service(plan: &Plan, policy: &Policy, entry: &mut Entry) {
    let (Some(Scope::Selfservice), Ok(actions)) = (policy.scope, policy.parsed_actions()) else { return };
    let allows_changes = actions.iter().any(|(name, _)| {
        STEP_UP_ACTIONS.iter().any(|prefix| name.starts_with(prefix)) && turns_on(policy, name)
    });
    let provides_factor = |other: &Policy| {
        let covers =
            |wide: &str, narrow: &str| wide == narrow || ["*", "* * * * * *;"].contains(&wide.trim());
        let (wide, narrow) = (&other.fields, &policy.fields);
        let covers_users = covers(&wide.realm, &narrow.realm) && covers(&wide.user, &narrow.user);
        // `mfa_login` applies before the user is known.
        other.scope == policy.scope
            && (turns_on(other, "mfa_login") || (turns_on(other, "verify") && covers_users))
            && covers(&wide.client, &narrow.client)
            && covers(&wide.time, &narrow.time)
    };
    if allows_changes && !plan.policies.iter().any(provides_factor) {
        entry.note(
            "add mfa_login or verify, or users who have a token cannot make changes through /userservice \
             while security.userservice_factor is on",
        );
    }
}

fn report_settings(plan: &Plan, report: &mut Report) {
    if plan.is_enabled("PassOnUserNoToken") {
        let entry = report.entry(Kind::Setting, "PassOnUserNoToken");
        report_unusable_tokens(plan, |_| Some(Specificity::Wildcard), &Logins::all(), entry);
    }
    if plan.is_enabled("PassOnUserNotFound") {
        report
            .entry(Kind::Setting, "PassOnUserNotFound")
            .note("does not admit a known user who adds an unknown domain or realm")
            .affect(Direction::MayReject, Logins::all());
    }
}

fn report_tokens(plan: &Plan, report: &mut Report) {
    let uses_tls = |token: &MigratedToken| {
        token
            .info
            .get("remote.server")
            .and_then(|url| url.as_str())
            .is_some_and(|url| url.starts_with("https:"))
    };
    let verification = "remote.verify_ssl_certificate";
    let (mut remote, mut daily) = (Logins::all(), Logins::all());
    for token in plan.tokens.iter().filter(|token| token.active) {
        match token.token_type.as_str() {
            "remote" if uses_tls(token) => remote.serials.push(token.serial.clone()),
            "dpw" => daily.serials.push(token.serial.clone()),
            _ => {}
        }
    }
    if !remote.serials.is_empty() && !plan.settings.contains_key(verification) {
        report
            .entry(Kind::Setting, verification)
            .note("Tessera verifies the certificates of remote servers by default")
            .affect(Direction::MayReject, remote);
    }
    if !daily.serials.is_empty() {
        report
            .entry(Kind::Feature, "day-passwords")
            .note("day passwords change at midnight UTC, not at the old server's local midnight")
            .affect(Direction::Either, daily);
    }
}
