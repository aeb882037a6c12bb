//! Everything that a migration writes, together with its report.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};
use tessera_client::migration::ListedUsers;
use tessera_client::{NewProvider, ProviderType, Secret};
use tessera_core::algo::foreign_hash::ForeignHash;
use tessera_core::configuration::fields::ignored_settings::ignored_settings;
use tessera_core::configuration::fields::transport::{self, SQL_OPTIONS, SQL_UNVERIFIED};
use tessera_core::configuration::fields::{Presence, by_key, resolver};
use tessera_core::decide::migration::admins::SourceAdmin;
use tessera_core::decide::migration::source::{SourceOwner, SourceToken};
use tessera_core::local_host::is_local;
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::record::{Channel, ResolverKind};
use tessera_core::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER, type_name};
use tessera_core::secret::url_password::UrlParts;
use tessera_core::settings;
use tessera_core::settings::masking::{Syntax, mask};
use tessera_core::token::radius::ALLOW_UNSIGNED;

use crate::database::is_true;
use crate::names::resolver_name;
use crate::policies::Policies;
use crate::report::{Direction, Entry, Kind, Logins, Report};
use crate::rollback::CounterTable;

const DEFAULT_PROVIDER_TIMEOUT: &str = "10";

/// A setting that identifies the migrated key pair, because the server never reveals the keys themselves. Its name
/// sorts before the names of the key settings, so it is written first.
pub const KEY_PAIR_FINGERPRINT: &str = "MigratedPartitionFingerprint";

/// Returns true for the server keys with which QR and push tokens are paired.
pub fn is_key_pair_setting(key: &str) -> bool {
    key.starts_with("SecretKey.Partition.") || key.starts_with("PublicKey.Partition.")
}

#[derive(Debug, Default)]
pub struct Plan {
    /// The old server's name and schema version.
    pub source: String,
    pub resolvers: Vec<Resolver>,
    /// The users of the resolvers that could be listed, by the resolver's name in Tessera.
    pub users: BTreeMap<String, ListedUsers>,
    /// The resolvers of each realm, in search order.
    pub realms: BTreeMap<String, Vec<String>>,
    pub default_realm: Option<String>,
    pub providers: Vec<NewProvider>,
    pub settings: BTreeMap<String, Setting>,
    pub tokens: Vec<SourceToken>,
    pub admins: Vec<SourceAdmin>,
    pub policies: Policies,
    pub counters: CounterTable,
    pub report: Report,
    pub(crate) is_linotp: bool,
    /// The owners and realms of the tokens that are left out, by serial.
    pub(crate) affected_owners: BTreeMap<String, (SourceOwner, Vec<String>)>,
    pub(crate) lost_access: Vec<LostAccess>,
}

#[derive(Debug)]
pub struct Resolver {
    pub name: String,
    pub old_name: String,
    pub definition: ResolverDefinition,
}

#[derive(Debug)]
pub enum ResolverDefinition {
    External { kind: ResolverKind, parameters: BTreeMap<String, Secret> },
    Managed(ManagedUsers),
}

#[derive(Debug)]
pub struct ManagedUsers {
    /// The users and their password hashes, as a CSV file in the default column order.
    pub file: Secret,
    pub ignores_case: bool,
}

impl ManagedUsers {
    /// The columns of the file. An empty one precedes them, so that a login that starts with `#` is no comment.
    pub const COLUMNS: [&str; 8] =
        ["username", "userid", "surname", "givenname", "email", "phone", "mobile", "password"];
}

#[derive(Debug)]
pub struct Setting {
    pub value: Secret,
    pub is_secret: bool,
}

pub(crate) struct ProviderDefinition {
    pub(crate) class: String,
    pub(crate) timeout: String,
    pub(crate) config: Map<String, Value>,
}

/// A token that a user had in these realms on the old server, but does not get there in Tessera.
#[derive(Debug)]
pub(crate) struct LostAccess {
    pub(crate) serial: String,
    pub(crate) owner: SourceOwner,
    pub(crate) realms: Vec<String>,
}

