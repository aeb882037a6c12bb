//! Every setting, with its key, type, range and default.
//!
//! The table drives reading, validation, the doctor, the form and the reference.
//!
//! Settings are stored as strings. A stored value that is invalid is read as its row's safe choice.

use super::spec::{Spec, row};
use super::value_type::OnWords::{Any, ExactlyTrue, True};
use super::value_type::ValueType::{self, Duration, Number, Secret, Switch, Text, Unused};
use super::{Settings, formats, protection, user_lookup};
use crate::algo::hotp::WINDOW_MAX;
use crate::settings::branding::{HIDE_CHECKLIST_KEY, NAME_KEY};

const SWITCH: ValueType = Switch(Any);
const COUNT: ValueType = Number(0, u32::MAX as i64);
const POSITIVE: ValueType = Number(1, u32::MAX as i64);
const WINDOW: ValueType = Number(1, WINDOW_MAX.cast_signed());
/// These limits cannot be disabled, because every counted item takes up storage.
const USER_LIMIT: ValueType = Number(1, 1000);
const DURATION: ValueType = Duration(0, u64::MAX);
const UP_TO_A_WEEK: ValueType = Duration(1, 7 * 86_400);

/// Rows that each cover a family of keys.
pub(super) const TYPE_VALIDITY: &str = "<Type>ChallengeValidityTime";
pub(super) const TYPE_PROMPT: &str = "<TYPE>_CHALLENGE_PROMPT";
pub(super) const FIRST_RESOLVER: &str = "prefer_first_resolver.<realm>";
pub(super) const ORGANIZATION: &str = "resolver_organization.<resolver>";
pub(super) const LOG_LEVEL: &str = "log_level";

/// Declares [`TABLE`]. `=> name: Type` adds a method to [`Settings`] that returns the row's effective value.
macro_rules! table {
    ($($row:expr $(=> $name:ident: $value:ty)?;)+) => {
        pub const TABLE: &[Spec] = &[$($row),+];

        impl Settings {$($(
            #[must_use]
            pub fn $name(&self) -> $value {
                self.read(&const { $row })
            }
        )?)+}
    };
}

