//! The compiled configuration that every decision uses.
//!
//! It is loaded once per change, not per request: a node keeps the compiled form and reloads it when the revision of
//! [`IndexKey::Configuration`] changes.
//!
//! The submodules describe its parts: applications, RADIUS clients, the subscription, and the [`fields`] of resolvers
//! and providers. Its history and its files are in [`crate::decide::config`].

pub mod application;
pub(crate) mod earlier_callers;
pub mod fields;
pub mod radius_client;
pub mod subscription_file;
pub mod web_url;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use self::application::{Application, USUAL_METHODS};
use self::radius_client::RadiusClientEntry;
use crate::message::Providers;
use crate::policy::condition::realm::RealmCondition;
use crate::policy::radius_reply::RadiusReply;
use crate::policy::{PolicyChanges, PolicySet, Scope};
use crate::record::{
    ApplicationV1, Channel, ConnectionV1, FirstFactor, IndexKey, Key, PolicyV1, ProviderV1, RealmV1, Record,
    ResolverV1, SinkV1, TokenType,
};
use crate::resolver::resolver_name::{ADMIN_REALM, ResolverRef};
use crate::settings::Settings;
use crate::settings::protection::ProtectionSettings;
use crate::state::StateRead;
use crate::state::txn::Revision;
use crate::time::time_zone::Zone;
use crate::user::{ApplicationName, ProviderName, RealmName, ResolverName, ResolverSpec, SinkName};

/// Prefix of the entries that store realm aliases. The key ends with the alias, and the value is the realm.
pub(crate) const ALIAS_PREFIX: &str = "useridresolver.alias.";

/// Settings, realms, resolvers, policies, providers, RADIUS clients and applications at one revision.
#[derive(Clone, Debug, Default)]
pub struct Configuration {
    /// The revision of [`IndexKey::Configuration`] this was loaded at.
    pub revision: Revision,
    pub settings: Settings,
    pub protection: ProtectionSettings,
    pub realms: BTreeMap<RealmName, Arc<RealmV1>>,
    /// Maps each alias to its realm.
    pub realm_aliases: BTreeMap<RealmName, RealmName>,
    pub resolvers: BTreeMap<ResolverName, Arc<ResolverV1>>,
    /// Resolvers, keyed by the `ResolverSpec` that realms and token owners use to refer to them.
    pub sources: BTreeMap<ResolverSpec, ResolverRef>,
    pub providers: BTreeMap<(Channel, ProviderName), Arc<ProviderV1>>,
    pub radius_clients: Vec<RadiusClientEntry>,
    pub applications: BTreeMap<ApplicationName, Arc<Application>>,
    /// For each RADIUS client that no stored application has, an application with LinOTP's rules.
    pub implied_applications: BTreeMap<ApplicationName, Arc<Application>>,
    /// Whether HTTP callers without an application follow LinOTP's rules. Only an unfinished upgrade and the
    /// rehearsal of a migration set this.
    pub admits_unknown_callers: bool,
    pub sinks: BTreeMap<SinkName, Arc<SinkV1>>,
    pub policies: PolicySet,
    pub time_zone: Zone,
    /// Whether a user has ever been blocked or a token suspended. If not, logins need not look.
    pub has_suspensions: bool,
}

impl Configuration {
    /// Finds a stored or implied application.
    #[must_use]
    pub fn application(&self, name: &ApplicationName) -> Option<&Arc<Application>> {
        self.applications.get(name).or_else(|| self.implied_applications.get(name))
    }

    /// Returns the stored applications, followed by the implied ones.
    pub fn all_applications(&self) -> impl Iterator<Item = &Arc<Application>> {
        self.applications.values().chain(self.implied_applications.values())
    }

    /// Returns true if any caller logs users in under LinOTP's rules.
    #[must_use]
    pub fn has_linotp_callers(&self) -> bool {
        self.admits_unknown_callers
            || self.all_applications().any(|one| one.record.is_linotp() && one.record.enabled)
    }

    /// Returns false if no caller asks for a token's PIN, so that pages need not offer one.
    #[must_use]
    pub fn uses_token_pins(&self) -> bool {
        let mut records = self.applications.values().map(|application| &application.record);
        self.has_linotp_callers()
            || records.any(|record| !record.is_linotp() && record.first_factor == FirstFactor::Pin)
    }