impl Plan {
    pub(crate) fn add_resolver(&mut self, old_name: &str, definition: ResolverDefinition) {
        let (name, entry) = (resolver_name(old_name), self.report.entry(Kind::Resolver, old_name));
        if name != old_name {
            entry
                .translate_to(&name)
                .note(format!("renamed to {name}, because Tessera does not allow the old name"));
        }
        self.resolvers.push(Resolver { name, old_name: old_name.to_owned(), definition });
    }

    pub(crate) fn add_external_resolver(
        &mut self,
        name: &str,
        old_kind: &str,
        mut parameters: BTreeMap<String, Secret>,
    ) {
        let kinds = [ResolverKind::Passwd, ResolverKind::Ldap, ResolverKind::Sql];
        let Some(kind) = kinds.into_iter().find(|kind| type_name(*kind) == old_kind) else {
            let advice = format!(
                "to keep its tokens, create the resolver {} with the same user IDs",
                resolver_name(name)
            );
            self.report
                .entry(Kind::Resolver, name)
                .mark_left_out(format!("resolvers of type {old_kind} are not migrated"))
                .note(advice)
                .affect(Direction::MayReject, Logins::in_resolver(name));
            return;
        };
        // Tessera stores the connection URL unencrypted, so the password moves to its own parameter.
        if let Some(url) = parameters.get("Connect").and_then(|url| UrlParts::parse(url.expose()))
            && let Some(password) = url.decoded_password()
        {
            let moved = [
                ("Connect", url.without_password()),
                ("Password", resolver::encode_secret("Password", &password)),
            ];
            parameters.extend(moved.map(|(key, value)| (key.to_owned(), Secret::new(value))));
        }
        let parameter = |key: &str| parameters.get(key).map_or("", Secret::expose);
        if let Some(options) = transport::with_sql_mode(parameter, SQL_UNVERIFIED) {
            parameters.insert(SQL_OPTIONS.to_owned(), Secret::new(options));
            self.report
                .entry(Kind::Resolver, name)
                .note(format!("the database stays unverified ({SQL_UNVERIFIED})"));
        }
        let fields = resolver::fields(kind);
        parameters.retain(|key, _| by_key(fields, key).is_some());
        for field in fields.iter().filter(|field| matches!(field.presence, Presence::MayBeEmpty)) {
            parameters.entry(field.key.to_owned()).or_default();
        }
        // The old server's tokens belong to the DN unless it names an attribute.
        if kind == ResolverKind::Ldap
            && parameters.get("UIDTYPE").is_none_or(|id| id.expose().trim().is_empty())
        {
            parameters.insert("UIDTYPE".to_owned(), Secret::new("DN".to_owned()));
        }
        if let Some(file) = parameters.get("fileName") {
            self.report
                .entry(Kind::Resolver, name)
                .note(format!("{} must exist on every node", file.expose()));
        }
        self.add_resolver(name, ResolverDefinition::External { kind, parameters });
    }

    pub(crate) fn add_provider(
        &mut self,
        channel: Channel,
        name: &str,
        is_default: bool,
        definition: Result<ProviderDefinition, String>,
    ) -> &mut Entry {
        let sends = match channel {
            Channel::Sms => ProviderType::Sms,
            Channel::Email => ProviderType::Email,
            Channel::Voice => ProviderType::Voice,
            Channel::Push => ProviderType::Push,
        };
        let entry = self.report.entry(Kind::Provider, &format!("{}/{name}", sends.name()));
        let logins = || Logins::with_token_types(&[sends.name()]);
        let ProviderDefinition { class, timeout, config } = match definition {
            Ok(definition) => definition,
            Err(reason) => return entry.mark_left_out(reason).affect(Direction::MayReject, logins()),
        };
        let Some(known_class) = ProviderClass::find(channel, &class) else {
            return entry
                .mark_left_out(format!("Tessera has no provider class {class}"))
                .affect(Direction::MayReject, logins());
        };
        // Waive TLS first, because a certificate has no effect without it, and again if an invalid switch was removed.
        let mut config = Value::Object(config);
        let waived = transport::waive_provider_tls(known_class, &mut config);
        for setting in ignored_settings(known_class, &config) {
            if let Some(members) = config.as_object_mut().filter(|_| !setting.reason.is_tolerated()) {
                members.remove(&setting.key);
                entry.mark_partial(setting.to_string()).affect(Direction::MayReject, logins());
            }
        }
        if let Some(switch) = waived.or_else(|| transport::waive_provider_tls(known_class, &mut config)) {
            entry.note(format!("the connection stays unencrypted ({switch}=false)"));
        }
        let timeout = if timeout.is_empty() { DEFAULT_PROVIDER_TIMEOUT.to_owned() } else { timeout };
        let config = Secret::new(config.to_string());
        self.providers.push(NewProvider { sends, name: name.to_owned(), class, timeout, config, is_default });
        entry
    }

