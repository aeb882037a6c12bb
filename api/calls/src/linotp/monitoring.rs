//! `/monitoring`: statistics for monitoring systems. Each endpoint requires the policy action of the same name in the
//! `monitoring` scope.

use std::collections::BTreeMap;

use tessera_core::audit::search::timestamp;
use tessera_core::configuration::subscription_file::Volume;
use tessera_core::decide::reports::token_counts::{Counts, TokenStatus};
use tessera_core::decide::system::monitoring::{
    CheckEncryption, CheckLicense, CountActiveUsers, CountConfig, CountTokens, CountUsers, UserCounts,
};
use tessera_core::decide::system::subscription::Subscription;
use tessera_node::keys::key_wrap::WrapMethod;

use crate::prelude::*;

pub(crate) const REALMS: &[Param] = &[optional(
    "realms",
    Text,
    "comma-separated realms (default: all); `*` also includes tokens without a realm",
)];

fn realms(call: &Call) -> String {
    call.params.text("realms").unwrap_or_default().to_owned()
}

/// Labels the counts with the status names that the client sent.
fn label_counts(counts: &Counts, names: &[(String, Option<TokenStatus>)]) -> Members<u64> {
    let number = |status: &Option<TokenStatus>| {
        status.and_then(|status| counts.get(&status)).copied().unwrap_or_default()
    };
    Members(names.iter().map(|(name, status)| (name.clone(), number(status))).collect())
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "TokenCounts")]
struct Tokens {
    /// Totals across all realms. A token in several realms is counted once.
    #[serde(rename = "Summary")]
    summary: Members<u64>,
    #[serde(rename = "Realms")]
    realms: Members<Members<u64>>,
}

pub(crate) const TOKENS: Doc = Doc::new("Counts tokens by state and realm.", &[value::<Tokens>()]).with_params(&[
    REALMS,
    &[optional(
        "status",
        Text,
        "comma-separated states: `active`, `inactive`, `assigned`, `unassigned`, or two of them joined by `&`; \
         `total` and `total users` are always counted",
    )],
]);

pub(crate) async fn tokens(call: Call) -> Result<Reply, Failure> {
    let status = call.params.text("status").unwrap_or_default().to_owned();
    let mut names: Vec<(String, Option<TokenStatus>)> = Vec::new();
    for name in ["total", "total users"].into_iter().chain(status.split(',').map(str::trim)) {
        let parsed = TokenStatus::parse(name);
        let is_known = parsed.is_some() || TokenStatus::is_contradictory(name);
        if is_known && names.iter().all(|(known, _)| known != name) {
            names.push((name.to_owned(), parsed));
        }
    }
    let found = call.run(CountTokens { realms: realms(&call), status }).await?;
    let by_realm =
        found.realms.iter().map(|(realm, counts)| (realm.to_string(), label_counts(counts, &names)));
    Ok(reply::value(Tokens {
        summary: label_counts(&found.summary, &names),
        realms: Members(by_realm.collect()),
    }))
}

#[derive(Serialize, JsonSchema)]
struct ConfigCounts {
    /// Whether this node's configuration is up to date. The node catches up before replying.
    sync: bool,
    synctime: String,
    now: String,
    /// The number of configuration entries.
    total: usize,
    ldapresolver: usize,
    sqlresolver: usize,
    passwdresolver: usize,
    policies: usize,
    realms: usize,
    /// The number of entries that do not belong to a resolver, realm or policy.
    netto: usize,
}

pub(crate) const CONFIG: Doc = Doc::new("Counts configuration entries.", &[value::<ConfigCounts>()])
    .differs_from_linotp(
        "`total` counts the entries that `/system/getConfig` lists. The configuration is always reported \
         as in sync.",
    );

