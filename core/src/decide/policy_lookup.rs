//! Policy lookups for a request. This module supplies the client, time and user, so that callers cannot forget any of
//! them.

use std::net::IpAddr;

use super::directory::{LoginMatch, UserLookup, groups, match_login, user_by_id, user_by_login};
use crate::context::entry_rules::Authorization;
use crate::decide::directory::is_deleted;
use crate::decide::directory::replaced_groups;
use crate::decide::directory::user::{KnownUser, realms_of};
use crate::decide::prelude::*;
use crate::decision::facts::{Administrator, ClientKind};
use crate::policy::catalogue::Action;
use crate::policy::combination::{is_in_wildcard, is_restriction};
use crate::policy::condition::Specificity;
use crate::policy::condition::client::RequestClient;
use crate::policy::query::{Lookup, PolicyValue};
use crate::policy::value::{ActionValue, ValueType, words};
use crate::policy::{Directory, Identity, NO_REALM, Subject};
use crate::record::GroupV1;
use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, spec};
use crate::settings::masking::{Syntax, mask};
use crate::time::time_zone::WallTime;
use crate::user::group::{GroupGap, GroupKey, MatchEffect};

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PolicyTarget<'a> {
    pub(crate) user: Option<Identity<'a>>,
    pub(crate) realm: Option<&'a RealmName>,
}

impl<'a> PolicyTarget<'a> {
    pub(crate) fn user(user: &'a KnownUser) -> Self {
        Self { user: Some(user.identity()), realm: Some(&user.realm) }
    }

    /// Targets a realm without a user, for unassigned tokens.
    pub(crate) const fn realm(realm: &'a RealmName) -> Self {
        Self { user: None, realm: Some(realm) }
    }

    /// Creates the target of a policy lookup for an administrator. The lookup is not restricted to the administrator's
    /// own realm.
    pub(crate) fn administrator(administrator: &'a Administrator) -> Self {
        let identity = Identity {
            login: &administrator.login,
            lowercase_login: administrator.lowercase_login.as_deref(),
            realm: Some(&administrator.realm),
            resolver: Some(name_of(&administrator.resolver)),
            entry: None,
        };
        Self { user: Some(identity), realm: None }
    }
}

/// Looks up a token's owner. Returns `None` if the token is unassigned or the owner cannot be resolved.
pub(crate) fn resolve_owner(cx: &mut Context<'_>, token: &TokenV1) -> Result<Option<KnownUser>, Stop> {
    let Some(owner) = &token.owner else { return Ok(None) };
    let UserLookup::Entry(entry) = user_by_id(cx, owner)? else { return Ok(None) };
    let Some(realm) = realm_of_owner(cx, token, owner) else { return Ok(None) };
    let login = entry.login.clone();
    Ok(Some(KnownUser::new(entry, owner.clone(), realm, &login)))
}

/// Like [`resolve_owner`], but fails during an outage, so that a request cannot escape the owner's policies.
pub(crate) fn resolve_owner_or_fail(
    cx: &mut Context<'_>,
    token: &TokenV1,
) -> Result<Option<KnownUser>, Stop> {
    if let Some(owner) = &token.owner
        && !is_deleted(cx, &owner.resolver)
        && let UserLookup::Unavailable(outage) = user_by_id(cx, owner)?
    {
        return Err(outage.refusal("look up the token's owner").into());
    }
    resolve_owner(cx, token)
}

/// Returns a realm shared by the token and its owner, or else the owner's first realm.
pub(crate) fn realm_of_owner(cx: &mut Context<'_>, token: &TokenV1, owner: &Owner) -> Option<RealmName> {
    let realms = realms_of(cx, owner);
    let is_open = |realm: &RealmName| realm.as_str() != ADMIN_REALM || !cx.login.is_at_linotp_application();
    let common = token.realms.iter().filter(|realm| realms.contains(realm) && is_open(realm));
    // Pick the admin realm only as a last resort, because a role for a directory group puts every user of that
    // directory in the admin realm.
    let is_last = |realm: &&RealmName| realm.as_str() == ADMIN_REALM;
    common.min_by_key(is_last).or_else(|| realms.iter().min_by_key(is_last)).cloned()
}