table! {
    // Logins. Changing how a stored value of the first two is read would lock users out.
    row("PrependPin", SWITCH, "True").listed().alias("", "False").if_invalid("False") => prepends_pin: bool;
    row("splitAtSign", Switch(True), "True").alias("", "False").if_invalid("False") => split_at_sign: bool;
    row(user_lookup::PRIVACYIDEA_NAMES, SWITCH, "False") => has_privacyidea_names: bool;
    row(FIRST_RESOLVER, SWITCH, "False");
    row(ORGANIZATION, Text, "");
    row("AutoResync", SWITCH, "False") => auto_resync_enabled: bool;
    row("AutoResyncTimeout", COUNT, "240").listed() => auto_resync_timeout_seconds: u32;
    row("token.last_access", formats::LAST_ACCESS, "True") => last_access_format: &str;
    row("PassOnUserNoToken", Switch(True), "False") => allows_users_without_token: bool;
    row("PassOnUserNotFound", Switch(True), "False") => accepts_unknown_users: bool;
    row("allowSamlAttributes", Switch(ExactlyTrue), "False") => returns_saml_attributes: bool;

    // Self-service
    row("selfservice.url", formats::URL, "") => selfservice_url: &str;
    row("selfservice.language", formats::LANGUAGE, "en");
    row("selfservice.auth_expiry", DURATION, "3600").alias("0", "3600") => selfservice_session_seconds: u64;
    row("oidc.session_lifetime", Duration(60, 30 * 86_400), "28800") => oidc_session_seconds: u64;
    row("selfservice.realmbox", SWITCH, "False") => shows_realm_selector: bool;
    row("linotpPolicy.pin_c", formats::PATTERN, "[a-zA-Z]").no_fallback() => pin_letters: &str;
    row("linotpPolicy.pin_n", formats::PATTERN, "[0-9]").no_fallback() => pin_digits: &str;
    // The hyphen does not count as special, because LinOTP's pattern treats `;-_` as a range.
    row("linotpPolicy.pin_s", formats::PATTERN, "[.:,;-_<>+*!/()=?$§%&#~^]").no_fallback() => pin_symbols: &str;

    // Security
    row("security.init_resets_counter", SWITCH, "False") => init_resets_counter: bool;
    row("security.max_push_prompts", USER_LIMIT, "10").clamped() => push_prompts_max: usize;
    row("security.max_messages", USER_LIMIT, "10").clamped() => messages_max: usize;
    row("security.max_open_challenges", USER_LIMIT, "10").clamped() => open_challenges_max: usize;
    row("security.pairing_time", DURATION, "3600").alias("0", "3600") => pairing_timeout_seconds: u64;
    row(protection::SPRAYING_USERS, Number(2, 100), "20").clamped() => spraying_users: u32;
    row("protection.spraying_window", UP_TO_A_WEEK, "600") => spraying_window_seconds: u64;
    row("protection.block_time", UP_TO_A_WEEK, "900") => block_seconds: u64;
    row(protection::GATEWAYS, formats::NETWORKS, "") => trusted_gateways: &str;

    // Tokens
    row("DefaultOtpLen", Number(4, 10), "6").listed() => default_digits: u32;
    row(NAME_KEY, Text, "LinOTP") => site_name: &str;
    row("totp.timeStep", POSITIVE, "30").listed() => totp_time_step_seconds: u32;
    row("totp.hashlib", formats::HASH, "sha1") => totp_hash: &str;
    row("hotp.hashlib", formats::HASH, "sha1") => hotp_hash: &str;
    row("totp.timeShift", Number(i64::MIN, i64::MAX), "0").listed() => totp_time_shift_seconds: i64;
    row("totp.timeWindow", COUNT, "300").listed() => totp_time_window_seconds: u32;
    row("DefaultMaxFailCount", POSITIVE, "10").listed() => default_fail_count_max: u32;
    row("DefaultLockEnds", Duration(1, u64::MAX), "15m").listed() => lock_duration: Option<u64>;
    row("DefaultResetFailCount", Switch(ExactlyTrue), "True").listed().alias("", "False").if_invalid("False") => resets_fail_count: bool;
    row("DefaultCountWindow", WINDOW, "10").listed().clamped() => default_count_window: u32;
    row("DefaultSyncWindow", WINDOW, "1000").listed().clamped() => default_sync_window: u32;
    row("QRTokenOtpLen", Number(6, 12), "8").listed() => qr_digits: u32;
    row("mobile_app_protocol_id", Text, "lseqr") => app_url_scheme: &str;
    row("OcraDefaultSuite", formats::OCRA_SUITE, "OCRA-1:HOTP-SHA256-8:C-QN08").no_fallback() => ocra_suite: &str;
    row("QrOcraDefaultSuite", formats::OCRA_SUITE, "OCRA-1:HOTP-SHA256-6:C-QA64").no_fallback() => ocra_app_suite: &str;
    row("ocra.timeWindow", COUNT, "180") => ocra_time_window_seconds: u32;

    // Challenges
    row("DefaultChallengeValidityTime", POSITIVE, "120").listed() => default_validity_seconds: u32;
    row(TYPE_VALIDITY, POSITIVE, "");
    type_validity("EmailChallengeValidityTime", "600");
    row("SmsChallengeValidityTime", POSITIVE, "");
    row("Ocra2ChallengeValidityTime", POSITIVE, "");
    type_validity("QRChallengeValidityTime", "150");
    type_validity("PushChallengeValidityTime", "150");
    type_validity("FIDO2ChallengeValidityTime", "120");
    row(TYPE_PROMPT, Text, "");
    row("Ocra2MaxChallengeRequests", COUNT, "3") => ocra_wrong_answers_max: u32;
    row("OcraMaxChallengeRequests", COUNT, "3") => ocra_activation_attempts: u32;
    row("ocra2.max_check_challenge_retry", COUNT, "0") => ocra_retries_max: u32;
    row("QRMaxChallenges", COUNT, "4").listed() => qr_wrong_answers_max: u32;
    row("PushMaxChallenges", COUNT, "4").listed() => push_wrong_answers_max: u32;
    row("SMSProviderTimeout", POSITIVE, "300").listed() => sms_validity_seconds: u32;
    row("SMSBlockingTimeout", COUNT, "30").listed() => sms_cooldown_seconds: u32;
    row("EmailBlockingTimeout", COUNT, "120").listed() => email_cooldown_seconds: u32;
    row("VoiceBlockingTimeout", COUNT, "60") => voice_cooldown_seconds: u32;
    row("TransactionIdLength", Number(12, 17), "17") => transaction_id_length: u32;

    // Retention and background jobs. An invalid value never causes a deletion.
    row("undo.retention_days", Number(0, 365), "7").clamped().retention() => undo_days: u32;
    row("undo.max_changes", Number(0, 2_000_000), "200000").clamped().retention() => undo_changes_max: usize;
    row("notifications.events", formats::EVENTS, "all") => notified_events: &str;
    row("notifications.per_minute", Number(1, 60_000), "60").clamped() => notices_per_minute: u32;
    row("leavers.enabled", SWITCH, "False") => runs_leavers_job: bool;
    row("leavers.unused_after", formats::PERIOD, "0") => unused_after: Option<u64>;
    row("leavers.remove_after", formats::PERIOD, "30d").alias("", "0").if_invalid("0").retention() => remove_leavers_after: Option<u64>;
    row("audit.retention_days", formats::RETENTION, "0").retention() => audit_days_max: Option<u64>;
    row("audit.retention_rows", formats::RETENTION, "10000000").listed().alias("", "0").if_invalid("0").retention() => audit_rows_max: Option<u64>;

    // Clients, resolvers and other servers
    row("client.FORWARDED_PROXY", formats::NETWORKS, "") => trusted_proxies: Option<&str>;
    row("client.X_FORWARDED_FOR", SWITCH, "False") => trusts_x_forwarded_for: bool;
    row("client.FORWARDED", SWITCH, "False") => trusts_forwarded_header: bool;
    row("mayOverwriteClient", formats::ADDRESSES, "") => client_overriding_hosts: Option<&str>;
    row("user_lookup_cache.enabled", SWITCH, "False").listed() => caches_users: bool;
    row("user_lookup_cache.expiration", DURATION, "64800").listed() => user_cache_lifetime: u64;
    row("yubico.id", Text, "") => yubico_client_id: Option<&str>;
    row("yubico.secret", Secret, "");
    row("yubico.url", formats::YUBICO_URLS, "") => yubico_urls: Option<&str>;
    // Unlike in LinOTP, this is on by default, because those servers receive PINs and OTPs.
    row("remote.verify_ssl_certificate", SWITCH, "True") => verifies_remote_certificates: bool;
    row("RADIUS_NAS_IDENTIFIER", Text, "LinOTP").alias("", "") => radius_nas_identifier: &str;

    // Policies, the API and the cluster
    row("policy_time_zone", formats::ZONE, "UTC") => time_zone_name: &str;
    row("linotpGetotp.active", SWITCH, "False") => allows_otp_retrieval: bool;
    row("pagesize", POSITIVE, "50").clamped() => page_size: u32;
    row("errors", formats::ERROR_CODES, "") => http_error_codes: Option<&str>;
    row("license.public_key", Text, "") => license_public_key: Option<&str>;
    row(HIDE_CHECKLIST_KEY, Switch(True), "False") => hides_checklist: bool;
    row(LOG_LEVEL, formats::LOG_LEVELS, "");
    row("autopilot.leader_zone", Text, "") => leader_zone: Option<&str>;
    row("autopilot.promote_after", DURATION, "2") => promote_after_seconds: u64;
    row("autopilot.remove_dead_after", DURATION, "0") => remove_dead_after_seconds: Option<u64>;
    row("autopilot.voters_min", POSITIVE, "3") => voters_min: usize;

    // Only LinOTP's web interface reads these.
    row("FailCounterIncOnFalsePin", SWITCH, "True").listed();
    row("DefaultBlockingTimeout", COUNT, "0").listed();
    row("remote.server", Unused, "");
    row("remote.realm", Unused, "");
    row("remote.resConf", Unused, "");
    row("remote.local_checkpin", formats::ZERO_OR_ONE, "0");
    row("radius.server", Unused, "");
    row("radius.secret", Secret, "");
    row("radius.local_checkpin", formats::ZERO_OR_ONE, "0");
    row("yubico.timeout", Unused, "");
    row("Ocra2ChallengeTimeout", Unused, "");
    row("resolver_lookup_cache.enabled", SWITCH, "False").listed();
    row("resolver_lookup_cache.expiration", DURATION, "64800").listed();
    row("certificates.use_system_certificates", SWITCH, "False").listed();
}

/// A token type's own challenge lifetime. An empty value leaves it to `DefaultChallengeValidityTime`.
const fn type_validity(key: &'static str, default: &'static str) -> Spec {
    row(key, POSITIVE, default).listed().alias("", "").if_invalid("")
}
