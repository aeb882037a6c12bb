//! The compiled policy set.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tessera_texts::{Text, text};

use super::action_syntax::{ActionMap, RawValue};
use super::catalogue::authentication::{
    FORWARD_PUSH, FORWARD_SECONDS_MAX, FORWARD_TIMEOUT, OTPPIN, PASSTHRU,
};
use super::catalogue::authorization::{PRIORITY, RADIUS_REPLY};
use super::catalogue::enrollment::{AUTOASSIGNMENT, AUTOENROLLMENT};
use super::catalogue::{self, Action};
use super::condition::client::ClientCondition;
use super::condition::realm::RealmCondition;
use super::condition::time::TimeCondition;
use super::condition::user::UserCondition;
use super::radius_reply::RadiusReply;
use super::role::{Assignment, Holder, PERMISSION_SCOPES, Role};
use super::scope::Scope;
use super::value::{ActionValue, OtpPinMode};
use crate::algo::radius::nas_identifier::NasKey;
use crate::record::{BoundAccount, PolicyV1, RoleBindingsV1};
use crate::user::PolicyName;

/// The default for an empty time column.
const ALWAYS: &str = "* * * * * *;";

/// A policy's columns as displayed, with defaults filled in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PolicyFields {
    /// True if the stored value is empty or `true`, ignoring case.
    pub active: bool,
    pub scope: Box<str>,
    pub action: Box<str>,
    /// The realms, in lower case.
    pub realm: Box<str>,
    pub user: Box<str>,
    pub client: Box<str>,
    pub time: Box<str>,
}

impl PolicyFields {
    pub(crate) fn has_time_window(&self) -> bool {
        !self.time.trim_matches(['*', ' ', ';']).is_empty()
    }

    #[must_use]
    pub fn from_record(record: &PolicyV1) -> Self {
        let scope = none_as_empty(&record.scope);
        let empty_is_wildcard = Scope::named(scope).is_some_and(Scope::empty_means_wildcard);
        let or = |text: &str, fallback: &str| -> Box<str> {
            let text = none_as_empty(text);
            if text.is_empty() { fallback.into() } else { text.into() }
        };
        let default_user = if empty_is_wildcard { "*" } else { "" };
        // LinOTP ignores the client in some scopes, so existing policies leave it empty. Treat that as any client.
        let any_client = Scope::named(scope).is_some_and(|scope| scope != Scope::Notification);
        let active = none_as_empty(&record.active);
        Self {
            active: active.is_empty() || active.eq_ignore_ascii_case("true"),
            scope: scope.into(),
            action: none_as_empty(&record.action).into(),
            realm: none_as_empty(&record.realm).to_lowercase().into(),
            user: or(&record.user, default_user),
            client: or(&record.client, if any_client { "*" } else { "" }),
            time: or(&record.time, ALWAYS),
        }
    }
}

/// Returns an empty string if the column is blank or contains the literal text `None`, as in old exports.
pub(super) fn none_as_empty(text: &str) -> &str {
    match text.trim() {
        "" | "None" => "",
        _ => text,
    }
}

/// A parse error in one column of a stored policy. Any lookup that evaluates this column fails.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ColumnError {
    #[error("{}", text!(error_action_problem, problem = .0))]
    Action(Text),
    #[error("{}", text!(error_user_problem, problem = .0))]
    User(Text),
    #[error("{}", text!(error_client_problem, problem = .0))]
    Client(Text),
    #[error("{}", text!(error_time_problem, problem = .0))]
    Time(Text),
}

#[derive(Clone, Debug)]
pub struct Policy {
    pub name: PolicyName,
    pub fields: PolicyFields,
    /// The stored record, without defaults.
    pub record: Arc<PolicyV1>,
    /// `None` if the scope is unknown.
    pub scope: Option<Scope>,
    /// The role that this policy is part of, or `None` for a hand-written policy.
    pub role: Option<Assignment>,
    /// The account that the role applies to. If `None`, the user column decides.
    pub(crate) account: Option<BoundAccount>,
    /// The value of `policy_priority`.
    pub(crate) priority: Option<i64>,
    /// Whether all columns can be parsed.
    pub(super) is_valid: bool,
    pub(super) items: Result<ActionMap, ColumnError>,
    pub(super) realm: RealmCondition,
    pub(super) user: Result<UserCondition, ColumnError>,
    pub(super) client: Result<ClientCondition, ColumnError>,
    pub(super) time: Result<TimeCondition, ColumnError>,
}

