//! Reading policies: `getPolicy`, `policies_flexi`, `checkPolicy`, `getPolicyDef`.

use std::cmp::Ordering;

use tessera_proto::GetPolicy;

use crate::decide::directory::user::{UserParams, UserResolution, identify_user, non_empty};
use crate::decide::policy_lookup::{local_time, parse_simulated_client};
use crate::decide::prelude::*;
use crate::named_enum;
use crate::policy::catalogue::{Definition, definitions};
use crate::policy::condition::Specificity;
use crate::policy::condition::client::RequestClient;
use crate::policy::masking::masked;
use crate::policy::query::{Lookup, Precedence};
use crate::policy::{Identity, Subject};
use crate::user::user_input::to_nfc;

/// `system/policies_flexi`: lists the policies for a table, including inactive ones.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListPolicies {
    /// `name`, `realm` and `scope`, as in [`GetPolicy`].
    pub filter: GetPolicy,
    pub sort_by: SortBy,
    pub descending: bool,
}

named_enum! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    pub enum SortBy {
        Active = "active",
        #[default]
        Name = "name",
        User = "user",
        Scope = "scope",
        Action = "action",
        Realm = "realm",
        Client = "client",
        Time = "time",
    }
}

/// `system/checkPolicy`: finds the policies that apply to a hypothetical request. All five parameters are required but
/// may be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckPolicy {
    pub user: Option<String>,
    pub realm: Option<String>,
    pub scope: Option<String>,
    pub action: Option<String>,
    pub client: Option<String>,
}

#[derive(Clone, Debug)]
pub enum PolicyCheckResult {
    /// Everything is allowed: there is no active policy in the scope.
    Unrestricted(Scope),
    /// The matching policies. If there are none, the action is denied.
    Policies(Vec<Arc<Policy>>),
}

/// `system/getPolicyDef`: lists the available actions, optionally for a single scope.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GetPolicyDef {
    pub scope: Option<String>,
}

/// The action filter also matches `*`, and ignores anything after a `=`.
fn find(filter: &GetPolicy, cx: &mut Context<'_>) -> Vec<Arc<Policy>> {
    let configuration = cx.view.configuration();
    let names: Option<Vec<&str>> =
        non_empty(filter.name.as_deref()).map(|names| names.split(',').map(str::trim).collect());
    let action = non_empty(filter.action.as_deref())
        .map(|action| action.split_once('=').map_or(action, |(name, _)| name).trim());
    let realm = non_empty(filter.realm.as_deref()).map(|realm| realm.trim().to_lowercase());
    let has_action = |policy: &Policy, action: &str| {
        policy.parsed_actions().is_ok_and(|items| items.get(action).is_some() || items.has_wildcard())
    };
    let mut ranked: Vec<(Arc<Policy>, Option<Specificity>)> = Vec::new();
    for policy in configuration.policies.iter() {
        let rank = realm.as_deref().map(|realm| policy.realm().specificity(realm));
        let passes = (filter.include_inactive || policy.fields.active)
            && names.as_ref().is_none_or(|names| names.contains(&policy.name.as_str()))
            && non_empty(filter.scope.as_deref()).is_none_or(|scope| *policy.fields.scope == *scope)
            && action.is_none_or(|action| has_action(policy, action))
            && rank != Some(None);
        if passes {
            ranked.push((masked(policy), rank.flatten()));
        }
    }
    let max_rank = ranked.iter().map(|(_, rank)| *rank).max().flatten();
    let matching = ranked.into_iter().filter(|(_, rank)| *rank == max_rank).map(|(policy, _)| policy);
    let user = non_empty(filter.user.as_deref()).map(str::trim);
    matching.filter(|policy| user.is_none_or(|user| lists_user(&policy.fields.user, user))).collect()
}

/// Returns true if a policy's user field contains exactly `user` or `*`.
fn lists_user(column: &str, user: &str) -> bool {
    let (column, user) = (to_nfc(column), to_nfc(user));
    column.split(',').any(|part| part == user || part == "*")
}

pub(super) fn parse_scope(name: &str) -> Result<Scope, Refusal> {
    Scope::named(name).ok_or_else(|| Refusal::Invalid(text!(error_unknown_scope_name, name)).about("scope"))
}

impl Request for GetPolicy {
    /// Ordered by name.
    type Reply = Vec<Arc<Policy>>;
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<Arc<Policy>>, Stop> {
        cx.audit.success = true;
        Ok(find(self, cx))
    }
}

impl SortBy {
    /// Parses a column name, defaulting to `name`.
    pub fn parse(text: Option<&str>) -> Result<Self, Refusal> {
        let Some(name) = text.filter(|text| !text.is_empty()) else { return Ok(Self::Name) };
        Self::named(name)
            .ok_or_else(|| Refusal::invalid("sortname", format!("policies cannot be sorted by '{name}'")))
    }