    pub(crate) fn add_setting(&mut self, key: &str, value: &str, is_secret: bool) {
        let entry = self.report.entry(Kind::Setting, key);
        let mut value = Cow::from(value);
        if let Err(problem) = settings::check(key, &value) {
            entry.affect(Direction::Either, Logins::all());
            // Leaving the setting out would keep the cluster's value, which may be the less safe one.
            let safe = settings::find(key).and_then(|spec| spec.effective(Some(&value)));
            let Some(safe) = safe.filter(|safe| !safe.is_empty()) else {
                entry.mark_left_out(format!("invalid value: {problem}"));
                return;
            };
            entry
                .mark_partial(format!("invalid value: {problem}; replaced by {}", mask(&safe, Syntax::Text)));
            value = safe.into();
        }
        let is_secret = (is_secret && !settings::needs_plaintext(key)) || settings::is_always_secret(key);
        self.settings.insert(key.to_owned(), Setting { value: value.as_ref().into(), is_secret });
    }

    pub(crate) fn add_admin(&mut self, login: &str, hash: &str, pepper: &str) {
        let entry = self.report.entry(Kind::Administrator, login);
        if hash.starts_with('$') {
            let password = ForeignHash::Crypt { hash: hash.into(), pepper: pepper.into() };
            entry.note("needs a token to sign in; for a link, run: tessera token invite LOGIN --realm linotp_admins --print");
            entry.note(
                "a plugin's service account needs an exemption instead; see docs/reference/migration.md",
            );
            let sign_ins = Logins { users: vec![login.to_owned()], ..Logins::in_realm(ADMIN_REALM) };
            entry.announce(Direction::MayReject, sign_ins);
            self.admins.push(SourceAdmin { username: login.to_owned(), password });
        } else {
            entry.mark_left_out("the account has no usable password hash");
        }
    }

    /// Adds a token, or reports why its translation failed.
    pub(crate) fn add_token(
        &mut self,
        row_id: &str,
        mut token: SourceToken,
        translation: Result<(), String>,
    ) {
        let entry = self.report.entry(Kind::Token, &token.serial);
        if let Err(reason) = translation {
            entry
                .mark_left_out(reason)
                .affect(Direction::MayReject, Logins::with_token(&token.serial, token.owner.as_ref()));
            self.affected_owners.extend(token.owner.map(|owner| (token.serial, (owner, token.realms))));
            return;
        }
        let radius_server = token.info.get("radius.server").and_then(Value::as_str);
        if token.token_type == "radius" && radius_server.is_some_and(|server| !is_local(server)) {
            token.info.insert(ALLOW_UNSIGNED.to_owned(), "1".into());
            entry.note(format!("unsigned RADIUS replies stay accepted ({ALLOW_UNSIGNED})"));
        }
        if token.active && token.token_type == "totp" {
            self.report.entry(Kind::Feature, "totp-window").note(
                "for a month after a login, a TOTP that is more than one step off the token's drift needs the next one too",
            );
        }
        self.counters.row_ids.extend(row_id.parse().ok().map(|id| (token.serial.clone(), id)));
        self.tokens.push(token);
    }

