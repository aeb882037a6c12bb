//! Checks that MFA is required for every administrator, that each of them has a token, and that role holders exist.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::finding::{Administrators, Finding};
use super::policies::{is_unconditional, unused_name, value};
use super::tokens::is_second_factor;
use crate::configuration::Configuration;
use crate::context::Context;
use crate::decide::admins::roles::holder_status::{HolderStatus, holder_statuses};
use crate::decide::admins::token_lockout::works_at_sign_in;
use crate::decide::admins::token_requirement::{is_exemption, is_self_enrolled};
use crate::decide::directory::outage::truncation;
use crate::decide::directory::roster_search::roster;
use crate::decide::directory::search_users;
use crate::decide::directory::user::KnownUser;
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::policy::catalogue::access::WRITE;
use crate::policy::catalogue::authentication::MFA_LOGIN;
use crate::policy::query::{Lookup, Match, Precedence};
use crate::policy::role::PERMISSION_SCOPES;
use crate::policy::{Directory, Identity, Subject};
use crate::record::{GroupV1, IndexKey, Key};
use crate::resolver::resolver_name::{ADMIN_REALM, is_local_admin_resolver, name_of};
use crate::resolver::roster::{Freshness, MEMBER_OF};
use crate::user::group::MatchEffect;
use crate::user::{Owner, PolicyName, ResolverSpec, UserEntry};

/// The reason an administrator can sign in with only a password.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum MfaGap {
    NoPolicy,
    OverriddenBy(PolicyName),
    NoToken,
}

/// Stops policy conditions from querying other resolvers, which would cost one lookup per administrator.
struct OwnResolverOnly;

impl Directory for OwnResolverOnly {
    fn is_in_group(&mut self, user: &Identity<'_>, group: &GroupV1, _: MatchEffect) -> Result<bool, Stop> {
        let entry = user.entry.filter(|_| user.resolver == Some(group.resolver.as_str()));
        Ok(entry.is_some_and(|entry| entry.groups.contains(&group.id)))
    }

    fn find(&mut self, _: &str, _: &str) -> Result<Option<Arc<UserEntry>>, Stop> {
        Ok(None)
    }
}

/// Lists the users of a resolver who can sign in as administrators. Returns `None` if the resolver is unavailable.
fn administrators(
    cx: &mut Context<'_>,
    resolver: &ResolverSpec,
) -> Result<Option<Vec<Arc<UserEntry>>>, Stop> {
    let configuration = cx.view.configuration();
    let policies = &configuration.policies;
    let Availability::Available(mut users) = search_users(cx, resolver, &[])? else { return Ok(None) };
    if truncation(cx, resolver).is_some() {
        return Ok(None);
    }
    let mut conditions = policies.iter().filter_map(|policy| policy.user().ok());
    if conditions
        .any(|users| users.groups().next().is_some() || users.attributes().any(|name| name == MEMBER_OF))
    {
        let roster = match roster(cx, resolver, Freshness::Cached)? {
            Availability::Available(roster) if !roster.lacks_groups => roster,
            Availability::Available(_) | Availability::Unavailable(_) => return Ok(None),
        };
        for user in &mut users {
            if let Some((_, listed)) = roster.find(user.user_id.as_str()) {
                listed.add_groups_to(Arc::make_mut(user));
            }
        }
    }
    if is_local_admin_resolver(resolver) || !policies.has_roles() {
        return Ok(Some(users));
    }
    users.retain(|entry| {
        let owner = Owner { resolver: resolver.clone(), user_id: entry.user_id.clone() };
        let user = KnownUser::new(entry.clone(), owner, ADMIN_REALM.into(), "");
        let subject = Subject { user: Some(user.identity()), ..Subject::default() };
        PERMISSION_SCOPES.into_iter().any(|scope| {
            let lookup = Lookup { action: None, ..Lookup::strict(scope, "") };
            !policies.select(&lookup, &subject, &mut OwnResolverOnly).is_ok_and(|found| found.is_empty())
        })
    });
    Ok(Some(users))
}

pub(super) fn check_role_holders(cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
    let configuration = cx.view.configuration();
    let mut findings = Vec::new();
    for (role, status) in holder_statuses(cx, &configuration.policies)? {
        let finding = match status {
            HolderStatus::Present | HolderStatus::Renamed(_) => continue,
            HolderStatus::Gone => Finding::RoleHolderGone(role.holder),
            HolderStatus::Unknown => Finding::RoleHoldersUnknown(role.holder.resolver().into()),
        };
        if !findings.contains(&finding) {
            findings.push(finding);
        }
    }
    Ok(findings)
}

