//! Updates token owners when a resolver is renamed, changes its user IDs or is replaced.

use std::ops::ControlFlow;

use tessera_proto::UnmatchedUser;

use super::{ResolverView, application_groups};
use crate::decide::directory::outage::truncation;
use crate::decide::directory::subject;
use crate::decide::directory::{resolver_history, resolver_ref, search_resolver};
use crate::decide::enrollment::pending;
use crate::decide::person::accounts::has_records;
use crate::decide::person::{block, departure, required};
use crate::decide::prelude::*;
use crate::decide::rights::{require, require_system_right};
use crate::decide::stored::tokens::change_token;
use crate::decide::tokens::undo_journal;
use crate::decision::facts::LongList;
use crate::policy::catalogue::access;
use crate::resolver::resolver_name::ResolverRef;

/// A moved token takes about this much of the transaction, with its share of the records that follow it.
const BYTES_PER_TOKEN: usize = 400;

/// Moves tokens to the same users in another resolver. If `ids` is given, user IDs are mapped and unmapped users are
/// skipped. Otherwise the IDs stay the same. Returns the number moved and the total in the source resolver.
pub(super) fn move_tokens(
    cx: &mut Context<'_>,
    from: &ResolverSpec,
    to: &ResolverSpec,
    ids: Option<&UserIdMap>,
) -> Result<(usize, usize), Stop> {
    // Depend on the token index of each of the resolver's realms, so that a concurrent assignment causes a conflict and
    // this decision is retried.
    let configuration = cx.view.configuration();
    for name in configuration.realms_with(from) {
        cx.view.depend_on(IndexKey::TokensInRealm(name.clone()));
    }
    // An OpenID Connect subject takes a quarter of a token's space.
    let subjects = cx.view.written::<key::OidcSubject>().len();
    let tokens_max = (cx.view.bytes_max() / BYTES_PER_TOKEN / 1000 * 1000).saturating_sub(subjects / 4);
    let (mut moving, mut total) = (Vec::<(Serial, UserId)>::new(), 0);
    cx.view.untracked_state().tokens("", &mut |serial, _, token, _| {
        if let Some(owner) = token.owner.filter(|owner| owner.resolver == *from.as_str()) {
            total += 1;
            let id = UserId::from(owner.user_id.as_str());
            moving.extend(ids.map_or(Some(&id), |ids| ids.get(&id)).map(|id| (serial.into(), id.clone())));
        }
        if moving.len() > tokens_max { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    if moving.len() > tokens_max {
        let text = text!(error_cannot_reassign_more_than, tokens_max);
        return Err(Refusal::Conflict(text).into());
    }
    let moved = (moving.len(), total);
    // A token without a realm works in all realms of its owner's resolver, and must not gain those of the new one.
    let [old_realms, new_realms] =
        [from, to].map(|spec| Vec::from_iter(configuration.realms_with(spec).cloned()));
    // A realm may have switched to the new resolver already.
    let mut former_realms = resolver_history::realms_served(cx, from);
    former_realms.retain(|realm| old_realms.contains(realm) || new_realms.contains(realm));
    let gains_realms = new_realms.iter().any(|realm| !former_realms.contains(realm));
    cx.intent = Intent::Move;
    let new_account = |Owner { resolver, user_id }: &Owner| {
        let user_id = ids.map_or(Some(user_id), |ids| ids.get(user_id))?.clone();
        (resolver == from).then(|| Owner { resolver: to.clone(), user_id })
    };
    // These two share the rest of the transaction, and each record takes up to twice as much of it as a token.
    let limit = (tokens_max - moving.len()) / 4;
    required::move_accounts(cx, from, limit, new_account);
    block::move_accounts(cx, from, new_account);
    undo_journal::move_accounts(cx, limit, |token| {
        new_account(token.owner.as_ref().filter(|_| !gains_realms || !token.realms.is_empty())?)
    });
    for (serial, id) in moving {
        pending::move_links(cx, &serial, &Owner { resolver: to.clone(), user_id: id.clone() });
        change_token(cx, &serial, |token| {
            if let Some(owner) = token.owner.as_mut().filter(|owner| owner.resolver == *from) {
                owner.resolver = to.clone();
                owner.user_id = id.clone();
                if gains_realms && token.realms.is_empty() {
                    token.realms.clone_from(&former_realms);
                }
            }
        });
    }
    Ok(moved)
}

/// Moves what depends on who holds each ID now. Call this before [`move_tokens`], which takes the rest of the transaction.
pub(super) fn move_subjects(
    cx: &mut Context<'_>,
    from: &ResolverRef,
    to: &ResolverSpec,
    ids: &UserIdMap,
) -> Result<(), Stop> {
    let users = search_resolver(cx, from, &[])?.needed_to("compare users")?;
    subject::follow_migration(cx, (&from.spec, to), &users, ids);
    for user in users.iter().filter(|user| ids.contains_key(&user.user_id)) {
        let account = user.account_in(&from.spec);
        departure::prepare_move(cx, &account, user);
        if account.has_permanent_id() {
            block::record_login(cx, &account, &user.login);
        }
    }
    Ok(())
}

/// How logins are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Case {
    Exact,
    /// In any case, if that is how the new resolver finds its users.
    AsInTarget,
}

/// Maps user IDs between two resolvers by login. Lists each resolver's users once, regardless of the number of tokens.
pub(super) fn map_user_ids(
    cx: &mut Context<'_>,
    from: &ResolverRef,
    to: &ResolverRef,
    case: Case,
) -> Result<UserIdMap, Stop> {
    // Limit concurrency, because each request holds two full user lists and thousands of tokens in memory.
    cx.acquire_permit(LongList::Tokens, None)?;
    let mut list = |resolver: &ResolverRef| -> Result<_, Stop> {
        let users = search_resolver(cx, resolver, &[])?.needed_to("compare users")?;
        if let Some(outage) = truncation(cx, &resolver.spec) {
            return Err(outage.refusal("compare users").into());
        }
        Ok(users)
    };
    let (old, new) = (list(from)?, list(to)?);
    let ignores_case = case == Case::AsInTarget && new.iter().all(|user| user.ignores_case);
    let (old, new) = (unambiguous(&old, ignores_case), unambiguous(&new, ignores_case));
    Ok(old.into_iter().filter_map(|(login, id)| Some((id.clone(), (*new.get(&login)?).clone()))).collect())
}

/// Leaves out the logins that several users share, since the right owner cannot be determined.
fn unambiguous(users: &[Arc<UserEntry>], ignores_case: bool) -> BTreeMap<String, &UserId> {
    let (mut by_login, mut ambiguous) = (BTreeMap::new(), BTreeSet::new());
    for user in users {
        let login = if ignores_case { user.login.to_lowercase() } else { user.login.clone() };
        if by_login.insert(login.clone(), &user.user_id).is_some_and(|other| *other != user.user_id) {
            ambiguous.insert(login);
        }
    }
    by_login.retain(|login, _| !ambiguous.contains(login));
    by_login
}

/// A permitted move of users between two resolvers.
pub(super) struct MoveRequest {
    pub(super) from: ResolverRef,
    pub(super) to: ResolverRef,
}

pub(super) struct MovedUsers {
    pub(super) tokens: usize,
    /// Includes the tokens that stayed.
    pub(super) total: usize,
    pub(super) unmatched: Vec<UnmatchedUser>,
}

impl MoveRequest {
    pub(super) fn new(cx: &mut Context<'_>, from: Option<&str>, to: Option<&str>) -> Result<Self, Stop> {
        require(cx, &access::MIGRATE_RESOLVER)?;
        require_system_right(cx, SystemRight::Write)?;
        let from = find_resolver(cx, from, "from")?;
        let to = find_resolver(cx, to, "to")?;
        if from.spec == to.spec {
            return Err(Refusal::Invalid(text!(error_source_and_target_must)).about("to").into());
        }
        if cx.view.configuration().settings.is_same_organization(&from.spec, &to.spec) == Some(false) {
            let text = text!(error_resolvers_differ_in_resolver);
            return Err(Refusal::Conflict(text).about("to").into());
        }
        Ok(Self { from, to })
    }

    /// Call this last, because it takes the rest of the transaction.
    pub(super) fn move_users(&self, cx: &mut Context<'_>, ids: &UserIdMap) -> Result<MovedUsers, Stop> {
        let Self { from, to } = self;
        move_subjects(cx, from, &to.spec, ids)?;
        let (tokens, total) = move_tokens(cx, &from.spec, &to.spec, Some(ids))?;
        let users = search_resolver(cx, to, &[])?.needed_to("compare users")?;
        required::update_moved_logins(cx, &users);
        let old_users = search_resolver(cx, from, &[])?.needed_to("compare users")?;
        link_unmatched(cx, (&from.spec, &old_users), (&to.spec, &users), ids);
        link_moved(cx, &from.spec, &to.spec, ids);
        let state = cx.view.untracked_state();
        let has_tokens =
            |user: &UserEntry| state.index_len(&IndexKey::TokensOfOwner(user.account_in(&from.spec))) > 0;
        let unmatched = old_users.iter().filter(|user| !ids.contains_key(&user.user_id));
        let unmatched =
            unmatched.map(|user| UnmatchedUser { login: user.login.clone(), has_tokens: has_tokens(user) });
        Ok(MovedUsers { tokens, total, unmatched: unmatched.collect() })
    }
}

/// `tools/migrate_resolver`: reassigns tokens to the users with the same logins in another resolver.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MigrateResolver {
    pub from: Option<String>,
    pub to: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MigrationSummary {
    pub from: ResolverView,
    pub to: ResolverView,
    /// Number of tokens reassigned.
    pub tokens: usize,
    /// Number of tokens in the source resolver before the migration.
    pub total: usize,
    /// The logins of the source resolver's users whose tokens stayed there.
    pub unmatched_users: Vec<String>,
}

impl Request for MigrateResolver {
    type Reply = MigrationSummary;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<MigrationSummary, Stop> {
        let request = MoveRequest::new(cx, self.from.as_deref(), self.to.as_deref())?;
        let ids = map_user_ids(cx, &request.from, &request.to, Case::Exact)?;
        let MovedUsers { tokens, total, unmatched } = request.move_users(cx, &ids)?;
        application_groups::migrate(cx, &request.from.spec, &request.to.spec, tokens < total)?;
        let [from, to] = [&request.from, &request.to]
            .map(|resolver| ResolverView::new(&resolver.spec.resolver(), &resolver.definition));
        cx.note(&format!("{tokens} tokens of {total} migrated from {} to {}", from.name, to.name));
        cx.audit.success = true;
        let unmatched_users =
            unmatched.into_iter().filter_map(|user| user.has_tokens.then_some(user.login)).collect();
        Ok(MigrationSummary { from, to, tokens, total, unmatched_users })
    }
}

fn find_resolver(cx: &mut Context<'_>, name: Option<&str>, parameter: &str) -> Result<ResolverRef, Stop> {
    let Some(name) = name.filter(|name| !name.is_empty()) else {
        return Err(Refusal::Invalid(format!("the '{parameter}' parameter is missing").into())
            .about(parameter)
            .into());
    };
    let spec = cx.view.configuration().resolver_spec(name);
    // A cached list could hand a token to a former holder of the login.
    match spec.and_then(|spec| cx.uncached(|cx| resolver_ref(cx, &spec))) {
        Some(resolver) if is_local_admin_resolver(&resolver.spec) => {
            Err(Refusal::Denied(text!(error_local_administrators_cannot_migrated)).into())
        }
        Some(found) => Ok(found),
        None => Err(Refusal::NotFound(text!(error_resolver_name_not_found, name)).about(parameter).into()),
    }
}

/// Maps old user IDs to new ones.
pub(super) type UserIdMap = BTreeMap<UserId, UserId>;

fn account(resolver: &ResolverSpec, user_id: &UserId) -> Owner {
    Owner { resolver: resolver.clone(), user_id: user_id.clone() }
}

/// Call this last, because it takes the rest of the transaction.
pub(super) fn link_moved(cx: &mut Context<'_>, from: &ResolverSpec, to: &ResolverSpec, ids: &UserIdMap) {
    let pairs: Vec<_> = ids.iter().filter(|(old, _)| has_records(cx, &account(from, old))).collect();
    resolver_history::record_move(cx, (from, to), &pairs);
}

/// Links the users whose login is not in `to` with their likely accounts there. A guess is too weak to hand over a token,
/// but is enough to keep requiring one.
fn link_unmatched(
    cx: &mut Context<'_>,
    (from, old_users): (&ResolverSpec, &[Arc<UserEntry>]),
    (to, new_users): (&ResolverSpec, &[Arc<UserEntry>]),
    ids: &UserIdMap,
) {
    let is_unmatched = |user: &&UserEntry| {
        !ids.contains_key(&user.user_id) && has_records(cx, &account(from, &user.user_id))
    };
    let unmatched: Vec<&UserEntry> = old_users.iter().map(AsRef::as_ref).filter(is_unmatched).collect();
    let email = |user: &UserEntry| {
        user.attributes.get("email").filter(|text| !text.is_empty()).map(|text| text.to_lowercase())
    };
    let by_email: BTreeMap<_, _> =
        unmatched.iter().filter_map(|user| Some((email(user)?, &user.user_id))).collect();
    let keeps_ids = !ids.is_empty() && ids.iter().all(|(old, new)| old == new);
    let by_id: BTreeSet<_> = unmatched.iter().filter(|_| keeps_ids).map(|user| &user.user_id).collect();
    let taken: BTreeSet<_> = ids.values().collect();
    let pairs: Vec<_> = new_users
        .iter()
        .filter(|user| !taken.contains(&user.user_id))
        .filter_map(|user| {
            Some((&user.user_id, *by_id.get(&user.user_id).or_else(|| by_email.get(&email(user)?))?))
        })
        .collect();
    if !pairs.is_empty() {
        resolver_history::record_move(cx, (to, from), &pairs);
    }
}