    /// Leaves out each token for which `problem` returns a reason.
    pub fn reject_tokens(
        &mut self,
        mut problem: impl FnMut(&mut SourceToken, &mut Report) -> Option<String>,
    ) {
        self.tokens.retain_mut(|token| {
            let Some(reason) = problem(token, &mut self.report) else { return true };
            let logins = Logins::with_token(&token.serial, token.owner.as_ref());
            self.report
                .entry(Kind::Token, &token.serial)
                .mark_left_out(reason)
                .affect(Direction::MayReject, logins);
            self.affected_owners.extend(
                token.owner.take().map(|owner| (token.serial.clone(), (owner, token.realms.clone()))),
            );
            false
        });
    }

    /// Removes the references to resolvers that are neither migrated nor among the cluster's `resolvers`.
    pub fn drop_dangling_references(&mut self, mut resolvers: BTreeSet<String>) {
        resolvers.extend(self.resolvers.iter().map(|resolver| resolver.name.clone()));
        resolvers.insert(LOCAL_ADMIN_RESOLVER.to_owned());
        let direction =
            if self.is_enabled("PassOnUserNotFound") { Direction::Either } else { Direction::MayReject };
        self.realms.retain(|realm, members| {
            let entry = self.report.entry(Kind::Realm, realm);
            let mut seen = BTreeSet::new();
            members.retain(|member| seen.insert(member.clone()));
            for missing in members.extract_if(.., |member| !resolvers.contains(member)) {
                entry.mark_partial(format!("the resolver {missing} is missing"));
                entry.affect(direction, Logins { resolvers: vec![missing], ..Logins::in_realm(realm) });
            }
            if members.is_empty() {
                entry.mark_left_out("the realm has no resolver");
            }
            !members.is_empty()
        });
        let realms: BTreeSet<String> = self.realms.keys().cloned().collect();
        self.default_realm.take_if(|realm| !realms.contains(realm));
        self.reject_tokens(|token, report| {
            if let Some(owner) = token.owner.as_ref().filter(|owner| !resolvers.contains(&owner.resolver)) {
                return Some(format!("the owner's resolver {} is missing", owner.resolver));
            }
            let had_realms = !token.realms.is_empty();
            for missing in token.realms.extract_if(.., |realm| !realms.contains(realm)) {
                report
                    .entry(Kind::Token, &token.serial)
                    .mark_partial(format!("the realm {missing} is missing"));
            }
            (had_realms && token.realms.is_empty())
                .then(|| "without a realm, the token would be valid in all realms".to_owned())
        });
    }

    /// Marks skipped tokens whose owners have no other token in one of its realms, because policies such as
    /// `passthru` would apply to those users.
    pub fn report_tokenless_owners(&mut self) {
        let is_risky = self.policies.allows_tokenless_users() || self.is_enabled("PassOnUserNoToken");
        let mut remaining = BTreeMap::<_, Vec<&[String]>>::new();
        for token in &self.tokens {
            if let Some(owner) = &token.owner {
                remaining.entry((&owner.resolver, &owner.user_id)).or_default().push(&token.realms);
            }
        }
        for (serial, (owner @ SourceOwner { resolver, user_id }, realms)) in &self.affected_owners {
            let has_other_token = remaining.get(&(resolver, user_id)).is_some_and(|others| {
                realms
                    .iter()
                    .all(|realm| others.iter().any(|other| other.is_empty() || other.contains(realm)))
            });
            if has_other_token {
                continue;
            }
            let risk = if is_risky { " and may log in without a second factor" } else { "" };
            let entry = self.report.entry(Kind::Token, serial);
            let scope =
                if remaining.contains_key(&(resolver, user_id)) { " in one of its realms" } else { "" };
            entry.note(format!("the owner ({resolver} {user_id}) has no other token{scope}{risk}"));
            if is_risky {
                entry.affect(Direction::MayAccept, Logins::with_token(serial, Some(owner)));
            }
        }
    }

    pub(crate) fn old_resolver_name<'a>(&'a self, name: &'a str) -> &'a str {
        self.resolvers
            .iter()
            .find(|resolver| resolver.name == name)
            .map_or(name, |resolver| &resolver.old_name)
    }

    pub(crate) fn is_enabled(&self, setting: &str) -> bool {
        self.settings.get(setting).is_some_and(|setting| is_true(setting.value.expose()))
    }
}