impl Policy {
    /// Compiles a record. Parse errors are stored per column instead of being returned.
    #[must_use]
    pub fn compile(name: PolicyName, record: Arc<PolicyV1>) -> Self {
        let fields = PolicyFields::from_record(&record);
        let scope = Scope::named(&fields.scope);
        let items = match scope {
            Some(Scope::Reporting) => ActionMap::parse_allowing_duplicates(&fields.action),
            _ => ActionMap::parse(&fields.action),
        };
        let priority = scope.and_then(|scope| catalogue::find(scope, PRIORITY.name));
        let mut policy = Self {
            priority: priority.and_then(|action| i64::read(items.as_ref().ok()?.get(action.name)?)),
            role: scope.and_then(|scope| Assignment::from_policy(&name, scope, &fields.user)),
            name,
            scope,
            account: None,
            is_valid: false,
            items: items.map_err(ColumnError::Action),
            realm: RealmCondition::parse(&fields.realm),
            user: UserCondition::parse(&fields.user).map_err(ColumnError::User),
            client: ClientCondition::parse(&fields.client).map_err(ColumnError::Client),
            time: TimeCondition::parse(&fields.time).map_err(ColumnError::Time),
            fields,
            record,
        };
        policy.is_valid = policy.first_error().is_none();
        policy
    }

    #[must_use]
    pub fn first_error(&self) -> Option<&ColumnError> {
        self.errors().next()
    }

    /// Returns the networks that the policy includes or excludes.
    pub fn networks(&self) -> impl Iterator<Item = ipnet::IpNet> {
        self.client.iter().flat_map(ClientCondition::networks)
    }

    /// Returns the addresses at which the policy can start or stop matching: each network's first, and the one after it.
    pub fn network_edges(&self) -> impl Iterator<Item = std::net::IpAddr> {
        use std::net::IpAddr::{V4, V6};

        let next = |address| match address {
            V4(last) => last.to_bits().checked_add(1).map(|bits| V4(bits.into())),
            V6(last) => last.to_bits().checked_add(1).map(|bits| V6(bits.into())),
        };
        self.networks()
            .flat_map(move |network| [Some(network.network()), next(network.broadcast())])
            .flatten()
    }

    pub(crate) fn may_match_network(&self, network: &ipnet::IpNet) -> bool {
        self.client.iter().all(|condition| condition.may_match(network))
    }

    pub fn errors(&self) -> impl Iterator<Item = &ColumnError> {
        let Self { items, user, client, time, .. } = self;
        [items.as_ref().err(), user.as_ref().err(), client.as_ref().err(), time.as_ref().err()]
            .into_iter()
            .flatten()
    }

    pub fn parsed_actions(&self) -> Result<&ActionMap, &ColumnError> {
        self.items.as_ref()
    }

    /// Returns an action's value as it is written, ignoring the wildcard action.
    pub(super) fn raw_value(&self, name: &str) -> Option<&RawValue> {
        self.items.as_ref().ok()?.get(name)
    }

    /// Returns the value that this policy gives an action by name, ignoring the wildcard action.
    pub(crate) fn explicit_value<T: ActionValue>(&self, action: &Action<T>) -> Option<T> {
        T::read(self.raw_value(action.name).filter(|_| self.scope == Some(action.scope))?)
    }

    pub fn user(&self) -> Result<&UserCondition, &ColumnError> {
        self.user.as_ref()
    }

    #[must_use]
    pub fn realm(&self) -> &RealmCondition {
        &self.realm
    }

    pub(crate) fn nas_identifiers(&self) -> impl Iterator<Item = NasKey> {
        self.client.iter().flat_map(ClientCondition::nas_identifiers)
    }

    fn radius_reply(&self) -> Option<RadiusReply> {
        RadiusReply::read(self.raw_value(RADIUS_REPLY.name)?)
    }
}

/// Pending policy changes by name. `None` means deletion.
pub type PolicyChanges = BTreeMap<PolicyName, Option<Arc<Policy>>>;