/// Lets policy conditions query resolvers through the request's context.
impl Directory for Context<'_> {
    fn prefers_first_resolver(&mut self, realm: &str) -> bool {
        self.view.configuration().settings.prefers_first_resolver(realm)
    }

    fn matches_all_logins(&mut self) -> bool {
        self.view.configuration().settings.has_privacyidea_names()
    }

    fn find(&mut self, resolver: &str, login: &str) -> Result<Option<Arc<UserEntry>>, Stop> {
        let Some(spec) = self.view.configuration().resolver_spec(resolver) else { return Ok(None) };
        match user_by_login(self, &spec, login)? {
            UserLookup::Entry(entry) if !has_taken_callers_login(self, resolver, &entry) => Ok(Some(entry)),
            UserLookup::Entry(_) | UserLookup::Absent | UserLookup::Unavailable(_) => Ok(None),
        }
    }

    fn is_in_group(
        &mut self,
        user: &Identity<'_>,
        group: &GroupV1,
        effect: MatchEffect,
    ) -> Result<bool, Stop> {
        let configuration = self.view.configuration();
        let name = group.resolver.as_str();
        let Some(record) = configuration.resolvers.get(&group.resolver) else {
            return replaced_groups::rule_out(self, user, group, effect).map(|()| false);
        };
        let resolver = spec(record.kind, name);
        let is_own = user.resolver.is_none_or(|own| own == name);
        let realm = user.realm.and_then(|realm| configuration.realms.get(&RealmName::from(realm)));
        // Another resolver of the realm may have the same account. A namesake with another ID does not count.
        let may_be_alias = user.entry.is_some()
            && user.resolver != Some(LOCAL_ADMIN_RESOLVER)
            && realm.is_some_and(|realm| realm.resolvers.contains(&resolver));
        // Without a login, the entry stands in for the members of its groups.
        if user.login.is_empty() {
            return Ok(is_own && user.entry.is_some_and(|entry| entry.groups.contains(&group.id)));
        }
        if !is_own && !may_be_alias {
            return replaced_groups::rule_out(self, user, group, effect).map(|()| false);
        }
        if is_own && let Some(entry) = user.entry {
            return groups::matches_condition(self, resolver, entry, group, effect);
        }
        match self.find(name, user.login)? {
            Some(entry) if user.entry.is_none_or(|own| own.user_id == entry.user_id) => {
                groups::matches_condition(self, resolver, &entry, group, effect)
            }
            None if effect.needs_proof(false) && self.is_inconclusive(name, user.login)? => {
                Err(Refusal::Unavailable(text!(error_failed_check_group_group, group = group.name, name))
                    .into())
            }
            Some(_) | None => Ok(false),
        }
    }

    fn hides_group(&mut self, resolver: &str, dn: &str, gap: GroupGap) -> Result<bool, Stop> {
        groups::is_hidden(self, resolver, GroupKey::Dn(dn.into()), gap)
    }

    fn is_inconclusive(&mut self, resolver: &str, login: &str) -> Result<bool, Stop> {
        let Some(spec) = self.view.configuration().resolver_spec(resolver) else { return Ok(false) };
        let found = match_login(self, &spec, login)?;
        Ok(matches!(found, LoginMatch::Ambiguous | LoginMatch::One(UserLookup::Unavailable(_))))
    }
}

/// Returns true if the login of the caller's session now belongs to another user. Sessions are revalidated only
/// periodically, and must not get that user's permissions meanwhile.
fn has_taken_callers_login(cx: &Context<'_>, resolver: &str, entry: &UserEntry) -> bool {
    let caller = cx.facts.caller;
    caller.administrator.as_ref().zip(caller.session.as_ref()).is_some_and(|(administrator, session)| {
        let id = &session.owner.user_id;
        [&administrator.resolver, &session.owner.resolver].map(name_of) == [resolver; 2]
            && !is_local_admin_resolver(&administrator.resolver)
            && administrator.login == entry.login
            && !id.as_str().is_empty()
            && *id != entry.user_id
    })
}