    /// Returns the methods that forms offer before "More": those that an application of the realm names, and the usual
    /// ones that it accepts. Returns `None` if a caller has LinOTP's rules, which accept every method.
    #[must_use]
    pub fn main_methods(&self, realm: &str) -> Option<Vec<TokenType>> {
        let is_here = |one: &&Arc<Application>| one.record.enabled && one.record.realm.as_str() == realm;
        let applications: Vec<_> = self.applications.values().filter(is_here).collect();
        let is_main = |method: &TokenType| {
            let is_usual = USUAL_METHODS.contains(method);
            (is_usual && applications.is_empty())
                || applications
                    .iter()
                    .any(|one| (is_usual || one.record.methods.is_some()) && one.takes_type(*method))
        };
        (!self.has_linotp_callers()).then(|| TokenType::ALL.iter().copied().filter(is_main).collect())
    }

    /// Returns `name`, followed by a number if an application has it already.
    pub(crate) fn unused_application_name(&self, name: &str) -> ApplicationName {
        let is_free = |name: &ApplicationName| {
            !self.implied_applications.contains_key(name)
                && !self.applications.keys().any(|other| other.as_str().eq_ignore_ascii_case(name.as_str()))
        };
        let numbered = (2..=u16::MAX).map(|number| format!("{name}-{number}"));
        let mut names = std::iter::once(name.to_owned()).chain(numbered).map(ApplicationName::from);
        names.find(is_free).unwrap_or_else(|| name.into())
    }

    /// Like [`Self::application_of_radius_client`], but also finds an implied application.
    pub(crate) fn any_application_of_radius_client(&self, client: &str) -> Option<&Arc<Application>> {
        self.all_applications().find(|application| {
            application.record.connection.radius_clients.iter().any(|name| name.as_str() == client)
        })
    }

    /// Returns the stored application that has this client.
    #[must_use]
    pub fn application_of_radius_client(&self, client: &str) -> Option<&Arc<Application>> {
        self.any_application_of_radius_client(client)
            .filter(|found| self.applications.contains_key(&found.name))
    }

    /// Returns the OpenID Connect application with exactly this client ID, even if it is disabled.
    #[must_use]
    pub fn oidc_application(&self, client_id: &str) -> Option<&Arc<Application>> {
        self.applications.get(&ApplicationName::from(client_id)).filter(|found| found.oidc().is_some())
    }

    #[must_use]
    pub fn has_web_applications(&self) -> bool {
        self.applications.values().any(|application| application.is_web())
    }

    /// Includes the disabled ones.
    pub fn saml_applications(
        &self,
    ) -> impl Iterator<Item = (&Arc<Application>, &crate::record::SamlServiceV1)> {
        self.applications
            .values()
            .filter_map(|application| Some((application, application.record.saml.as_ref()?)))
    }

    /// Returns the public URL without a trailing slash, if it is valid as an issuer.
    #[must_use]
    pub fn oidc_issuer(&self) -> Option<&str> {
        self.settings.selfservice_base_url().filter(|url| !url.contains('?') && web_url::check(url).is_ok())
    }

    /// Returns the application of HTTP requests from this address that carry no key. One with its own rules takes
    /// precedence over LinOTP's, and then the most specific network wins.
    #[must_use]
    pub fn application_at(&self, address: std::net::IpAddr) -> Option<&Arc<Application>> {
        let matches = self.applications.values().flat_map(|application| {
            let networks = application.networks.iter().filter(move |network| network.contains(&address));
            networks
                .map(move |network| ((!application.record.is_linotp(), network.prefix_len()), application))
        });
        matches.max_by_key(|(rank, _)| *rank).map(|(_, application)| application)
    }

    /// Loads and compiles the configuration from `state`.
    #[must_use]
    pub fn load(state: &dyn StateRead) -> Self {
        let (revision, members) = state.index(&IndexKey::Configuration);
        let records = members.into_iter().filter_map(|key| state.stored(&key).map(|record| (key, record)));
        Self::compile(state, revision, records, None)
    }