    fn compare(self, a: &Policy, b: &Policy) -> Ordering {
        let (one, other) = (&a.fields, &b.fields);
        match self {
            Self::Active => one.active.cmp(&other.active),
            Self::Name => Ordering::Equal,
            Self::User => one.user.cmp(&other.user),
            Self::Scope => one.scope.cmp(&other.scope),
            Self::Action => one.action.cmp(&other.action),
            Self::Realm => one.realm.cmp(&other.realm),
            Self::Client => one.client.cmp(&other.client),
            Self::Time => one.time.cmp(&other.time),
        }
        .then(a.name.cmp(&b.name))
    }
}

impl Request for ListPolicies {
    /// All rows, sorted. The caller paginates.
    type Reply = Vec<Arc<Policy>>;
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<Arc<Policy>>, Stop> {
        let mut rows = find(&GetPolicy { include_inactive: true, ..self.filter.clone() }, cx);
        rows.sort_by(|a, b| self.sort_by.compare(a, b));
        if self.descending {
            rows.reverse();
        }
        cx.audit.success = true;
        Ok(rows)
    }
}

impl Request for CheckPolicy {
    type Reply = PolicyCheckResult;
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<PolicyCheckResult, Stop> {
        let required = |text: &Option<String>, name| text.clone().ok_or(Refusal::MissingParameter(name));
        let user = required(&self.user, "user")?;
        let realm = cx.view.configuration().canonical_realm(&required(&self.realm, "realm")?);
        let scope = required(&self.scope, "scope")?;
        let action = required(&self.action, "action")?;
        let client = parse_simulated_client(required(&self.client, "client")?.trim())?;
        let scope = parse_scope(&scope)?;
        let configuration = cx.view.configuration();
        cx.audit.success = true;
        let is_permission_scope = matches!(scope, Scope::Admin | Scope::System);
        if is_permission_scope && !configuration.policies.has_active_policy(scope) {
            return Ok(PolicyCheckResult::Unrestricted(scope));
        }
        let realm = Some(realm.as_str()).filter(|realm| !realm.is_empty());
        let action_name = action.split_once('=').map_or(action.as_str(), |(name, _)| name).trim();
        let lookup = Lookup {
            scope,
            action: non_empty(Some(action_name)),
            skip_false_actions: !action_name.is_empty()
                && Lookup::for_action(scope, action_name).skip_false_actions,
            precedence: Precedence::Strict,
            check_all_conditions: is_permission_scope,
        };
        let user = to_nfc(user.trim()).into_owned();
        let params = UserParams { user, realm: realm.map(str::to_owned), res_conf: None };
        let known = if is_permission_scope { UserResolution::NoUser } else { identify_user(cx, &params)? };
        known.require_available()?;
        let user = identity(cx, &known, &params.user, realm);
        let mut subject = simulated_subject(cx, user, realm, client);
        subject.time.take_if(|_| is_permission_scope);
        let found = configuration.policies.select(&lookup, &subject, cx)?;
        let allowing = found.iter().filter(|found| !found.policy.prohibits(action_name));
        let stored = allowing.filter_map(|found| configuration.policies.get(&found.policy.name));
        Ok(PolicyCheckResult::Policies(stored.map(masked).collect()))
    }
}

/// Builds the subject of a hypothetical request at the current time.
pub(super) fn simulated_subject<'a>(
    cx: &mut Context<'_>,
    user: Option<Identity<'a>>,
    realm: Option<&'a str>,
    RequestClient { address, nas }: RequestClient,
) -> Subject<'a> {
    Subject { user, realm, client: address, nas, is_client_unreadable: false, time: Some(local_time(cx)) }
}

/// Builds the identity for policy matching, including the resolver entry if the user exists.
pub(super) fn identity<'a>(
    cx: &mut Context<'_>,
    found: &'a UserResolution,
    user: &'a str,
    realm: Option<&'a str>,
) -> Option<Identity<'a>> {
    if let UserResolution::Known(known) = found {
        return Some(known.identity());
    }
    // The login of a local administrator is not split into user and realm.
    let is_administrator =
        *found == UserResolution::NoUser && cx.view.get(&Key::Admin(user.into())).is_some();
    let split = user.rsplit_once('@').filter(|_| !is_administrator);
    let (login, realm) = split.map_or((user, realm), |(login, suffix)| (login, Some(suffix)));
    (!user.is_empty()).then(|| Identity { login, realm, ..Identity::default() })
}

impl Request for GetPolicyDef {
    type Reply = Vec<(Scope, Vec<&'static Definition>)>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let scopes: Vec<Scope> = match non_empty(self.scope.as_deref()) {
            None => Scope::ALL.into_iter().filter(|scope| definitions(*scope).next().is_some()).collect(),
            Some(name) => vec![parse_scope(name)?],
        };
        cx.audit.success = true;
        Ok(scopes.into_iter().map(|scope| (scope, definitions(scope).collect())).collect())
    }
}
