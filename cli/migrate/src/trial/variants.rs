//! The configurations under which logins are tried.
//!
//! Whether some policies apply is not known: they depend on the time, on an attribute, or on the name of a user who is
//! not listed. Logins are tried with none of them, with all, and with each alone.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};
use tessera_core::configuration::Configuration;
use tessera_core::policy::action_syntax::RawValue;
use tessera_core::policy::catalogue::authentication::FORWARD_SERVER;
use tessera_core::policy::catalogue::authorization::SETREALM;
use tessera_core::policy::{Policy, PolicySet};
use tessera_core::record::{
    Key, PolicyV1, RealmV1, Record, ResolverKind, ResolverV1, SettingV1, SettingValue,
};
use tessera_core::resolver::resolver_name::{ADMIN_REALM, spec};

use super::accounts::{Account, Accounts};
use super::state::MemoryState;
use crate::names::split_list;
use crate::plan::Plan;
use crate::policies::{decides_logins, format_action, has_time_window};

/// The number of uncertain policies that are also tried alone.
const SINGLE_POLICIES_MAX: usize = 8;
const ADDRESSES_MAX: usize = 64;

pub(super) struct Variant {
    pub(super) policies: PolicySet,
    /// Lacks `setrealm`, because users are tried in each of their realms anyway.
    pub(super) logins: Arc<Configuration>,
    /// Also lacks `forward_server`.
    pub(super) local_logins: Arc<Configuration>,
}

pub(super) fn all(plan: &Plan, for_listed_users: bool) -> Vec<Variant> {
    let (uncertain, certain): (Vec<&Policy>, Vec<&Policy>) = (plan.policies.iter())
        .filter(|policy| decides_logins(policy))
        .partition(|policy| has_time_window(&policy.fields.time) || !knows_users(policy, for_listed_users));
    let base = configuration_without_policies(plan);
    let variant = |assumed: &[&Policy]| {
        let compile = |omitted: &[&str]| {
            let policies = certain.iter().chain(assumed);
            PolicySet::compile(policies.filter_map(|policy| {
                Some((policy.name.clone(), Arc::new(rewrite(policy, for_listed_users, omitted)?)))
            }))
        };
        // The old server's callers keep LinOTP's rules, whichever addresses they have.
        let without = |omitted: &[&str]| {
            Arc::new(Configuration {
                policies: compile(omitted),
                admits_unknown_callers: true,
                ..base.clone()
            })
        };
        Variant {
            policies: compile(&[]),
            logins: without(&[SETREALM.name]),
            local_logins: without(&[SETREALM.name, FORWARD_SERVER.name]),
        }
    };
    let mut variants = vec![variant(&[])];
    variants.extend(uncertain.chunks(1).take(SINGLE_POLICIES_MAX).map(variant));
    variants.extend((uncertain.len() > 1).then(|| variant(&uncertain)));
    variants
}

impl Variant {
    /// Returns an address outside all networks, and those at which the user's policies can change.
    pub(super) fn addresses(&self, mut accounts: &Accounts, account: &Account, realm: &str) -> Vec<IpAddr> {
        let identity = account.identity(realm);
        let mut edges = BTreeSet::new();
        for policy in self.policies.iter().filter(|policy| policy.networks().next().is_some()) {
            if policy.realm().specificity(realm).is_some()
                && policy
                    .user()
                    .is_ok_and(|users| matches!(users.specificity(&identity, &mut accounts), Ok(Some(_))))
            {
                edges.extend(policy.network_edges());
            }
        }
        [Ipv4Addr::BROADCAST.into()].into_iter().chain(edges).take(ADDRESSES_MAX).collect()
    }
}

/// Returns the realms, resolvers and settings. Lookups never reach a directory, so the resolvers' kind is arbitrary.
pub(super) fn configuration_without_policies(plan: &Plan) -> Configuration {
    let mut state = MemoryState::default();
    let kind = ResolverKind::Passwd;
    for (realm, members) in plan.realms.iter().filter(|(realm, _)| *realm != ADMIN_REALM) {
        for name in members {
            let resolver = ResolverV1 { kind, parameters: [].into(), readonly: false };
            state.write(Key::Resolver(name.as_str().into()), Some(Record::Resolver(Arc::new(resolver))));
        }
        let resolvers = members.iter().map(|name| spec(kind, name)).collect();
        state.write(Key::Realm(realm.as_str().into()), Some(Record::Realm(Arc::new(RealmV1 { resolvers }))));
    }
    let settings = plan.settings.iter().filter(|(_, setting)| !setting.is_secret);
    let settings = settings.map(|(key, setting)| (key.as_str(), setting.value.expose()));
    for (key, value) in settings.chain(plan.default_realm.as_deref().map(|realm| ("DefaultRealm", realm))) {
        let setting =
            SettingV1 { value: SettingValue::Plain(value.into()), kind: "".into(), description: "".into() };
        state.write(Key::Setting(key.into()), Some(Record::Setting(Arc::new(setting))));
    }
    Configuration::load(&state)
}

/// Returns true if it can be told which accounts the policy matches.
pub(super) fn knows_users(policy: &Policy, for_listed_users: bool) -> bool {
    let names_no_login = |item: &str| item == "*" || (item.ends_with(':') && !item.contains('.'));
    !policy.fields.user.contains('#')
        && (for_listed_users || split_list(&policy.fields.user).all(names_no_login))
}

/// Assumes that the uncertain conditions match. Returns `None` if no action remains.
fn rewrite(policy: &Policy, for_listed_users: bool, omitted: &[&str]) -> Option<PolicyV1> {
    let actions = policy.parsed_actions().ok()?.iter().filter(|(name, _)| !omitted.contains(name));
    let actions: Vec<String> = actions
        .map(|(name, value)| match value {
            // A cluster encrypts the secret in such a URL. A dry run only needs to tell servers apart.
            RawValue::Text(urls) if name == FORWARD_SERVER.name => {
                format!("{name}=https://{:.16}.invalid/", HEXLOWER.encode(&Sha256::digest(urls.as_bytes())))
            }
            RawValue::Text(_) | RawValue::On | RawValue::Off => format_action(name, value),
        })
        .collect();
    let mut record =
        PolicyV1 { action: actions.join(", ").into(), time: "".into(), ..PolicyV1::clone(&policy.record) };
    if !knows_users(policy, for_listed_users) {
        let resolver =
            |item| str::split(item, '#').next()?.trim().rsplit('.').next().filter(|name| name.ends_with(':'));
        let resolvers =
            split_list(&policy.fields.user).filter(|item| !item.starts_with(['!', '-'])).map(resolver);
        record.user =
            resolvers.collect::<Option<Vec<_>>>().map_or(".*".into(), |names| names.join(",").into());
    }
    (!actions.is_empty()).then_some(record)
}