/// Builds the subject of a lookup from the user and the request's client and time.
pub(crate) fn subject<'a>(cx: &mut Context<'_>, target: PolicyTarget<'a>) -> Result<Subject<'a>, Stop> {
    let caller = cx.facts.caller;
    let is_client_unreadable = caller.client_kind == ClientKind::Unreadable
        && cx.simulated_client.as_ref().is_none_or(|client| *client == caller.client);
    Ok(Subject {
        user: target.user,
        realm: target.realm.map(RealmName::as_str),
        client: match caller.connection.filter(|_| is_client_unreadable) {
            None => parse_client(cx.simulated_client.as_deref().unwrap_or(&caller.client))?,
            connection => connection,
        },
        is_client_unreadable,
        nas: cx.nas,
        time: Some(local_time(cx)),
    })
}

/// Returns the current time in the policies' time zone.
pub(crate) fn local_time(cx: &mut Context<'_>) -> WallTime {
    cx.view.configuration().time_zone.wall_time(cx.facts.now)
}

/// Parses the `client` value that an administrator entered for a simulated request.
pub(crate) fn parse_simulated_client(text: &str) -> Result<RequestClient, Refusal> {
    RequestClient::parse(text)
        .ok_or_else(|| Refusal::Invalid(text!(error_client_address_text_not, text)).about("client"))
}

/// Parses a client address. Returns `None` for the node's own requests, which have no client address.
fn parse_client(text: &str) -> Result<Option<IpAddr>, Refusal> {
    if text.is_empty() {
        return Ok(None);
    }
    match text.parse::<IpAddr>() {
        Ok(address) => Ok(Some(address.to_canonical())),
        Err(_) => Err(Refusal::Invalid(text!(error_client_address_text_not_ip, text)).about("client")),
    }
}

/// Returns an action's value, or `None` if no policy sets it. Conflicting policies are recorded in the audit row.
pub(crate) fn value<T: ActionValue>(
    cx: &mut Context<'_>,
    action: &Action<T>,
    target: PolicyTarget<'_>,
) -> Result<Option<T>, Stop> {
    named_value(cx, action.scope, action.name, target)
}

/// Like [`value`], for an action whose name is built at run time.
pub(crate) fn named_value<T: ActionValue>(
    cx: &mut Context<'_>,
    scope: Scope,
    name: &str,
    target: PolicyTarget<'_>,
) -> Result<Option<T>, Stop> {
    let configuration = cx.view.configuration();
    if !configuration.policies.has_active_policy(scope) {
        return Ok(None);
    }
    let subject = subject(cx, target)?;
    let found = configuration.policies.named_value::<T>(scope, name, &subject, cx)?;
    let Some(PolicyValue { value, policy, contradicted_by }) = found else { return Ok(None) };
    if let Some(other) = contradicted_by {
        let conflict = format!("policies {policy} and {other} conflict on {name}");
        // Either restriction may be the one for this client.
        if subject.is_client_unreadable && is_restriction(scope, name) {
            return Err(Refusal::Conflict(
                format!("{conflict}, and the client's address is unreadable").into(),
            )
            .into());
        }
        cx.note(&format!("{conflict}; using {policy}"));
    }
    Ok(Some(value))
}

/// Concatenates the list values of all matching policies, regardless of specificity.
pub(crate) fn merged_list(
    cx: &mut Context<'_>,
    action: &Action<Box<str>>,
    target: PolicyTarget<'_>,
) -> Result<Vec<Box<str>>, Stop> {
    Ok(all_values(cx, action, target)?.iter().flat_map(|text| words(text)).map(Box::from).collect())
}

/// Returns the values of all matching policies, most specific first.
pub(crate) fn all_values<T: ActionValue>(
    cx: &mut Context<'_>,
    action: &Action<T>,
    target: PolicyTarget<'_>,
) -> Result<Vec<T>, Stop> {
    let configuration = cx.view.configuration();
    if !configuration.policies.may_set(action.scope, action.name) {
        return Ok(Vec::new());
    }
    let subject = subject(cx, target)?;
    configuration.policies.all_values(action, &subject, cx)
}