pub(crate) async fn config(call: Call) -> Result<Reply, Failure> {
    let found = call.run(CountConfig).await?;
    let now = timestamp(found.now);
    Ok(reply::value(ConfigCounts {
        sync: true,
        synctime: now.clone(),
        now,
        total: found.total,
        ldapresolver: found.ldap,
        sqlresolver: found.sql_resolvers,
        passwdresolver: found.passwd_resolvers,
        policies: found.policies,
        realms: found.realms,
        netto: found.settings,
    }))
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "StorageEncryption")]
struct Encryption {
    /// The spelling `cryptmodul` matches LinOTP.
    cryptmodul_type: &'static str,
    cryptmodul_name: &'static str,
    encryption: bool,
}

pub(crate) const STORAGE_ENCRYPTION: Doc =
    Doc::new("Checks whether secrets are encrypted at rest.", &[value::<Encryption>()])
        .differs_from_linotp("The check writes nothing.");

pub(crate) async fn storage_encryption(call: Call) -> Result<Reply, Failure> {
    let encryption = call.run(CheckEncryption).await?;
    let (cryptmodul_type, cryptmodul_name) = match call.shared.node.key_wrap_method() {
        None => ("DefaultSecurityModule", "Default"),
        Some(WrapMethod::Pkcs11) => ("Pkcs11SecurityModule", "Pkcs11"),
        Some(WrapMethod::Command) => ("CommandSecurityModule", "Command"),
    };
    Ok(reply::value(Encryption { cryptmodul_type, cryptmodul_name, encryption }))
}

pub(crate) const LICENSE: Doc = Doc::new("Shows the current subscription usage.", &[value::<JsonObject>()])
    .notes(
        "Returns `token-num`, `token-active` and `token-left`, or their `user` equivalents. Without a valid \
         subscription (none is required), `valid` is false and `message` gives the reason.",
    );

pub(crate) async fn license(call: Call) -> Result<Reply, Failure> {
    let invalid = |message: &str| {
        vec![("valid".to_owned(), Value::Bool(false)), ("message".to_owned(), message.into())]
    };
    let members = match call.run(CheckLicense).await? {
        None => invalid("license file is empty!"),
        Some(Subscription { problem: Some(message), .. }) => invalid(&message),
        Some(Subscription { volume_usage: None, .. }) => Vec::new(),
        Some(Subscription { volume_usage: Some((volume, used)), .. }) => {
            let (unit, limit) = match volume {
                Volume::Tokens(limit) => ("token", limit),
                Volume::Users(limit) => ("user", limit),
            };
            let counts = [("num", limit), ("active", used), ("left", limit.saturating_sub(used))];
            counts.map(|(name, number)| (format!("{unit}-{name}"), number.into())).into()
        }
    };
    Ok(reply::value(Members(members)))
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "UserCounts")]
struct Users {
    /// User counts by realm and resolver.
    #[serde(rename = "Realms")]
    realms: Members<BTreeMap<String, u64>>,
}

fn user_counts_by_realm(counts: UserCounts) -> Members<BTreeMap<String, u64>> {
    Members(counts.into_iter().map(|(realm, resolvers)| (realm.to_string(), resolvers)).collect())
}

pub(crate) const USERINFO: Doc =
    Doc::new("Counts users per resolver.", &[value::<Users>()]).with_params(&[REALMS]);

pub(crate) async fn userinfo(call: Call) -> Result<Reply, Failure> {
    let counts = call.run(CountUsers { realms: realms(&call) }).await?;
    Ok(reply::value(Users { realms: user_counts_by_realm(counts) }))
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ActiveUserCounts")]
struct ActiveUsers {
    /// User counts by realm and resolver.
    #[serde(rename = "Realms")]
    realms: Members<BTreeMap<String, u64>>,
    /// The number of distinct users.
    total: u64,
}

pub(crate) const ACTIVE_USERS: Doc =
    Doc::new("Counts the users who have an active token.", &[value::<ActiveUsers>()]).with_params(&[REALMS]);

pub(crate) async fn active_users(call: Call) -> Result<Reply, Failure> {
    let (numbers, total) = call.run(CountActiveUsers { realms: realms(&call) }).await?;
    Ok(reply::value(ActiveUsers { realms: user_counts_by_realm(numbers), total }))
}
