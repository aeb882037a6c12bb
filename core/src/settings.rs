//! System settings, with LinOTP's keys, types and defaults.

mod duration;
pub(crate) mod leavers;
mod notifications;
pub mod protection;
pub mod security;
pub mod undo;
mod validate;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

pub use self::duration::parse_duration;
pub use self::validate::check;
use self::validate::is_date_format;
use crate::record::{SettingV1, SettingValue};
use crate::secret::{Keyring, Purpose, SealError, SecretText};
use crate::time_zone;
use crate::time_zone::Zone;
use crate::user::{RealmName, SettingKey};

/// Keys whose values are always encrypted, regardless of their declared type.
const ALWAYS_SECRET_KEYS: [&str; 4] =
    ["EmailProviderConfig", "SMSProviderConfig", "radius.secret", "yubico.secret"];

/// Audit rows older than this many days are removed.
const RETENTION_DAYS: &str = "audit.retention_days";
/// Approximate maximum number of audit rows to keep.
const RETENTION_ROWS: &str = "audit.retention_rows";

/// The key of the configuration's last-modified timestamp.
pub(crate) const MODIFIED_KEY: &str = "Config";

/// The realm for logins that do not specify one.
pub(crate) const DEFAULT_REALM: &str = "DefaultRealm";

/// The default duration of a token lock. Policies can override it.
const LOCK_DURATION_KEY: &str = "DefaultLockEnds";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AuditRetention {
    /// Age in days after which a row is removed; `None` means no age limit.
    pub days: Option<u64>,
    /// Maximum number of rows to keep; `None` means no limit.
    pub rows: Option<u64>,
}

/// Typed access to the stored settings. As in LinOTP, a value that cannot be parsed is treated as unset.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    entries: BTreeMap<SettingKey, Arc<SettingV1>>,
    /// The same entries, sorted primarily by key length so that lookups skip most string comparisons. This matters
    /// because each login looks up several keys.
    entries_by_key_length: Vec<(SettingKey, Arc<SettingV1>)>,
    /// Cached, because most logins need it.
    default_realm: Option<RealmName>,
}

/// Whether and how precisely login times are recorded (`token.last_access`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LastAccess<'a> {
    Off,
    Exact,
    /// Times are truncated to the precision of this strftime format.
    Coarse(&'a str),
}

/// Strips the optional `linotp.` prefix from a key.
#[must_use]
pub fn stored_key(key: &str) -> &str {
    key.strip_prefix("linotp.").unwrap_or(key)
}

/// Returns true if this key's value is always encrypted.
#[must_use]
pub fn is_always_secret(key: &str) -> bool {
    let key = stored_key(key);
    ALWAYS_SECRET_KEYS.contains(&key) || key.starts_with("SecretKey.Partition.")
}

#[must_use]
pub fn stored_value<'a>(key: &str, value: &'a str) -> Cow<'a, str> {
    match stored_key(key) {
        "policy_time_zone" => time_zone::normalize(value).into(),
        "DefaultResetFailCount" if parse_switch(value) == Some(true) => "True".into(),
        _ => value.into(),
    }
}

