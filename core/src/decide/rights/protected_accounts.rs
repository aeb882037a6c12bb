//! Protects an administrator's account from any administrator who lacks one of that account's permissions.

use super::grants::{Grants, local_admins, local_identity};
use crate::decide::directory::user::KnownUser;
use crate::decide::directory::{UserLookup, resolver_ref, user_by_id, user_by_login, users_by_id};
use crate::decide::prelude::*;
use crate::decision::facts::Administrator;
use crate::policy::Subject;
use crate::policy::catalogue::access::WRITE;
use crate::policy::role::{Holder, Role};
use crate::record::token_info::FORWARD_SERIAL;
use crate::state::stored_tokens;

/// Maximum number of individual user lookups per request. Each takes up to two of its `Question`s.
const LOOKUPS_MAX: usize = 400;
const CONCURRENT_LOOKUPS: usize = 16;

/// Tells a page whether these accounts are protected from the caller, so that it offers nothing that would be refused.
#[derive(Clone, Debug)]
pub struct IsProtected(pub BTreeSet<Owner>);

impl Request for IsProtected {
    type Reply = bool;
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        Ok(!has_all_rights(cx)?
            && !protected_owners(cx, cx.facts.caller.administrator.as_ref(), &self.0)?.is_empty())
    }
}

/// Returns the permissions that an administrator is limited to, or `None` if the administrator is unrestricted.
///
/// As in LinOTP, an administrator who may write the configuration is unrestricted, unless there is a local Owner. This
/// ensures that some administrator can always repair the policies.
pub(crate) fn limiting_grants(
    cx: &mut Context<'_>,
    administrator: &Administrator,
) -> Result<Option<Grants>, Stop> {
    let configuration = cx.view.configuration();
    let policies = &configuration.policies;
    if !policies.limits_administrators() {
        return Ok(None);
    }
    let grants = Grants::current(cx, policies, administrator)?;
    if grants.is_complete() {
        return Ok(None);
    }
    if !grants.has(&WRITE) {
        return Ok(Some(grants));
    }
    for login in local_admins(cx) {
        let subject = Subject { user: Some(local_identity(login.as_str())), ..Subject::default() };
        if policies.role_of(&Holder::Local(login.to_string())) == Some(Role::Owner)
            && Grants::for_subject(cx, policies, &subject)?.is_complete()
        {
            return Ok(Some(grants));
        }
    }
    Ok(None)
}

/// Returns true if the caller is an Owner or has equivalent rights. The node's own requests always have all rights.
pub(crate) fn has_all_rights(cx: &mut Context<'_>) -> Result<bool, Stop> {
    let Some(administrator) = &cx.facts.caller.administrator else { return Ok(true) };
    Ok(limiting_grants(cx, administrator)?.is_none())
}

pub(crate) fn require_all_rights(cx: &mut Context<'_>, operation: &str) -> Result<(), Stop> {
    if has_all_rights(cx)? {
        return Ok(());
    }
    Err(Refusal::NotAllowed(text!(error_do_not_permission_operation, operation)).into())
}

/// Returns the users who have an administrative permission that `actor` lacks, or any administrative permission if
/// `actor` is `None`. Fails if a resolver of the admin realm is needed but unavailable.
pub(crate) fn protected_owners(
    cx: &mut Context<'_>,
    actor: Option<&Administrator>,
    owners: &BTreeSet<Owner>,
) -> Result<BTreeSet<Owner>, Stop> {
    let configuration = cx.view.configuration();
    let policies = &configuration.policies;
    let realm = RealmName::from(ADMIN_REALM);
    let resolvers = configuration.admin_resolvers();
    let mut protected = BTreeSet::new();
    for resolver in resolvers {
        // Admin sign-in also accepts the tokens that the same person has in other resolvers. A local account can be
        // the same person only as an account in the admin realm.
        let is_local = is_local_admin_resolver(resolver);
        let candidates = owners.iter().filter(|owner| !is_local || resolvers.contains(&owner.resolver));
        if candidates.clone().next().is_none() {
            continue;
        }
        let limits = actor.map_or_else(|| Ok(Some(Grants::default())), |actor| limiting_grants(cx, actor))?;
        let Some(limits) = limits else { break };
        if limits.includes(&Grants::upper_bound_in_resolver(policies, name_of(resolver))) {
            continue;
        }
        let mut ids = BTreeSet::new();
        for owner in candidates.clone() {
            if is_local || may_exist_in(cx, resolver, owner)? {
                ids.insert(owner.user_id.clone());
            }
        }
        for entry in look_up(cx, resolver, ids.into_iter().collect())? {
            let id = entry.account_in(resolver);
            let account = KnownUser::new(entry, id, realm.clone(), "");
            let is_actor =
                actor.is_some_and(|actor| actor.resolver == *resolver && actor.login == account.login);
            if is_actor || limits.includes(&Grants::upper_bound(cx, policies, account.identity())?) {
                continue;
            }
            for owner in candidates.clone() {
                if is_same_person(cx, owner, &account)? {
                    protected.insert(owner.clone());
                }
            }
        }
    }
    Ok(protected)
}