pub(super) fn check_second_factor(
    cx: &mut Context<'_>,
    resolvers: &[ResolverSpec],
) -> Result<Vec<Finding>, Stop> {
    let configuration = cx.view.configuration();
    let mut findings = Vec::new();
    for resolver in resolvers {
        let Some(users) = administrators(cx, resolver)? else {
            findings.push(Finding::AdminListingFailed(name_of(resolver).into()));
            continue;
        };
        let mut gaps: BTreeMap<MfaGap, Vec<&str>> = BTreeMap::new();
        for user in &users {
            let token_gap = (!has_token(cx, resolver, user)).then_some(MfaGap::NoToken);
            for gap in policy_gap(&configuration, resolver, user).into_iter().chain(token_gap) {
                gaps.entry(gap).or_default().push(&user.login);
            }
        }
        for (gap, logins) in gaps {
            let administrators = match is_local_admin_resolver(resolver) {
                true => Administrators::Local(logins.into_iter().map(Into::into).collect()),
                false => {
                    Administrators::InResolver { resolver: name_of(resolver).into(), count: logins.len() }
                }
            };
            findings.push(match gap {
                MfaGap::NoPolicy => {
                    let new_policy = unused_name(&configuration.policies, "admin_mfa");
                    Finding::AdminMfaMissing { administrators, new_policy }
                }
                MfaGap::OverriddenBy(policy) => Finding::AdminMfaOverridden { administrators, policy },
                MfaGap::NoToken => Finding::AdminWithoutToken(administrators),
            });
        }
    }
    Ok(findings)
}

/// Reports a cluster in which one lost phone would lock out all Owners.
pub(super) fn check_spare_token(cx: &mut Context<'_>) -> Result<Option<Finding>, Stop> {
    let configuration = cx.view.configuration();
    let mut ways_in = Vec::new();
    for resolver in configuration.admin_resolvers() {
        // Owners in an unavailable resolver cannot help.
        for entry in administrators(cx, resolver)?.unwrap_or_default() {
            let owner = Owner { resolver: resolver.clone(), user_id: entry.user_id.clone() };
            let user = KnownUser::new(entry.clone(), owner.clone(), ADMIN_REALM.into(), "");
            if !is_owner(&configuration, &user) {
                continue;
            }
            let mut keys = cx.view.index(&IndexKey::TokensOfOwner(owner));
            let needs_token = configuration.settings.admins_need_token();
            if policy_gap(&configuration, resolver, &entry).is_some() || (keys.is_empty() && !needs_token) {
                return Ok(None);
            }
            keys.retain(|key| {
                let Key::Token(serial) = key else { return false };
                cx.view.token(serial).is_some_and(|token| works_at_sign_in(&token, cx.facts.now))
                    && !(needs_token && is_self_enrolled(cx, serial))
            });
            ways_in.extend(
                keys.iter().map(|_| is_local_admin_resolver(resolver).then(|| entry.login.as_str().into())),
            );
            if ways_in.len() > 1 {
                return Ok(None);
            }
        }
    }
    Ok(ways_in.pop().flatten().map(Finding::NoSpareOwnerToken))
}

/// Write access to the configuration stands in for the role.
fn is_owner(Configuration { policies, .. }: &Configuration, user: &KnownUser) -> bool {
    let subject = Subject { user: Some(user.identity()), ..Subject::default() };
    !policies.has_active_policy(WRITE.scope)
        || policies.is_set(WRITE.scope, WRITE.name, &subject, &mut OwnResolverOnly).unwrap_or(false)
}

/// Returns `None` if `mfa_login` applies to the administrator from every address at all times.
fn policy_gap(
    Configuration { policies, settings, .. }: &Configuration,
    resolver: &ResolverSpec,
    user: &UserEntry,
) -> Option<MfaGap> {
    let folded = user.ignores_case.then(|| user.login.to_lowercase());
    let identity = Identity {
        login: &user.login,
        lowercase_login: folded.as_deref(),
        realm: Some(ADMIN_REALM),
        resolver: Some(name_of(resolver)),
        entry: Some(user),
    };
    // Leave the client and time unset, to select only the policies that apply from any address at any time.
    let subject = Subject { user: Some(identity), realm: Some(ADMIN_REALM), ..Subject::default() };
    let lookup = Lookup { precedence: Precedence::Lazy, ..Lookup::strict(MFA_LOGIN.scope, MFA_LOGIN.name) };
    // An unparsable policy blocks the sign-in entirely, so it does not allow signing in without MFA.
    let matches = policies.select(&lookup, &subject, &mut OwnResolverOnly).ok()?;
    if settings.admins_need_token() {
        let exemption =
            matches.iter().find(|found| is_local_admin_resolver(resolver) && is_exemption(found))?;
        return Some(MfaGap::OverriddenBy(exemption.policy.name.clone()));
    }
    let specificity = |found: &Match<'_>| (found.user, found.realm);
    let (on, exemptions): (Vec<Match<'_>>, Vec<Match<'_>>) =
        matches.into_iter().partition(|found| value(found.policy, &MFA_LOGIN) == Some(true));
    let Some(required) = on.iter().filter(|found| is_unconditional(found.policy)).map(specificity).max()
    else {
        return Some(MfaGap::NoPolicy);
    };
    let outranks = |found: &Match<'_>| {
        found.policy.priority.is_some()
            && on.iter().any(|other| found.policy.priority < other.policy.priority)
    };
    let exemption = exemptions.iter().find(|found| specificity(found) >= required || outranks(found))?;
    Some(MfaGap::OverriddenBy(exemption.policy.name.clone()))
}

fn has_token(cx: &mut Context<'_>, resolver: &ResolverSpec, user: &UserEntry) -> bool {
    let owner = Owner { resolver: resolver.clone(), user_id: user.user_id.clone() };
    cx.view.index(&IndexKey::TokensOfOwner(owner)).iter().any(|key| {
        let Key::Token(serial) = key else { return false };
        cx.view.token(serial).is_some_and(|token| is_second_factor(&token))
    })
}