    /// `compiled_policies`, if given, replaces the policies among the records.
    pub(crate) fn compile(
        state: &dyn StateRead,
        revision: Revision,
        records: impl Iterator<Item = (Key, Record)>,
        compiled_policies: Option<PolicySet>,
    ) -> Self {
        let mut configuration = Self { revision, ..Self::default() };
        let (mut policies, mut bindings) = (Vec::new(), Arc::default());
        for (key, record) in records {
            match (&key, record) {
                (Key::Policy(name), Record::Policy(policy)) => policies.push((name.clone(), policy)),
                (_, Record::RoleBindings(record)) => bindings = record,
                (key, record) => configuration.add(key, record),
            }
        }
        configuration.policies =
            compiled_policies.unwrap_or_else(|| PolicySet::compile(policies).with_bindings(bindings));
        let earlier_rule = earlier_callers::earlier_rule(state, &configuration.settings);
        configuration.admits_unknown_callers = earlier_rule == Some(true);
        configuration.imply_applications(earlier_rule != Some(false));
        configuration.realm_aliases = realm_aliases(&configuration.settings);
        configuration.protection = ProtectionSettings::new(&configuration.settings);
        configuration.time_zone = configuration.settings.policy_time_zone();
        let max_age = configuration.settings.user_cache_seconds();
        let attributes = configuration.user_attributes();
        for source in configuration.sources.values_mut() {
            source.max_age = max_age;
            source.attributes = Arc::clone(&attributes);
        }
        configuration
    }

    fn imply_applications(&mut self, enabled: bool) {
        let connections = self.applications.values().map(|application| &application.record.connection);
        let owned: BTreeSet<_> = connections.flat_map(|connection| &connection.radius_clients).collect();
        for client in self.radius_clients.iter().filter(|client| !owned.contains(&client.name)) {
            let stem = client.name.as_str().trim_start_matches(['.', '-']);
            let name = self.unused_application_name(if stem.is_empty() { "radius" } else { stem });
            let connection =
                ConnectionV1 { radius_clients: vec![client.name.clone()], ..ConnectionV1::default() };
            let record = Arc::new(ApplicationV1 { enabled, ..ApplicationV1::linotp(connection) });
            self.implied_applications.insert(name.clone(), Arc::new(Application::new(name, record)));
        }
    }

    /// Returns the sorted user attributes that policies and the replies of applications use.
    fn user_attributes(&self) -> Arc<[Box<str>]> {
        let mut names: BTreeSet<Box<str>> = self.policies.attributes().iter().cloned().collect();
        for reply in self.applications.values().flat_map(|application| &application.record.replies) {
            names.extend(
                RadiusReply::parse(&reply.attributes).iter().flat_map(RadiusReply::fields).map(Box::from),
            );
        }
        names.into_iter().collect()
    }

    #[must_use]
    pub fn with_policy_changes(&self, changes: &PolicyChanges) -> Self {
        let mut preview = Self { policies: self.policies.with_changes(changes), ..self.clone() };
        // Resolvers fetch only the attributes that policy conditions use, so add any that the changed policies need.
        let (now, after) = (self.user_attributes(), preview.policies.attributes());
        let both: BTreeSet<&Box<str>> = now.iter().chain(after.iter()).collect();
        if both.len() > now.len() {
            let attributes: Arc<[Box<str>]> = both.into_iter().cloned().collect();
            for source in preview.sources.values_mut() {
                source.attributes = Arc::clone(&attributes);
            }
        }
        preview
    }

    /// Normalizes a realm name and resolves it if it is an alias. Does not check that the realm exists.
    #[must_use]
    pub fn canonical_realm(&self, name: &str) -> RealmName {
        let name = RealmName::normalized(name);
        self.realm_aliases.get(&name).cloned().unwrap_or(name)
    }

    /// Returns the realm with this name or alias.
    #[must_use]
    pub fn find_realm(&self, name: &str) -> Option<RealmName> {
        Some(self.canonical_realm(name)).filter(|realm| self.realms.contains_key(realm))
    }

    /// Returns the resolvers of the users to whom a policy can apply.
    pub(crate) fn resolvers_for_policy(&self, policy: &PolicyV1) -> Vec<ResolverSpec> {
        if Scope::named(policy.scope.trim()).is_some_and(Scope::applies_to_administrators) {
            return self.admin_resolvers().to_vec();
        }
        let condition = RealmCondition::parse(&policy.realm.to_lowercase());
        let realms = self.realms.iter().filter(|(name, _)| condition.specificity(name.as_str()).is_some());
        let specs: BTreeSet<&ResolverSpec> = realms.flat_map(|(_, realm)| &realm.resolvers).collect();
        specs.into_iter().cloned().collect()
    }

