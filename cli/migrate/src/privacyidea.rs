//! Reads privacyIDEA 3.9 to 3.14 and its fork eduMFA.

mod directory;
mod dynamic_addresses;
mod policies;
mod providers;
mod servers;
mod token_types;
mod tokens;

use zeroize::Zeroizing;

use self::directory::Directory;
use self::servers::Servers;
use crate::database::{Database, Row, is_true};
use crate::error::MigrationError;
use crate::installation::Installation;
use crate::plan::Plan;
use crate::report::Kind;
use crate::server_config::ServerConfig;

/// Boolean settings that also exist in Tessera, as `name`, or as `old>new` if Tessera uses a different name.
const SWITCHES: &str = "splitAtSign PrependPin AutoResync IncFailCountOnFalsePin>FailCounterIncOnFalsePin";
const SETTINGS: &str = "AutoResyncTimeout DefaultMaxFailCount DefaultCountWindow DefaultSyncWindow DefaultOtpLen \
    DefaultChallengeValidityTime hotp.hashlib totp.hashlib totp.timeStep totp.timeWindow totp.timeShift yubico.id \
    remote.verify_ssl_certificate \
    yubico.secret yubico.url email.validtime>EmailChallengeValidityTime sms.providerTimeout>SMSProviderTimeout";

/// Tables for features that Tessera lacks, each with a flag that says whether the feature can deny logins.
const UNSUPPORTED_TABLES: [(&str, &str, bool); 13] = [
    ("conditional_access_policies", "conditional access policies", true),
    ("user_lock_state", "user locks", true),
    ("block_list", "blocked addresses", true),
    ("eventhandler", "event handlers", true),
    ("periodictask", "periodic tasks", false),
    ("machinetoken", "tokens attached to machines", false),
    ("machineresolver", "machine resolvers", false),
    ("tokencontainer", "token containers", false),
    ("tokengroup", "token groups", false),
    ("caconnector", "CA connectors", false),
    ("serviceid", "service IDs", false),
    ("customuserattribute", "custom user attributes", false),
    ("clients", "API clients", false),
];

pub(crate) async fn read(
    database: &mut Database,
    installation: &mut Installation,
    config: &ServerConfig,
    plan: &mut Plan,
) -> Result<(), MigrationError> {
    let product = if database.has_table("edumfaserver") { "eduMFA" } else { "privacyIDEA" };
    let versions = database.optional_rows("alembic_version").await?;
    plan.source =
        format!("{product} (schema {})", versions.first().map_or("unknown", |row| row.text("version_num")));
    for row in database.rows("config").await? {
        read_setting(&row, installation, plan);
    }
    let directory = Directory::read(database, &installation.keys.config, config, plan).await?;
    let servers = Servers::read(database, &installation.keys.config).await?;
    providers::translate(database, installation, plan).await?;
    let conditions = database.rows("policycondition").await?;
    policies::translate(&database.rows("policy").await?, &conditions, &directory, &servers, plan);
    for admin in database.rows("admin").await? {
        if let Some(pepper) = config.value("PI_PEPPER") {
            plan.add_admin(admin.text("username"), admin.text("password"), pepper);
        } else {
            let reason = "the password hash requires PI_PEPPER; pass pi.cfg with --config";
            plan.report.entry(Kind::Administrator, admin.text("username")).mark_left_out(reason);
        }
    }
    for (table, feature, is_protective) in UNSUPPORTED_TABLES {
        let count = database.optional_rows(table).await?.len();
        if count > 0 {
            let reason = format!("{feature} cannot be migrated ({count} found)");
            plan.report.entry(Kind::Feature, table).mark_left_out(reason).weakens_security = is_protective;
        }
    }
    tokens::read(database, installation, &directory, &servers, plan).await?;
    dynamic_addresses::add_policies(plan);
    Ok(())
}

fn read_setting(row: &Row, installation: &mut Installation, plan: &mut Plan) {
    let (key, stored, is_secret) = (row.text("Key"), row.text("Value"), row.text("Type") == "password");
    let value = if is_secret {
        installation.keys.config.decrypt_joined(stored)
    } else {
        Some(Zeroizing::new(stored.to_owned()))
    };
    let Some(value) = value else {
        plan.report.entry(Kind::Setting, key).mark_left_out("the value cannot be decrypted");
        return;
    };
    let find = |list: &'static str| {
        list.split(' ').map(|name| name.split_once('>').unwrap_or((name, name))).find(|(old, _)| *old == key)
    };
    if let Some((_, name)) = find(SWITCHES) {
        plan.add_setting(name, if is_true(&value) { "True" } else { "False" }, false);
    } else if let Some((_, name)) = find(SETTINGS) {
        plan.add_setting(name, &value, is_secret);
    } else if !value.is_empty() && !matches!(key, "__timestamp__" | "sms.identifier" | "email.identifier") {
        plan.report.entry(Kind::Setting, key).mark_left_out("the setting has no equivalent");
    }
    installation.config.insert(key.to_owned(), value);
}
