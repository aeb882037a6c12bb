//! LinOTP's settings, which come from its database, its configuration file and its built-in defaults.

use std::collections::BTreeSet;

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};
use tessera_client::Secret;
use tessera_core::settings::{self, is_off};

use crate::database::is_true;
use crate::installation::Installation;
use crate::plan::{KEY_PAIR_FINGERPRINT, Plan, ResolverDefinition, Setting, is_key_pair_setting};
use crate::policies::{decides_logins, is_only_for_tokenless_users};
use crate::report::{Direction, Kind, Logins};
use crate::server_config::ServerConfig;

/// First segments of keys that are not migrated as settings, because they are migrated as something else or are
/// LinOTP's own bookkeeping.
const NON_SETTING_PREFIXES: &str = "Policy Provider SMSProvider SMSProviderConfig EmailProvider EmailProviderConfig \
    VoiceProvider PushProvider DefaultRealm Config sql_data_model_version welcome_screen \
    utf8_conversion license policy_action_validation";

const POLICY_ENGINE: &str = "NewPolicyEvaluation";
const TRUSTED_PROXIES: &str = "TRUSTED_PROXIES";
const CLIENT_PARAMETER: &str = "GET_CLIENT_ADDRESS_FROM_POST_DATA";

/// Settings that Tessera does not read, and that either change no verdict or are reported with something else.
const HARMLESS: [&str; 9] = [
    "OATHTokenSupport",
    "root",
    "display_provider",
    "sms.sendByPin",
    "EmailProviderTimeout",
    "OcraChallengeTimeout",
    "OcraMaxChallenges",
    POLICY_ENGINE,
    "NewPolicyEvaluation.compare",
];

/// What LinOTP does without a stored value, where Tessera has another default.
const DEFAULTS: [(&str, &str); 5] = [
    ("AutoResyncTimeout", "300"),
    ("DefaultResetFailCount", "False"),
    ("PushMaxChallenges", "3"),
    ("QRMaxChallenges", "3"),
    ("SMSBlockingTimeout", "60"),
];

/// Keys of the configuration file that override the database, and Tessera's name for each.
const FILE_SETTINGS: [(&str, &str); 5] = [
    ("client.X_FORWARDED_FOR", "client.X_FORWARDED_FOR"),
    ("client.FORWARDED", "client.FORWARDED"),
    ("client.FORWARDED_PROXY", "client.FORWARDED_PROXY"),
    ("radius.nas_identifier", "RADIUS_NAS_IDENTIFIER"),
    ("RADIUS_NAS_IDENTIFIER", "RADIUS_NAS_IDENTIFIER"),
];

/// The plan must already have its policies.
pub(super) fn translate(
    installation: &Installation,
    secret_keys: &BTreeSet<String>,
    config: &ServerConfig,
    plan: &mut Plan,
) {
    for (key, value) in installation.settings_under("") {
        let group = key.split('.').next().unwrap_or(key);
        let is_resolver = group.ends_with("resolver") && settings::find(key).is_none();
        if is_resolver || NON_SETTING_PREFIXES.split(' ').any(|other| other == group) {
            continue;
        }
        plan.add_setting(key, value, secret_keys.contains(key) || is_key_pair_setting(key));
        let logins = match key {
            _ if settings::find(key).is_some() || is_key_pair_setting(key) || HARMLESS.contains(&key) => {
                continue;
            }
            "ocra.timeShift" if value == "0" => continue,
            "ocra.timeShift" => Logins::with_token_types(&["ocra2"]),
            _ => Logins::all(),
        };
        plan.report
            .entry(Kind::Setting, key)
            .note("stored, but Tessera does not use it")
            .affect(Direction::Either, logins);
    }
    if let Some((_, public_key)) = installation.settings_under("PublicKey.Partition.").next() {
        let value = Secret::new(HEXLOWER.encode(&Sha256::digest(public_key)));
        plan.settings.insert(KEY_PAIR_FINGERPRINT.to_owned(), Setting { value, is_secret: false });
    }
    add_defaults(installation, plan);
    add_file_settings(config, plan);
    report_unknown_proxies(config, plan);
    report_proxy_chains(plan);
    report_unknown_users(plan);

    let version = installation.setting("sql_data_model_version").unwrap_or_default();
    let has_new_engine = installation.setting(POLICY_ENGINE).map_or(!version.starts_with("2.9"), is_true);
    if version.starts_with("2.") && !has_new_engine {
        for policy in plan.policies.iter().filter(|policy| decides_logins(policy)) {
            plan.report
                .entry(Kind::Setting, POLICY_ENGINE)
                .note("the old server may use LinOTP's legacy policy engine, which has other rules of precedence")
                .affect(Direction::Either, Logins::under_policy(&policy.fields));
        }
    }
}