    /// Returns the realms in which no user can log in, because `authorize` policies list only other realms' users.
    pub(crate) fn realms_shut_out(&self) -> BTreeSet<RealmName> {
        let realms = self.realms.iter().filter(|(name, _)| name.as_str() != ADMIN_REALM);
        let shut_out =
            realms.filter(|(name, realm)| self.policies.shuts_out(name.as_str(), &realm.resolvers));
        shut_out.map(|(name, _)| name.clone()).collect()
    }

    /// Returns true if some login may check a directory password.
    #[must_use]
    pub fn checks_passwords(&self) -> bool {
        let mut records = self.applications.values().map(|application| &application.record);
        self.policies.checks_passwords()
            || records
                .any(|record| record.first_factor == FirstFactor::Password || record.grace_until.is_some())
    }

    /// Returns the resolvers of the admin realm.
    pub(crate) fn admin_resolvers(&self) -> &[ResolverSpec] {
        self.resolvers_of(&ADMIN_REALM.into())
    }

    /// Returns a realm's resolvers in their order, or none if the realm does not exist.
    pub(crate) fn resolvers_of(&self, realm: &RealmName) -> &[ResolverSpec] {
        self.realms.get(realm).map_or(&[], |realm| &realm.resolvers)
    }

    pub(crate) fn resolver_spec(&self, name: &str) -> Option<ResolverSpec> {
        let resolver = self.resolvers.get(&ResolverName::from(name))?;
        Some(crate::resolver::resolver_name::spec(resolver.kind, name))
    }

    pub(crate) fn realms_with(&self, resolver: &ResolverSpec) -> impl Iterator<Item = &RealmName> {
        self.realms.iter().filter(move |(_, realm)| realm.resolvers.contains(resolver)).map(|(name, _)| name)
    }

    /// Returns a realm's aliases in alphabetical order.
    pub fn aliases_of(&self, realm: &RealmName) -> impl Iterator<Item = &RealmName> {
        self.realm_aliases.iter().filter(move |(_, target)| *target == realm).map(|(alias, _)| alias)
    }

    #[must_use]
    pub fn providers_of(&self, channel: Channel) -> Providers {
        let keys = self.providers.keys().filter(|(other, _)| *other == channel);
        Providers {
            names: keys.map(|(_, name)| name.clone()).collect(),
            configured_default: self.settings.text(channel.default_provider_key()).map(ProviderName::from),
        }
    }

    pub(crate) fn add(&mut self, key: &Key, record: Record) {
        match (key, record) {
            (Key::Realm(name), Record::Realm(realm)) => {
                self.realms.insert(name.clone(), realm);
            }
            (Key::Resolver(name), Record::Resolver(resolver)) => {
                let spec = crate::resolver::resolver_name::spec(resolver.kind, name.as_str());
                let (definition, attributes) = (resolver.clone(), Arc::default());
                let source = ResolverRef { spec: spec.clone(), definition, max_age: None, attributes };
                self.sources.insert(spec, source);
                self.resolvers.insert(name.clone(), resolver);
            }
            (Key::Provider(channel, name), Record::Provider(provider)) => {
                self.providers.insert((*channel, name.clone()), provider);
            }
            (Key::RadiusClient(name), record) => {
                if let Some((client, options)) = record.to_radius_client() {
                    self.radius_clients.push(RadiusClientEntry::new(name.clone(), client, options));
                }
            }
            (Key::Application(name), record) => {
                if let Some(record) = record.to_application() {
                    self.applications.insert(name.clone(), Arc::new(Application::new(name.clone(), record)));
                }
            }
            (Key::Sink(name), Record::Sink(sink)) => {
                self.sinks.insert(name.clone(), sink);
            }
            (Key::Suspensions, _) => self.has_suspensions = true,
            (Key::Setting(name), Record::Setting(setting)) => self.settings.insert(name.clone(), setting),
            _ => {}
        }
    }
}

fn realm_aliases(settings: &Settings) -> BTreeMap<RealmName, RealmName> {
    let parse = |key: &str| {
        let alias = RealmName::from(key.strip_prefix(ALIAS_PREFIX)?);
        Some((alias, RealmName::from(settings.text(key)?)))
    };
    settings.iter().filter_map(|(key, _)| parse(key.as_str())).collect()
}