/// Returns an `authentication` policy value for the token's owner, or else for the token's realms. Fails if the realms
/// have conflicting values.
pub(crate) fn value_for_token(
    cx: &mut Context<'_>,
    name: &str,
    token: &TokenV1,
) -> Result<Option<Box<str>>, Stop> {
    let non_blank = |url: Option<Box<str>>| url.filter(|url| !url.trim().is_empty());
    if !cx.view.configuration().policies.has_active_policy(Scope::Authentication) {
        return Ok(None);
    }
    if let Some(owner) = resolve_owner(cx, token)? {
        return Ok(non_blank(named_value(cx, Scope::Authentication, name, PolicyTarget::user(&owner))?));
    }
    let no_realm = [RealmName::from(NO_REALM)];
    let realms = if token.realms.is_empty() { &no_realm[..] } else { &token.realms };
    let mut found: BTreeMap<Box<str>, Vec<&str>> = BTreeMap::new();
    for realm in realms {
        if let Some(url) =
            non_blank(named_value(cx, Scope::Authentication, name, PolicyTarget::realm(realm))?)
        {
            found.entry(url).or_default().push(realm.as_str());
        }
    }
    if found.len() > 1 {
        let conflicts: Vec<String> = found
            .iter()
            .map(|(url, realms)| format!("{} in {}", mask(url, Syntax::Text), realms.join(", ")))
            .collect();
        let text = text!(error_tokens_realms_different_values, name, conflicts = conflicts.join("; "));
        return Err(Refusal::Conflict(text).into());
    }
    Ok(found.into_keys().next())
}

/// Returns the value of a boolean action, which defaults to false.
pub(crate) fn is_on(
    cx: &mut Context<'_>,
    action: &Action<bool>,
    target: PolicyTarget<'_>,
) -> Result<bool, Stop> {
    Ok(value(cx, action, target)?.unwrap_or(false))
}

/// Returns true if any matching policy turns this flag on, by name or through `*`, and no prohibition wins.
pub(crate) fn is_set(
    cx: &mut Context<'_>,
    action: &Action<bool>,
    target: PolicyTarget<'_>,
) -> Result<bool, Stop> {
    debug_assert!(is_in_wildcard(action.scope, action.name), "explanations treat {} as a value", action.name);
    let configuration = cx.view.configuration();
    if !configuration.policies.has_active_policy(action.scope) {
        return Ok(false);
    }
    let subject = subject(cx, target)?;
    configuration.policies.is_set(action.scope, action.name, &subject, cx)
}

/// Returns true if the most specific policy that sets the action names the realm explicitly, rather than by `*`.
pub(crate) fn has_explicit_realm<T: ActionValue>(
    cx: &mut Context<'_>,
    action: &Action<T>,
    target: PolicyTarget<'_>,
) -> Result<bool, Stop> {
    let configuration = cx.view.configuration();
    let subject = subject(cx, target)?;
    let lookup = Lookup {
        skip_false_actions: T::KIND == ValueType::Bool,
        ..Lookup::strict(action.scope, action.name)
    };
    let found = configuration.policies.select(&lookup, &subject, cx)?;
    let has_action = |policy: &Policy| {
        lookup.skip_false_actions
            || policy.parsed_actions().is_ok_and(|items| items.get(action.name).is_some())
    };
    Ok(found.iter().any(|found| found.realm == Some(Specificity::Exact) && has_action(found.policy)))
}

/// Like [`value`], but takes the entry point into account. Wildcard-realm policies are meant for users and do not apply
/// to admin sign-in.
pub(crate) fn value_for_entry_point<T: ActionValue>(
    cx: &mut Context<'_>,
    entry: EntryPoint,
    action: &Action<T>,
    target: PolicyTarget<'_>,
) -> Result<Option<T>, Stop> {
    if entry.rules().authorization == Authorization::AdminRealmPolicies
        && !has_explicit_realm(cx, action, target)?
    {
        return Ok(None);
    }
    value(cx, action, target)
}