fn add_defaults(installation: &Installation, plan: &mut Plan) {
    let is_unset = |key| installation.setting(key).is_none_or(|value| value.trim().is_empty());
    for (key, value) in DEFAULTS.into_iter().filter(|(key, _)| is_unset(*key)) {
        plan.add_setting(key, value, false);
    }
    plan.report.announce_expiring_locks();
    for token_type in ["Email", "QR", "Push", "FIDO2"] {
        let key = format!("{token_type}ChallengeValidityTime");
        if installation.setting(&key).is_none() {
            let other_spelling =
                installation.settings_under("").find(|(other, _)| other.eq_ignore_ascii_case(&key));
            let general = installation.setting("DefaultChallengeValidityTime").unwrap_or("120");
            plan.add_setting(&key, other_spelling.map_or(general, |(_, value)| value), false);
        }
    }
}

fn add_file_settings(config: &ServerConfig, plan: &mut Plan) {
    for (old, new) in FILE_SETTINGS {
        if let Some(value) = config.value(old) {
            plan.add_setting(new, value, false);
        }
    }
    let proxies = config.list(TRUSTED_PROXIES).collect::<Vec<_>>().join(",");
    if !proxies.trim().is_empty() {
        // With this list, LinOTP ignores the database's values. They must not survive an invalid list either.
        plan.settings.remove("client.FORWARDED_PROXY");
        plan.add_setting("client.FORWARDED_PROXY", &proxies, false);
        plan.add_setting("client.X_FORWARDED_FOR", "True", false);
        plan.add_setting("client.FORWARDED", "False", false);
        plan.report
            .entry(Kind::Setting, TRUSTED_PROXIES)
            .translate_to("client.FORWARDED_PROXY")
            .note("also add these proxies to http.trusted_proxies on every node");
    }
    if config.value(CLIENT_PARAMETER).is_some_and(is_off)
        && plan.settings.remove("mayOverwriteClient").is_some()
    {
        plan.report
            .entry(Kind::Setting, "mayOverwriteClient")
            .translate_to("unset")
            .note(format!("had no effect, because {CLIENT_PARAMETER} is off"));
    }
}

/// Behind a proxy that Tessera does not trust, every client would get the policies for the proxy's network.
fn report_unknown_proxies(config: &ServerConfig, plan: &mut Plan) {
    let Some(key) = [TRUSTED_PROXIES, CLIENT_PARAMETER].into_iter().find(|key| config.is_unknown(key)) else {
        return;
    };
    for policy in plan.policies.iter().filter(|policy| decides_logins(policy)) {
        let logins = Logins::under_policy(&policy.fields);
        if !logins.clients.is_empty() {
            plan.report
                .entry(Kind::Setting, key)
                .mark_left_out("cannot be read from the configuration file; check http.trusted_proxies and mayOverwriteClient")
                .affect(Direction::Either, Logins { clients: Vec::new(), ..logins });
        }
    }
}

/// LinOTP takes the first address of a forwarding header. Tessera takes the last that is not a listed proxy.
fn report_proxy_chains(plan: &mut Plan) {
    if !plan.is_enabled("client.X_FORWARDED_FOR") && !plan.is_enabled("client.FORWARDED") {
        return;
    }
    for policy in plan.policies.iter().filter(|policy| decides_logins(policy)) {
        if Logins::is_client_condition(&policy.fields.client) {
            let logins = Logins {
                clients: Vec::new(),
                only_proxy_chains: true,
                only_without_token: is_only_for_tokenless_users(policy),
                ..Logins::under_policy(&policy.fields)
            };
            plan.report
                .entry(Kind::Setting, "client.FORWARDED_PROXY")
                .note("must list every proxy in front of Tessera, or clients get the policies of the unlisted proxy's network")
                .affect(Direction::Either, logins);
        }
    }
}

fn report_unknown_users(plan: &mut Plan) {
    if !plan.is_enabled("PassOnUserNotFound") {
        return;
    }
    let entry = plan.report.entry(Kind::Setting, "PassOnUserNotFound");
    entry.note("does not admit a known user who adds an unknown domain or realm");
    entry.affect(Direction::MayReject, Logins { only_unknown_realm: true, ..Logins::all() });
    for resolver in &plan.resolvers {
        if matches!(&resolver.definition, ResolverDefinition::Managed(users) if users.ignores_case) {
            entry.note("MySQL may have matched more spellings of an imported login, which this setting now admits as unknown");
            entry.affect(
                Direction::MayAccept,
                Logins { only_other_case: true, ..Logins::in_resolver(&resolver.old_name) },
            );
        }
    }
}