impl Settings {
    pub fn insert(&mut self, key: SettingKey, entry: Arc<SettingV1>) {
        let is_default_realm = key.as_str() == DEFAULT_REALM;
        let position = self.position(key.as_str()).map_or_else(|free| free..free, |taken| taken..taken + 1);
        self.entries_by_key_length.splice(position, [(key.clone(), entry.clone())]);
        self.entries.insert(key, entry);
        if is_default_realm {
            self.default_realm =
                self.text(DEFAULT_REALM).filter(|name| !name.trim().is_empty()).map(RealmName::normalized);
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = (&SettingKey, &Arc<SettingV1>)> {
        self.entries.iter()
    }

    /// Looks up an entry, with or without the `linotp.` prefix.
    #[must_use]
    pub fn entry(&self, key: &str) -> Option<&Arc<SettingV1>> {
        self.entries_by_key_length.get(self.position(stored_key(key)).ok()?).map(|(_, entry)| entry)
    }

    fn position(&self, key: &str) -> Result<usize, usize> {
        self.entries_by_key_length
            .binary_search_by(|(known, _)| (known.as_str().len(), known.as_str()).cmp(&(key.len(), key)))
    }

    /// Returns a plaintext value, or `None` if the entry is missing or encrypted.
    #[must_use]
    pub fn text(&self, key: &str) -> Option<&str> {
        match &self.entry(key)?.value {
            SettingValue::Plain(text) => Some(text),
            SettingValue::Secret(_) => None,
        }
    }

    /// Returns a value, decrypting it if necessary.
    pub fn decrypted_value(&self, key: &str, keyring: &Keyring) -> Result<Option<SecretText>, SealError> {
        let Some(entry) = self.entry(key) else { return Ok(None) };
        match &entry.value {
            SettingValue::Plain(text) => Ok(Some(SecretText::from(&**text))),
            SettingValue::Secret(sealed) => {
                let plaintext = keyring.open(Purpose::Setting, stored_key(key), sealed)?;
                Ok(Some(SecretText::new(String::from_utf8_lossy(&plaintext).into_owned())))
            }
        }
    }

    /// Returns a numeric setting, or `fallback` if it is missing or invalid.
    #[must_use]
    pub fn number(&self, key: &str, fallback: u32) -> u32 {
        self.text(key).and_then(|text| text.trim().parse().ok()).unwrap_or(fallback)
    }

    /// Returns a boolean setting. `true`, `1`, `yes` and `on` are true, ignoring case.
    #[must_use]
    pub fn flag(&self, key: &str, fallback: bool) -> bool {
        self.text(key).map_or(fallback, |text| {
            let text = text.trim();
            ["true", "1", "yes", "on"].iter().any(|word| text.eq_ignore_ascii_case(word))
        })
    }

    /// Returns a duration in seconds, or `fallback` if it is missing or invalid.
    #[must_use]
    pub fn seconds(&self, key: &str, fallback: u64) -> u64 {
        self.text(key).and_then(parse_duration).unwrap_or(fallback)
    }

    /// Returns a boolean setting that is enabled only by the word `true` (case-insensitive), not by `1` or `yes`.
    fn strict_flag(&self, key: &str, fallback: bool) -> bool {
        self.text(key).map_or(fallback, |text| text.trim().eq_ignore_ascii_case("true"))
    }
}

impl Settings {
    /// `DefaultMaxFailCount`: the failed login limit for new tokens.
    #[must_use]
    pub fn default_fail_count_max(&self) -> u32 {
        self.number("DefaultMaxFailCount", 10)
    }

    /// `DefaultLockEnds`: the default duration of a token's first lock in seconds, or `None` to stay locked until a
    /// reset.
    #[must_use]
    pub fn lock_duration(&self) -> Option<u64> {
        Some(self.seconds(LOCK_DURATION_KEY, 0)).filter(|seconds| *seconds > 0)
    }

    /// `DefaultCountWindow`: the look-ahead window for new tokens.
    #[must_use]
    pub fn default_count_window(&self) -> u32 {
        self.number("DefaultCountWindow", 10)
    }

    /// `DefaultSyncWindow`: the resync window for new tokens.
    #[must_use]
    pub fn default_sync_window(&self) -> u32 {
        self.number("DefaultSyncWindow", 1000)
    }

    /// `DefaultOtpLen`: the OTP length for new tokens.
    #[must_use]
    pub fn default_digits(&self) -> u32 {
        self.number("DefaultOtpLen", 6)
    }

    /// `DefaultResetFailCount`: if set to `True`, manually incrementing a token's counter resets its fail counter.
    #[must_use]
    pub fn resets_fail_count(&self) -> bool {
        self.text("DefaultResetFailCount") == Some("True")
    }

    /// Returns the challenge lifetime from `<Type>ChallengeValidityTime`, falling back to
    /// `DefaultChallengeValidityTime`.
    ///
    /// The token type in the setting's name is tried in three forms: as given, in uppercase and in lowercase. The last
    /// match wins.
    #[must_use]
    pub fn challenge_validity_seconds(&self, token_type: &str) -> u32 {
        let mut seconds = self.number("DefaultChallengeValidityTime", 120);
        for spelling in [token_type.to_owned(), token_type.to_uppercase(), token_type.to_lowercase()] {
            seconds = self.number(&format!("{spelling}ChallengeValidityTime"), seconds);
        }
        seconds
    }

    /// `PrependPin`: whether the PIN precedes the OTP.
    #[must_use]
    pub fn prepends_pin(&self) -> bool {
        self.flag("PrependPin", true)
    }

    /// `AutoResync`: whether two consecutive OTPs beyond the look-ahead window resynchronize a token.
    #[must_use]
    pub fn auto_resync_enabled(&self) -> bool {
        self.flag("AutoResync", false)
    }

    /// `AutoResyncTimeout`: the maximum number of seconds between the two OTPs of an automatic HOTP resync.
    #[must_use]
    pub fn auto_resync_timeout_seconds(&self) -> u32 {
        self.number("AutoResyncTimeout", 300)
    }

    /// `TransactionIdLength`: the number of digits in a transaction ID. Issuing a challenge fails unless the value is
    /// between 12 and 17.
    #[must_use]
    pub fn transaction_id_length(&self) -> u32 {
        self.number("TransactionIdLength", 17)
    }

    /// `hotp.hashlib`: the default hash for HOTP tokens.
    #[must_use]
    pub fn hotp_hash(&self) -> &str {
        self.text("hotp.hashlib").unwrap_or("sha1")
    }

    #[must_use]
    pub fn totp_hash(&self) -> &str {
        self.text("totp.hashlib").unwrap_or("sha1")
    }

    #[must_use]
    pub fn totp_time_step_seconds(&self) -> u32 {
        self.number("totp.timeStep", 30)
    }

    /// `totp.timeWindow`: the time window for new tokens, in seconds. Informational only.
    #[must_use]
    pub fn totp_time_window_seconds(&self) -> u32 {
        self.number("totp.timeWindow", 180)
    }

    #[must_use]
    pub fn totp_time_shift_seconds(&self) -> i64 {
        self.text("totp.timeShift").and_then(|text| text.trim().parse().ok()).unwrap_or(0)
    }

    /// `token.last_access`: whether login times are recorded.
    #[must_use]
    pub fn last_access(&self) -> LastAccess<'_> {
        match self.text("token.last_access") {
            None => LastAccess::Off,
            Some(text) => match parse_switch(text) {
                Some(true) => LastAccess::Exact,
                Some(false) => LastAccess::Off,
                None if is_date_format(text) => LastAccess::Coarse(text),
                None => LastAccess::Off,
            },
        }
    }

    /// `DefaultRealm`: the realm for logins that do not specify one.
    #[must_use]
    pub fn default_realm(&self) -> Option<RealmName> {
        self.default_realm.clone()
    }

    /// `splitAtSign`: whether logins are parsed as `user@realm`.
    #[must_use]
    pub fn split_at_sign(&self) -> bool {
        self.strict_flag("splitAtSign", true)
    }

    /// `PassOnUserNotFound`: whether unknown users are accepted.
    #[must_use]
    pub fn accepts_unknown_users(&self) -> bool {
        self.strict_flag("PassOnUserNotFound", false)
    }

    /// `PassOnUserNoToken`: whether users without a token are accepted.
    #[must_use]
    pub fn allows_users_without_token(&self) -> bool {
        self.strict_flag("PassOnUserNoToken", false)
    }

    /// `user_lookup_cache.expiration`: the cache lifetime in seconds, or `None` if `user_lookup_cache.enabled` is off.
    #[must_use]
    pub fn user_cache_seconds(&self) -> Option<u64> {
        self.cache_seconds("user_lookup_cache")
    }

    fn cache_seconds(&self, cache: &str) -> Option<u64> {
        let enabled = self.flag(&format!("{cache}.enabled"), false);
        enabled.then(|| self.seconds(&format!("{cache}.expiration"), 129_600))
    }

    /// `client.X_FORWARDED_FOR`: whether to trust a proxy's `X-Forwarded-For` header.
    #[must_use]
    pub fn trusts_x_forwarded_for(&self) -> bool {
        self.flag("client.X_FORWARDED_FOR", false)
    }

    /// `client.FORWARDED`: whether to trust a proxy's `Forwarded` header (RFC 7239).
    #[must_use]
    pub fn trusts_forwarded_header(&self) -> bool {
        self.flag("client.FORWARDED", false)
    }

    /// `policy_time_zone`: the time zone for policy time conditions. Defaults to UTC.
    #[must_use]
    pub fn policy_time_zone(&self) -> Zone {
        self.text("policy_time_zone").and_then(Zone::parse).unwrap_or_default()
    }

    /// `policy_action_validation`: whether a policy's actions are validated when it is saved.
    #[must_use]
    pub fn validates_policy_actions(&self) -> bool {
        self.flag("policy_action_validation", false)
    }

    /// `audit.retention_days` and `audit.retention_rows`: audit log retention. Unlimited by default.
    #[must_use]
    pub fn audit_retention(&self) -> AuditRetention {
        let limit = |key| self.text(key).and_then(parse_retention).filter(|limit| *limit > 0);
        AuditRetention { days: limit(RETENTION_DAYS), rows: limit(RETENTION_ROWS) }
    }

    /// `remote.verify_ssl_certificate`: whether to verify server certificates for remote tokens. Unlike in LinOTP,
    /// this is on by default, because those servers receive PINs and OTPs.
    #[must_use]
    pub fn verifies_remote_certificates(&self) -> bool {
        self.flag("remote.verify_ssl_certificate", true)
    }

    /// `site_name`: the issuer that apps show for a token unless a policy overrides it.
    #[must_use]
    pub fn site_name(&self) -> &str {
        self.text("site_name").map(str::trim).filter(|name| !name.is_empty()).unwrap_or("LinOTP")
    }

    /// `RADIUS_NAS_IDENTIFIER`: how the cluster identifies itself to RADIUS servers.
    #[must_use]
    pub fn radius_nas_identifier(&self) -> &str {
        self.text("RADIUS_NAS_IDENTIFIER").unwrap_or("LinOTP")
    }

    /// `RADIUS_REQUIRE_MESSAGE_AUTHENTICATOR`: whether all replies from RADIUS servers need a Message-Authenticator.
    #[must_use]
    pub fn requires_message_authenticator(&self) -> bool {
        self.text("RADIUS_REQUIRE_MESSAGE_AUTHENTICATOR").is_some_and(|word| parse_auto(word) != Some(false))
    }

    /// `linotpGetotp.active`: whether administrators can fetch future OTPs.
    #[must_use]
    pub fn allows_otp_retrieval(&self) -> bool {
        self.flag("linotpGetotp.active", false)
    }

    /// `selfservice.auth_expiry`: the lifetime of a user session, in seconds.
    #[must_use]
    pub fn selfservice_session_seconds(&self) -> u64 {
        Some(self.seconds("selfservice.auth_expiry", 0)).filter(|seconds| *seconds > 0).unwrap_or(3600)
    }

    /// `selfservice.url`: the cluster's public base URL, without the portal path.
    #[must_use]
    pub fn selfservice_base_url(&self) -> Option<&str> {
        let url = self.text("selfservice.url")?.trim().trim_end_matches('/');
        Some(url.strip_suffix("/selfservice").unwrap_or(url)).filter(|url| !url.is_empty())
    }

    /// `pagesize`: the number of rows per page in token lists.
    #[must_use]
    pub fn page_size(&self) -> u32 {
        self.number("pagesize", 50)
    }
}

/// Parses a retention limit. An empty value means no limit.
fn parse_retention(text: &str) -> Option<u64> {
    let text = text.trim();
    if text.is_empty() { Some(0) } else { text.parse().ok() }
}

/// Parses a boolean request parameter.
#[must_use]
pub fn parse_bool(text: &str) -> Option<bool> {
    match text.trim().to_ascii_lowercase().as_str() {
        "1" | "yes" | "true" => Some(true),
        "0" | "no" | "false" => Some(false),
        _ => None,
    }
}

/// Like [`parse_bool`], but also accepts `on` and `off`, as settings do.
pub(crate) fn parse_switch(text: &str) -> Option<bool> {
    match text.trim().to_ascii_lowercase().as_str() {
        "on" => Some(true),
        "off" => Some(false),
        other => parse_bool(other),
    }
}

/// Returns `Some(true)` if the option is enabled, `Some(false)` if it is `auto` or empty, and `None` otherwise.
pub(crate) fn parse_auto(text: &str) -> Option<bool> {
    if text.trim().is_empty() || text.trim().eq_ignore_ascii_case("auto") {
        return Some(false);
    }
    parse_switch(text).filter(|always| *always)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(entries: &[(&str, &str)]) -> Settings {
        let mut settings = Settings::default();
        for (key, value) in entries {
            let value = SettingValue::Plain((*value).into());
            let entry = SettingV1 { value, kind: "".into(), description: "".into() };
            settings.insert(SettingKey::from(stored_key(key)), Arc::new(entry));
        }
        settings
    }

    #[test]
    fn audit_retention_is_unlimited_by_default() {
        assert_eq!(settings(&[]).audit_retention(), AuditRetention { days: None, rows: None });
        let both = settings(&[("linotp.audit.retention_days", " 90 "), ("audit.retention_rows", "1000000")]);
        assert_eq!(both.audit_retention(), AuditRetention { days: Some(90), rows: Some(1_000_000) });
        for off in ["0", "", "ninety", "-1", "1.5"] {
            assert_eq!(settings(&[("audit.retention_days", off)]).audit_retention().days, None, "{off}");
        }
        for (value, good) in [("0", true), ("", true), ("365", true), ("-1", false), ("1d", false)] {
            assert_eq!(check("linotp.audit.retention_days", value).is_ok(), good, "{value}");
            assert_eq!(check("audit.retention_rows", value).is_ok(), good, "{value}");
        }
    }

    #[test]
    fn missing_keys_use_defaults() {
        let none = Settings::default();
        assert_eq!(none.default_fail_count_max(), 10);
        assert_eq!(none.default_count_window(), 10);
        assert_eq!(none.default_sync_window(), 1000);
        assert_eq!(none.default_digits(), 6);
        assert!(!none.resets_fail_count());
        assert_eq!(none.challenge_validity_seconds("Email"), 120);
        assert!(none.prepends_pin());
        assert!(!none.auto_resync_enabled());
        assert_eq!(none.auto_resync_timeout_seconds(), 300);
        assert_eq!(none.transaction_id_length(), 17);
        assert_eq!((none.totp_time_step_seconds(), none.totp_time_window_seconds()), (30, 180));
        assert_eq!(none.totp_time_shift_seconds(), 0);
        assert_eq!((none.hotp_hash(), none.totp_hash()), ("sha1", "sha1"));
        assert_eq!(none.last_access(), LastAccess::Off);
        assert_eq!(none.default_realm(), None);
        assert!(none.split_at_sign());
        assert!(!none.accepts_unknown_users() && !none.allows_users_without_token());
        assert_eq!(none.user_cache_seconds(), None);
        assert_eq!(none.page_size(), 50);
    }

    #[test]
    fn linotp_key_prefix_is_optional() {
        let stored = settings(&[("linotp.DefaultOtpLen", "8")]);
        assert_eq!(stored.text("DefaultOtpLen"), Some("8"));
        assert_eq!(stored.text("linotp.DefaultOtpLen"), Some("8"));
        assert_eq!(stored.default_digits(), 8);
        assert_eq!(stored.text("defaultotplen"), None);
    }

    #[test]
    fn challenge_validity_uses_last_matching_key() {
        let stored =
            settings(&[("DefaultChallengeValidityTime", "60"), ("EmailChallengeValidityTime", "600")]);
        assert_eq!(stored.challenge_validity_seconds("Email"), 600);
        assert_eq!(stored.challenge_validity_seconds("Sms"), 60);
        let both = settings(&[("EmailChallengeValidityTime", "600"), ("emailChallengeValidityTime", "7")]);
        assert_eq!(both.challenge_validity_seconds("Email"), 7);
    }

    #[test]
    fn literal_flags_accept_only_true() {
        for (value, on) in [("True", true), ("TRUE", true), ("1", false), ("yes", false), ("", false)] {
            assert_eq!(settings(&[("splitAtSign", value)]).split_at_sign(), on, "{value}");
        }
        assert!(settings(&[("DefaultResetFailCount", "True")]).resets_fail_count());
        assert!(!settings(&[("DefaultResetFailCount", "true")]).resets_fail_count());
    }

    #[test]
    fn last_access_tracking_can_be_off_exact_or_coarse() {
        for (value, expected) in [
            ("True", LastAccess::Exact),
            ("no", LastAccess::Off),
            ("on", LastAccess::Exact),
            ("off", LastAccess::Off),
            ("%Y-%m-%d", LastAccess::Coarse("%Y-%m-%d")),
            ("nonsense", LastAccess::Off),
        ] {
            assert_eq!(settings(&[("token.last_access", value)]).last_access(), expected, "{value}");
        }
    }
}