/// Returns false if a directory certainly has no user with this ID. A local administrator's ID is a login name, which
/// a directory may reject as a malformed ID.
fn may_exist_in(cx: &mut Context<'_>, directory: &ResolverSpec, owner: &Owner) -> Result<bool, Stop> {
    if !is_local_admin_resolver(&owner.resolver) {
        return Ok(true);
    }
    Ok(match user_by_login(cx, directory, owner.user_id.as_str())? {
        UserLookup::Entry(entry) => entry.user_id == owner.user_id,
        UserLookup::Absent => false,
        UserLookup::Unavailable(_) => true,
    })
}

fn is_same_person(cx: &mut Context<'_>, owner: &Owner, account: &KnownUser) -> Result<bool, Stop> {
    if !owner.user_id.as_str().eq_ignore_ascii_case(account.owner.user_id.as_str()) {
        return Ok(false);
    }
    if *owner == account.owner || owner.user_id.class().is_unique {
        return Ok(true);
    }
    Ok(match user_by_id(cx, owner)? {
        UserLookup::Entry(entry) => entry.login.to_lowercase() == account.login.to_lowercase(),
        UserLookup::Absent => false,
        UserLookup::Unavailable(_) => true,
    })
}

/// Looks up users with the attributes that administrative policies need. Bulk lookups do not return groups.
fn look_up(cx: &mut Context<'_>, spec: &ResolverSpec, ids: Vec<UserId>) -> Result<Vec<Arc<UserEntry>>, Stop> {
    let unavailable = || Refusal::Unavailable(text!(error_cannot_check_whether_user, name = name_of(spec)));
    let configuration = cx.view.configuration();
    let policies = configuration
        .policies
        .iter()
        .filter(|policy| policy.scope.is_some_and(Scope::applies_to_administrators));
    let mut conditions = policies.filter_map(|policy| policy.user().ok());
    let needs_groups =
        conditions.clone().any(|users| users.groups().any(|group| group.resolver == spec.resolver()));
    let needs_attributes = needs_groups || conditions.any(|users| users.attributes().next().is_some());
    if is_local_admin_resolver(spec) || (ids.len() > CONCURRENT_LOOKUPS && !needs_attributes) {
        let Availability::Available(users) = users_by_id(cx, spec, ids, None)? else {
            return Err(unavailable().into());
        };
        return Ok(users);
    }
    // Split the lookup budget among the admin realm's resolvers, not counting the local one.
    let limit = LOOKUPS_MAX / configuration.admin_resolvers().len().saturating_sub(1).max(1);
    if ids.len() > limit {
        let problem = text!(error_only_owner_can_change, limit);
        return Err(Refusal::Denied(problem).into());
    }
    let resolver = resolver_ref(cx, spec).ok_or_else(unavailable)?;
    let mut entries = Vec::new();
    for chunk in ids.chunks(CONCURRENT_LOOKUPS) {
        let question = |id: &UserId| Question::UserById { resolver: resolver.clone(), user_id: id.clone() };
        cx.ask_all(chunk.iter().map(question).collect())?;
        for id in chunk {
            match user_by_id(cx, &Owner { resolver: spec.clone(), user_id: id.clone() })? {
                UserLookup::Entry(entry) => entries.push(entry),
                UserLookup::Absent => {}
                UserLookup::Unavailable(_) => return Err(unavailable().into()),
            }
        }
    }
    for chunk in entries.chunks(CONCURRENT_LOOKUPS).filter(|_| needs_groups) {
        let ids = chunk.iter().filter(|entry| !entry.groups.is_complete).map(|entry| entry.user_id.clone());
        cx.ask_all(
            ids.map(|user_id| Question::UserGroups { resolver: resolver.clone(), user_id }).collect(),
        )?;
    }
    Ok(entries)
}

pub(super) fn protected_account_error() -> Stop {
    Refusal::NotAllowed(text!(error_do_not_permission_manage)).into()
}

/// Fails if one of the users is protected from the caller.
pub(crate) fn require_unprotected_users(cx: &mut Context<'_>, owners: &BTreeSet<Owner>) -> Result<(), Stop> {
    let Some(actor) = &cx.facts.caller.administrator else { return Ok(()) };
    if protected_owners(cx, Some(actor), owners)?.is_empty() {
        Ok(())
    } else {
        Err(protected_account_error())
    }
}

/// Fails if one of the tokens, or a forward token that targets it, belongs to an administrator who has a permission
/// that the caller lacks.
pub(crate) fn require_unprotected_tokens(cx: &mut Context<'_>, serials: &[Serial]) -> Result<(), Stop> {
    if serials.is_empty() || has_all_rights(cx)? {
        return Ok(());
    }
    let state = cx.view.untracked_state();
    let mut owners = BTreeSet::new();
    for serial in serials {
        // Check both the stored owner and the owner that this request assigns.
        owners.extend(cx.view.committed_token(serial).and_then(|token| token.owner.clone()));
        owners.extend(cx.view.token(serial).and_then(|token| token.owner.clone()));
    }
    let targets: BTreeSet<&str> = serials.iter().map(Serial::as_str).collect();
    for (_, token) in stored_tokens(state, cx.view.index(&IndexKey::TokensOfType(TokenType::Forward))) {
        if token_info::text(&token.info, FORWARD_SERIAL).is_some_and(|target| targets.contains(target)) {
            owners.extend(token.owner.clone());
        }
    }
    require_unprotected_users(cx, &owners)
}