/// All policies, with the active ones indexed by scope and action.
#[derive(Clone, Debug, Default)]
pub struct PolicySet {
    all: BTreeMap<PolicyName, Arc<Policy>>,
    scopes: BTreeMap<Scope, ScopeIndex>,
    nas_identifiers: BTreeSet<NasKey>,
    bindings: Arc<RoleBindingsV1>,
}

/// The active policies of a scope, each list ordered by name.
#[derive(Clone, Debug, Default)]
struct ScopeIndex {
    active: Vec<Arc<Policy>>,
    /// Policies by action name. Every list also includes the policies in `any`.
    by_action: BTreeMap<Box<str>, Vec<Arc<Policy>>>,
    /// Policies that may affect any action, because they contain `*` or cannot be parsed.
    any: Vec<Arc<Policy>>,
}

impl ScopeIndex {
    fn new(active: Vec<Arc<Policy>>) -> Self {
        let keys = active.iter().flat_map(|policy| &policy.items).flat_map(ActionMap::iter);
        let by_action = keys.map(|(key, _)| (key.into(), Vec::new())).collect();
        let mut index = Self { active, by_action, any: Vec::new() };
        for policy in &index.active {
            match &policy.items {
                Ok(items) if !items.has_wildcard() => {
                    for (key, _) in items.iter() {
                        if let Some(list) = index.by_action.get_mut(key) {
                            list.push(policy.clone());
                        }
                    }
                }
                Ok(_) | Err(_) => {
                    index.any.push(policy.clone());
                    for list in index.by_action.values_mut() {
                        list.push(policy.clone());
                    }
                }
            }
        }
        index
    }
}

impl PolicySet {
    /// Compiles policy records, which do not need to be sorted.
    #[must_use]
    pub fn compile(records: impl IntoIterator<Item = (PolicyName, Arc<PolicyV1>)>) -> Self {
        let compile = |(name, record): (PolicyName, Arc<PolicyV1>)| {
            (name.clone(), Arc::new(Policy::compile(name, record)))
        };
        Self::from_policies(records.into_iter().map(compile).collect(), Arc::default())
    }

    pub(crate) fn with_bindings(self, bindings: Arc<RoleBindingsV1>) -> Self {
        Self::from_policies(self.all, bindings)
    }

    fn from_policies(mut all: BTreeMap<PolicyName, Arc<Policy>>, bindings: Arc<RoleBindingsV1>) -> Self {
        for policy in all.values_mut() {
            let key = policy.role.as_ref().and_then(Assignment::binding_key);
            let account = key.and_then(|key| bindings.roles.get(&key)).map(|binding| &binding.account);
            if policy.account.as_ref() != account {
                Arc::make_mut(policy).account = account.cloned();
            }
        }
        let mut active: BTreeMap<Scope, Vec<Arc<Policy>>> = BTreeMap::new();
        for policy in all.values().filter(|policy| policy.fields.active) {
            if let Some(scope) = policy.scope {
                active.entry(scope).or_default().push(policy.clone());
            }
        }
        let nas_identifiers = active.values().flatten().flat_map(|policy| policy.nas_identifiers()).collect();
        let scopes = active.into_iter().map(|(scope, list)| (scope, ScopeIndex::new(list))).collect();
        Self { all, scopes, nas_identifiers, bindings }
    }

    /// Returns a copy of the set with `changes` applied.
    #[must_use]
    pub fn with_changes(&self, changes: &PolicyChanges) -> Self {
        let mut all = self.all.clone();
        for (name, changed) in changes {
            match changed {
                Some(policy) => all.insert(name.clone(), policy.clone()),
                None => all.remove(name),
            };
        }
        Self::from_policies(all, self.bindings.clone())
    }

    #[must_use]
    pub fn get(&self, name: &PolicyName) -> Option<&Arc<Policy>> {
        self.all.get(name)
    }

