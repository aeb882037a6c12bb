//! LinOTP's `Config` table: resolvers, realms and providers.

use std::collections::{BTreeMap, BTreeSet};

use tessera_client::Secret;
use tessera_client::migration::ListedUser;
use tessera_core::record::{Channel, ResolverKind};
use tessera_core::resolver::resolver_name::type_name;
use tessera_core::text::csv;
use zeroize::Zeroizing;

use super::admin_names::AdminNames;
use crate::database::Row;
use crate::installation::Installation;
use crate::names::{resolver_name, split_list};
use crate::plan::{ManagedUsers, Plan, ProviderDefinition, ResolverDefinition};
use crate::report::{Direction, Kind, Logins, Report};

const PROVIDERS: [(Channel, &str, &str); 4] = [
    (Channel::Sms, "SMSProvider", "sms_provider"),
    (Channel::Email, "EmailProvider", "email_provider"),
    (Channel::Voice, "VoiceProvider", "voice_provider"),
    (Channel::Push, "PushProvider", "push_provider"),
];

/// Joins and decrypts the values into `installation.config`. Returns the keys whose values were encrypted.
pub(super) fn load(rows: &[Row], installation: &mut Installation, report: &mut Report) -> BTreeSet<String> {
    let rows: BTreeMap<&str, &Row> = rows.iter().map(|row| (row.text("Key"), row)).collect();
    let mut secret_keys = BTreeSet::new();
    for (key, row) in rows.iter().filter(|(key, _)| !key.contains("__[") && !key.starts_with("enclinotp.")) {
        let key = key.strip_prefix("linotp.").unwrap_or(key);
        let value = join_chunks(row, &rows).and_then(|(value, value_type)| {
            if !matches!(value_type, "encrypted_data" | "password") {
                return Some(Zeroizing::new(value));
            }
            secret_keys.insert(key.to_owned());
            installation.keys.config.decrypt_joined(&value)
        });
        if let Some(value) = value {
            installation.config.insert(key.to_owned(), value);
            continue;
        }
        report
            .entry(Kind::Setting, key)
            .mark_left_out("the value is incomplete or cannot be decrypted")
            .affect(Direction::Either, Logins::all());
        // A policy that is missing a condition would apply to too many users, so remove its action as well. The
        // action's key sorts first, so it has already been loaded.
        if let Some((policy, _)) = key.rsplit_once('.').filter(|_| key.starts_with("Policy.")) {
            installation.config.remove(&format!("{policy}.action"));
        }
    }
    secret_keys
}

/// Returns a value and its type. A long value is continued in the rows `KEY__[1:N]` to `KEY__[N:N]`, the last of which
/// holds the type.
fn join_chunks<'a>(first: &'a Row, rows: &BTreeMap<&str, &'a Row>) -> Option<(String, &'a str)> {
    let (mut value, mut last) = (first.text("Value").to_owned(), first);
    if first.text("Type") == "C" {
        let count: usize = first.text("Description").strip_prefix("0:")?.parse().ok()?;
        for index in 1..=count {
            last = rows.get(format!("{}__[{index}:{count}]", first.text("Key")).as_str())?;
            value.push_str(last.text("Value"));
        }
    }
    Some((value, last.text("Type")))
}

/// The table `imported_user`.
pub(super) struct ImportedUsers<'a> {
    pub(super) rows: &'a [Row],
    pub(super) ignores_case: bool,
}

impl ImportedUsers<'_> {
    fn add_resolver(&self, name: &str, group: &str, plan: &mut Plan) {
        let (members, ignores_case) =
            (self.rows.iter().filter(|user| user.text("groupid") == group), self.ignores_case);
        let listing = plan.users.entry(resolver_name(name)).or_default();
        listing.complete = true;
        listing.users.extend(members.clone().map(|user| ListedUser {
            id: user.text("userid").to_owned(),
            login: user.text("username").to_owned(),
            ignores_case,
        }));
        let line =
            |user: &Row| csv::line([""].into_iter().chain(ManagedUsers::COLUMNS.map(|name| user.text(name))));
        let file: String = members.map(line).collect();
        plan.add_resolver(
            name,
            ResolverDefinition::Managed(ManagedUsers { file: Secret::new(file), ignores_case }),
        );
    }
}

pub(super) fn resolvers(
    installation: &Installation,
    imported: &ImportedUsers<'_>,
    admins: &AdminNames<'_>,
    root: &str,
    plan: &mut Plan,
) {
    let mut resolvers = BTreeMap::<(&str, &str), BTreeMap<String, Secret>>::new();
    for (key, value) in installation.settings_under("") {
        if let [kind, parameter, name] = key.splitn(3, '.').collect::<Vec<_>>()[..]
            && kind.ends_with("resolver")
            && kind != "useridresolver"
            && name != admins.resolver
        {
            let value =
                if parameter == "fileName" { value.replace("%(here)s", root) } else { value.to_owned() };
            resolvers.entry((name, kind)).or_default().insert(parameter.to_owned(), Secret::new(value));
        }
    }
    for ((name, kind), mut parameters) in resolvers {
        if parameters.get("Table").is_some_and(|table| table.expose() == "imported_user") {
            // A renamed resolver keeps its original group ID, so take the ID from the `Where` filter.
            let group = parameters.get("Where").and_then(|filter| filter.expose().split('\'').nth(1));
            imported.add_resolver(name, group.unwrap_or(name), plan);
            continue;
        }
        if kind == type_name(ResolverKind::Ldap) {
            // Older LinOTP resolvers lack these options and enforce neither, whereas Tessera enforces both by default.
            for option in ["EnforceTLS", "only_trusted_certs"] {
                parameters.entry(option.to_owned()).or_insert_with(|| {
                    plan.report
                        .entry(Kind::Resolver, name)
                        .note(format!("{option} was not set and stays off"));
                    "False".into()
                });
            }
        }
        plan.add_external_resolver(name, kind, parameters);
    }
}

pub(super) fn realms(installation: &Installation, admins: &AdminNames<'_>, plan: &mut Plan) {
    for (realm, specs) in installation.settings_under("useridresolver.group.") {
        let resolvers = split_list(specs).map(|spec| admins.resolver_name(spec));
        plan.realms.insert(admins.realm_name(realm), resolvers.collect());
    }
    plan.default_realm = installation.setting("DefaultRealm").map(|realm| admins.realm_name(realm));
}

pub(super) fn providers(installation: &Installation, plan: &mut Plan) {
    for (channel, prefix, default_key) in PROVIDERS {
        // This is LinOTP's name for the single provider of an old installation.
        let legacy_name = "imported_default";
        let default = installation.setting(&format!("Provider.Default.{default_key}")).unwrap_or(legacy_name);
        for (suffix, class) in installation.settings_under(prefix) {
            let (name, separator) = match suffix.strip_prefix('.') {
                Some(name) => (name, "."),
                None if suffix.is_empty() => (legacy_name, ""),
                None => continue,
            };
            let field = |field: &str| installation.setting(&format!("{prefix}{suffix}{separator}{field}"));
            let Some(config) = field("Config").filter(|config| !config.trim().is_empty()) else { continue };
            let definition = serde_json::from_str(config).map(|config| ProviderDefinition {
                class: class.to_owned(),
                timeout: field("Timeout").unwrap_or_default().to_owned(),
                config,
            });
            let definition = definition.map_err(|_| "the configuration is not valid JSON".to_owned());
            plan.add_provider(channel, name, name == default, definition);
        }
    }
}