    /// Iterates over all policies, including inactive ones, in name order.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Policy>> + Clone {
        self.all.values()
    }

    pub(crate) fn active(&self) -> impl Iterator<Item = &Policy> {
        self.iter().map(|policy| &**policy).filter(|policy| policy.fields.active)
    }

    /// Returns `stem`, with a number appended if a policy has that name.
    pub(crate) fn unused_name(&self, stem: &str) -> PolicyName {
        let mut name = PolicyName::from(stem);
        let mut number = 1_usize;
        while self.get(&name).is_some() {
            number += 1;
            name = PolicyName::from(format!("{stem}_{number}"));
        }
        name
    }

    /// Returns the sorted user attributes that active policies use in conditions or RADIUS replies.
    #[must_use]
    pub fn attributes(&self) -> Arc<[Box<str>]> {
        let active = self.all.values().filter(|policy| policy.fields.active);
        let replies: Vec<RadiusReply> = active.clone().filter_map(|policy| policy.radius_reply()).collect();
        let names: BTreeSet<&str> = active
            .filter_map(|policy| policy.user.as_ref().ok())
            .flat_map(UserCondition::attributes)
            .chain(replies.iter().flat_map(RadiusReply::fields))
            .collect();
        names.into_iter().map(Box::from).collect()
    }

    /// Returns true if an active policy lists this NAS-Identifier.
    pub(crate) fn mentions_nas(&self, nas: NasKey) -> bool {
        self.nas_identifiers.contains(&nas)
    }

    /// Returns true if the scope has an active policy. Scopes without one are unrestricted.
    #[must_use]
    pub fn has_active_policy(&self, scope: Scope) -> bool {
        self.scopes.contains_key(&scope)
    }

    /// Returns the scopes in which every administrator may do everything.
    pub(crate) fn open_permission_scopes(&self) -> impl Iterator<Item = Scope> {
        PERMISSION_SCOPES.into_iter().filter(|scope| !self.has_active_policy(*scope))
    }

    #[must_use]
    pub fn has_roles(&self) -> bool {
        self.iter().any(|policy| policy.role.is_some())
    }

    /// Returns the policies that make up a holder's role.
    pub(crate) fn for_holder(&self, holder: &Holder) -> impl Iterator<Item = &Arc<Policy>> {
        self.iter().filter(move |policy| policy.role.as_ref().is_some_and(|role| role.holder == *holder))
    }

    /// Returns a holder's role, unless it was assigned to an account that has since been removed.
    pub(crate) fn role_of(&self, holder: &Holder) -> Option<Role> {
        let policy = self.for_holder(holder).find(|policy| policy.account != Some(BoundAccount::Removed))?;
        Some(policy.role.as_ref()?.role)
    }

    /// Returns all roles, with the accounts that they are bound to.
    pub(crate) fn roles(&self) -> BTreeMap<&Assignment, Option<&BoundAccount>> {
        self.iter().filter_map(|policy| Some((policy.role.as_ref()?, policy.account.as_ref()))).collect()
    }

    /// Returns true if an active policy might set the action for some user.
    #[must_use]
    pub fn may_set(&self, scope: Scope, action: &str) -> bool {
        !self.candidates(scope, Some(action)).is_empty()
    }

    /// Returns true if `/validate` or RADIUS logins may check resolver passwords. Such checks are slow, so the response
    /// time can reveal that a user exists.
    #[must_use]
    pub fn checks_passwords(&self) -> bool {
        let mut pin_policies = self.candidates(OTPPIN.scope, Some(OTPPIN.name)).iter();
        pin_policies.any(|policy| policy.explicit_value(&OTPPIN) == Some(OtpPinMode::Password))
            || self.may_set(Scope::Authentication, PASSTHRU.name)
            || self.may_set(Scope::Enrollment, AUTOASSIGNMENT.name)
            || self.may_set(Scope::Enrollment, AUTOENROLLMENT.name)
    }

    /// Returns the longest `forward_timeout` that any login can have.
    #[must_use]
    pub fn longest_forward_timeout(&self) -> Duration {
        if self.may_set(FORWARD_PUSH.scope, FORWARD_PUSH.name) {
            return Duration::from_secs(FORWARD_SECONDS_MAX.unsigned_abs());
        }
        if !self.may_set(FORWARD_TIMEOUT.scope, FORWARD_TIMEOUT.name) {
            return Duration::ZERO;
        }
        let seconds =
            self.active().filter_map(|policy| policy.explicit_value(&FORWARD_TIMEOUT)?.try_into().ok());
        Duration::from_secs(seconds.max().unwrap_or(0))
    }

    /// Returns true if any active policy restricts administrators.
    #[must_use]
    pub fn limits_administrators(&self) -> bool {
        self.scopes.keys().any(|scope| scope.applies_to_administrators())
    }

    /// Returns the scope's active policies, optionally only those that may affect `action`.
    pub(super) fn candidates(&self, scope: Scope, action: Option<&str>) -> &[Arc<Policy>] {
        let Some(index) = self.scopes.get(&scope) else { return &[] };
        match action {
            None => &index.active,
            Some(action) => index.by_action.get(action).unwrap_or(&index.any),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(scope: &str, action: &str) -> PolicyV1 {
        PolicyV1 { scope: scope.into(), action: action.into(), realm: "R1".into(), ..PolicyV1::default() }
    }

    #[test]
    fn column_defaults_depend_on_scope() {
        let open = PolicyFields::from_record(&record("authentication", "autosms"));
        assert_eq!((&*open.user, &*open.client, &*open.time, &*open.realm), ("*", "*", ALWAYS, "r1"));
        let closed = PolicyFields::from_record(&record("notification", "enrollment"));
        assert_eq!((&*closed.user, &*closed.client, &*closed.time), ("", "", ALWAYS));
        let system = PolicyFields::from_record(&record("system", "*"));
        assert_eq!(
            (&*system.user, &*system.client),
            ("", "*"),
            "an empty client must not lock out all administrators"
        );
        let old = PolicyV1 {
            user: "None".into(),
            client: " None ".into(),
            time: "None".into(),
            ..record("selfservice", "reset")
        };
        assert_eq!(
            PolicyFields::from_record(&old),
            PolicyFields::from_record(&record("selfservice", "reset"))
        );
    }

    #[test]
    fn policy_is_active_only_if_its_flag_is_true_or_empty() {
        for (text, active) in [
            ("", true),
            ("True", true),
            ("TRUE", true),
            ("None", true),
            ("1", false),
            ("yes", false),
            ("on", false),
            ("False", false),
        ] {
            let record = PolicyV1 { active: text.into(), ..record("system", "*") };
            assert_eq!(PolicyFields::from_record(&record).active, active, "{text}");
        }
    }

    #[test]
    fn indexes_candidates_by_action() {
        let named = |name: &str, action: &str| (PolicyName::from(name), Arc::new(record("admin", action)));
        let set = PolicySet::compile([
            named("c", "enable, disable"),
            named("a", "*"),
            named("b", "enable"),
            named("d", "broken='"),
        ]);
        let names = |action| -> Vec<&str> {
            set.candidates(Scope::Admin, action).iter().map(|policy| policy.name.as_str()).collect()
        };
        assert_eq!(names(Some("enable")), ["a", "b", "c", "d"]);
        assert_eq!(names(Some("disable")), ["a", "c", "d"]);
        assert_eq!(names(Some("remove")), ["a", "d"]);
        assert_eq!(names(None), ["a", "b", "c", "d"]);
        assert!(set.candidates(Scope::System, None).is_empty());
        assert!(set.may_set(Scope::Admin, "remove") && !set.may_set(Scope::System, "read"));
        assert!(set.has_active_policy(Scope::Admin) && !set.has_active_policy(Scope::System));
        assert_eq!(set.iter().count(), 4);
    }

    #[test]
    fn with_changes_leaves_original_intact() {
        let policy = |name: &str, action: &str| {
            let policy = Policy::compile(PolicyName::from(name), Arc::new(record("admin", action)));
            (policy.name.clone(), Some(Arc::new(policy)))
        };
        let set = PolicySet::compile([
            (PolicyName::from("a"), Arc::new(record("admin", "enable"))),
            (PolicyName::from("b"), Arc::new(record("admin", "enable"))),
        ]);
        let changes = [policy("b", "disable"), policy("c", "enable"), (PolicyName::from("a"), None)];
        let changed = set.with_changes(&changes.into());
        let names = |set: &PolicySet, action| -> Vec<String> {
            set.candidates(Scope::Admin, Some(action)).iter().map(|policy| policy.name.to_string()).collect()
        };
        assert_eq!(
            (names(&changed, "enable"), names(&changed, "disable")),
            (vec!["c".into()], vec!["b".into()])
        );
        assert_eq!(names(&set, "enable"), ["a", "b"]);
    }
}
