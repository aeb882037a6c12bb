//! The system configuration.

mod conditional_update;
mod flat_table;
mod warnings;

use crate::decide::stored::settings::{mark_modified, remove_setting};
use crate::settings::masking::{mask, unmask};
use crate::settings::{
    MODIFIED_KEY, PATH_PROBLEM, branding, check, has_path, is_always_secret, needs_plaintext, stored_key,
    stored_value,
};

pub use self::conditional_update::{ChangeSettings, ListSettings, SettingChange, StoredSetting};
use self::flat_table::{display_value, value};
pub(crate) use self::flat_table::{flat_config, setting_syntax};
pub use self::warnings::is_known_key;
pub(crate) use self::warnings::{check_written_names, write_warnings};
use super::provider::{LegacyProviderKey, config_warnings};
use crate::decide::prelude::*;
use crate::decide::users::resolver::ResolverField;
use crate::record::{SettingV1, SettingValue};
use crate::settings::retired::is_retired;
use crate::time::time_zone::{WallTime, Zone};
use crate::user::SettingKey;

/// Entries managed by other calls, in addition to those that [`writable_key`] rejects.
const MANAGED_KEYS: [&str; 4] = [MODIFIED_KEY, "DefaultRealm", "license", "license_duration"];

const KEY_LEN_MAX: usize = 255;

/// Replaces a secret value in replies and audit rows.
const MASK: &str = "XXXXXXXX";

/// Parameters common to all API calls. They are never stored as settings.
const CONTROL_PARAMETERS: [&str; 5] = ["session", "httperror", "client", "csrf_token", "strict"];

/// Key prefixes that are read-only in the configuration calls, each with a hint for the error message.
const RESERVED_PREFIXES: [(&[&str], &str); 5] = [
    (
        &["useridresolver."],
        "use system/setRealm, system/changeRealmAliases or system/delRealm to change realms",
    ),
    (
        &["passwdresolver.", "ldapresolver.", "sqlresolver.", "httpresolver."],
        "use system/setResolver or system/delResolver to change resolvers",
    ),
    (&["Policy."], "use system/setPolicy or system/delPolicy to change policies"),
    (
        &["SMSProvider.", "EmailProvider.", "VoiceProvider.", "PushProvider."],
        "use system/setProvider or system/delProvider to change providers",
    ),
    (&["sql_data_model_version"], "this setting is read-only"),
];

const TIME_ZONE_KEY: &str = "policy_time_zone";

/// The settings that `system/setDefault` can change.
const DEFAULTS: [&str; 5] = [
    "DefaultMaxFailCount",
    "DefaultSyncWindow",
    "DefaultCountWindow",
    "DefaultOtpLen",
    "DefaultResetFailCount",
];

/// `system/setConfig`: sets one or more configuration entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SetConfig {
    /// Sets one entry, named by the `key` parameter.
    Single {
        key: String,
        value: Option<String>,
        /// The `type` parameter.
        kind: Option<String>,
        description: Option<String>,
    },
    /// Sets one entry per parameter. `<key>.type` and `<key>.desc` give the type and description of `<key>`.
    Bulk(BTreeMap<String, String>),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetConfigReply {
    /// The keys of the reply object. Each maps to `true`.
    pub names: Vec<String>,
    /// The current local time, if this request set the policy time zone, so that a wrong zone is easy to spot.
    pub policy_clock: Option<WallTime>,
    /// Names the entries that were stored but will not work as written.
    pub warnings: Vec<String>,
}

/// `system/setDefault`: changes the token defaults.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetDefault {
    /// All request parameters. Names are case-insensitive and unknown ones are ignored.
    pub parameters: BTreeMap<String, String>,
}

/// `system/getConfig`: returns one configuration entry or all of them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GetConfig {
    pub key: Option<String>,
    /// Whether parameters other than the control parameters were sent.
    pub has_other_parameters: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConfigView {
    /// All entries, sorted, without the `linotp.` prefix.
    All(BTreeMap<String, String>),
    /// The requested entry, with its key spelled as in the request.
    SingleEntry(String, Option<String>),
}

/// `system/delConfig`: returns a setting to its default. Unknown keys are ignored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DelConfig {
    pub key: Option<String>,
}

/// Where a value comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Caller,
    /// The value was stored before, so it is restored even if it is invalid.
    History,
}

struct Entry<'a> {
    key: &'a str,
    value: &'a str,
    kind: &'a str,
    description: &'a str,
    stored: Option<&'a SettingValue>,
}

impl Entry<'_> {
    /// A value that was stored encrypted stays encrypted, even if the client no longer requests encryption, unless
    /// Tessera could not read it then.
    fn is_secret(&self) -> bool {
        matches!(self.kind, "password" | "encrypted_data")
            || is_always_secret(self.key)
            || ResolverField::parse(self.key).is_some_and(|field| field.is_secret())
            || (matches!(self.stored, Some(SettingValue::Secret(_))) && !needs_plaintext(self.key))
    }

    /// Returns the value, masked if it is a secret.
    fn display_value(&self) -> String {
        if self.is_secret() {
            MASK.to_owned()
        } else if stored_key(self.key) == branding::LOGO_KEY {
            "(image)".to_owned()
        } else {
            mask(self.value, setting_syntax(self.key))
        }
    }

    /// Returns true if the new value of a secret is empty or is the masked value. Forms submit these when the field was
    /// not edited, so the stored secret is kept.
    fn is_unchanged_secret(&self) -> bool {
        match self.stored {
            Some(stored @ SettingValue::Secret(_)) => {
                self.value.is_empty() || self.value == display_value(self.key, stored)
            }
            Some(SettingValue::Plain(_)) | None => self.is_secret() && self.value.is_empty(),
        }
    }

    fn store(&self, cx: &mut Context<'_>, origin: Origin) -> Result<(), Stop> {
        if let Some(field) = ResolverField::parse(self.key) {
            return field.set(cx, self.value);
        }
        if let Some(part) = LegacyProviderKey::parse(self.key) {
            return part.set(cx, self.value);
        }
        let key = writable_key(self.key)?;
        if self.is_unchanged_secret() {
            return Ok(());
        }
        let stored = if let Some(SettingValue::Plain(text)) = self.stored { &**text } else { "" };
        let submitted = unmask("value", self.value, stored, setting_syntax(key))?;
        let value = stored_value(key, submitted);
        if origin == Origin::Caller {
            // Clients send back whole forms, so a stored invalid value must not block their other changes.
            if value != stored {
                check(self.key, &value).map_err(|problem| Refusal::invalid(self.key, problem))?;
                if key == "selfservice.url" && has_path(&value) {
                    return Err(Refusal::invalid(self.key, PATH_PROBLEM).into());
                }
            }
            if self.is_secret() && needs_plaintext(self.key) {
                return Err(Refusal::invalid(self.key, text!(error_setting_cannot_stored_encrypted)).into());
            }
        }
        let (value, kind) = if self.is_secret() {
            let sealed = cx.seal(Purpose::Setting, key, submitted.as_bytes())?;
            (SettingValue::Secret(sealed), "encrypted_data")
        } else {
            (SettingValue::Plain(value.into()), self.kind)
        };
        let setting = SettingV1 { value, kind: kind.into(), description: self.description.into() };
        cx.view.put(key::Setting(SettingKey::from(key)), setting);
        Ok(())
    }
}

fn writable_key(key: &str) -> Result<&str, Refusal> {
    let stored = stored_key(key);
    let reserved_prefix =
        RESERVED_PREFIXES.iter().find(|(prefixes, _)| prefixes.iter().any(|text| stored.starts_with(text)));
    let problem = if stored.is_empty() {
        text!(error_key_must_not_empty)
    } else if stored.len() > KEY_LEN_MAX {
        text!(error_key_must_not_exceed)
    } else if let Some((_, hint)) = reserved_prefix {
        (*hint).into()
    } else if is_retired(stored) {
        text!(error_setting_no_longer_exists)
    } else {
        return Ok(stored);
    };
    Err(Refusal::invalid(key.chars().take(KEY_LEN_MAX).collect::<String>(), problem))
}

impl Request for SetConfig {
    type Reply = SetConfigReply;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<SetConfigReply, Stop> {
        let names = self.store(cx, Origin::Caller)?;
        cx.audit.success = true;
        let zone =
            self.value_of(TIME_ZONE_KEY).and_then(|text| Zone::parse(&stored_value(TIME_ZONE_KEY, text)));
        let policy_clock = zone.map(|zone| zone.wall_time(cx.facts.now));
        let mut warnings = write_warnings(cx);
        let configuration = cx.view.configuration();
        for key in [Channel::Sms, Channel::Email].map(Channel::config_key) {
            let class = self.value_of(key).or_else(|| configuration.settings.text(key)).unwrap_or_default();
            warnings
                .extend(config_warnings(class, self.value_of(&format!("{key}Config")).unwrap_or_default()));
        }
        Ok(SetConfigReply { names, policy_clock, warnings })
    }
}

impl SetConfig {
    /// Stores the entries, and returns the names for the reply.
    pub(crate) fn store(&self, cx: &mut Context<'_>, origin: Origin) -> Result<Vec<String>, Stop> {
        // Secret values must be masked before they are added to the audit row, which is written even if the request is
        // rejected.
        let names = match self {
            Self::Single { key, value, kind, description } => {
                let key = required(Some(key), "key")?;
                let value = value.as_deref().ok_or(Refusal::MissingParameter("value"))?;
                let (kind, description) =
                    (kind.as_deref().unwrap_or_default(), description.as_deref().unwrap_or_default());
                let configuration = cx.view.configuration();
                let stored = configuration.settings.entry(key).map(|entry| &entry.value);
                let entry = Entry { key, value, kind, description, stored };
                entry.store(cx, origin)?;
                cx.note(&format!("{key}={}", entry.display_value()));
                vec![format!("setConfig {key}")]
            }
            Self::Bulk(parameters) => set_all(cx, parameters)?,
        };
        if !names.is_empty() {
            mark_modified(cx);
        }
        Ok(names)
    }

    fn value_of(&self, requested: &str) -> Option<&str> {
        match self {
            Self::Single { key, value, .. } => value.as_deref().filter(|_| stored_key(key) == requested),
            Self::Bulk(parameters) => {
                let mut entries = parameters.iter().filter(|(key, _)| stored_key(key) == requested);
                entries.next().map(|(_, value)| value.as_str())
            }
        }
    }
}

fn set_all(cx: &mut Context<'_>, parameters: &BTreeMap<String, String>) -> Result<Vec<String>, Stop> {
    let configuration = cx.view.configuration();
    let mut names = Vec::new();
    // Changing a connection target clears the stored password, so set passwords last.
    let is_secret = |name: &str| ResolverField::parse(name).is_some_and(|field| field.is_secret());
    let (last, first): (Vec<_>, Vec<_>) = parameters.iter().partition(|(name, _)| is_secret(name));
    for (name, value) in first.into_iter().chain(last) {
        if CONTROL_PARAMETERS.contains(&name.as_str()) {
            continue;
        }
        let is_metadata = [".type", ".desc"]
            .iter()
            .any(|suffix| name.strip_suffix(suffix).is_some_and(|key| parameters.contains_key(key)));
        if is_metadata {
            names.push(format!("setConfig {name}:{value}"));
            continue;
        }
        let metadata = |suffix: &str| parameters.get(&format!("{name}{suffix}")).map_or("", String::as_str);
        let stored = configuration.settings.entry(name).map(|entry| &entry.value);
        let entry =
            Entry { key: name, value, kind: metadata(".type"), description: metadata(".desc"), stored };
        entry.store(cx, Origin::Caller)?;
        cx.note(&format!("{name}={}", entry.display_value()));
        names.push(format!("setConfig {name}:{}", entry.display_value()));
    }
    Ok(names)
}

impl Request for SetDefault {
    /// The keys that were set, in the order of `DEFAULTS`. The API reports each as `set <key>`.
    type Reply = Vec<&'static str>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<&'static str>, Stop> {
        let configuration = cx.view.configuration();
        let mut set = Vec::new();
        for key in DEFAULTS {
            let given = self.parameters.iter().find(|(name, _)| name.eq_ignore_ascii_case(key));
            let Some((_, value)) = given else { continue };
            let stored = configuration.settings.entry(key).map(|entry| &entry.value);
            Entry { key, value, kind: "", description: "", stored }.store(cx, Origin::Caller)?;
            cx.note(&format!("{key}={value}"));
            set.push(key);
        }
        if set.is_empty() {
            return Err(Refusal::Usage(
                "DefaultMaxFailCount, DefaultSyncWindow, DefaultCountWindow, DefaultOtpLen, DefaultResetFailCount",
            )
            .into());
        }
        mark_modified(cx);
        cx.audit.success = true;
        Ok(set)
    }
}

impl Request for DelConfig {
    /// The key as spelled in the request, which the API reports as `delConfig <key>`, and a warning.
    type Reply = (String, Option<String>);
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let key = required(self.key.as_deref(), "key")?;
        cx.note(key);
        remove(cx, key)?;
        mark_modified(cx);
        cx.audit.success = true;
        let warnings = warnings::public_url_warnings(cx);
        Ok((key.to_owned(), (!warnings.is_empty()).then(|| warnings.join("; "))))
    }
}

fn remove(cx: &mut Context<'_>, key: &str) -> Result<(), Stop> {
    if let Some(field) = ResolverField::parse(key) {
        field.delete(cx)?;
    } else if let Some(part) = LegacyProviderKey::parse(key) {
        part.delete(cx)?;
    } else {
        remove_setting(cx, writable_key(key)?);
    }
    Ok(())
}

impl Request for GetConfig {
    type Reply = ConfigView;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ConfigView, Stop> {
        let configuration = cx.view.configuration();
        let reply = match self.key.as_deref().filter(|key| !key.is_empty()) {
            Some(key) => {
                cx.note(key);
                ConfigView::SingleEntry(key.to_owned(), value(&configuration, key))
            }
            None if self.has_other_parameters => return Err(Refusal::MissingParameter("key").into()),
            None => ConfigView::All(flat_config(&configuration)),
        };
        cx.audit.success = true;
        Ok(reply)
    }
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;
    use crate::configuration::Configuration;
    use crate::decide::test_state::TestState;

    fn set_entry_request(key: &str, value: &str, kind: &str) -> SetConfig {
        let (value, kind) = (Some(value.to_owned()), Some(kind.to_owned()));
        SetConfig::Single { key: key.to_owned(), value, kind, description: None }
    }

    fn bulk_request(parameters: &[(&str, &str)]) -> SetConfig {
        SetConfig::Bulk(
            parameters.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect(),
        )
    }

    fn get(state: &mut TestState, key: &str) -> Option<String> {
        match state.run(&GetConfig { key: Some(key.to_owned()), has_other_parameters: false }).unwrap() {
            ConfigView::SingleEntry(name, value) => {
                assert_eq!(name, key);
                value
            }
            ConfigView::All(_) => panic!("expected one entry, got all"),
        }
    }

    fn all(state: &mut TestState) -> BTreeMap<String, String> {
        match state.run(&GetConfig::default()).unwrap() {
            ConfigView::All(all) => all,
            ConfigView::SingleEntry(..) => panic!("expected all entries, got one"),
        }
    }

    #[test]
    fn keys_work_with_and_without_the_prefix() {
        let mut state = TestState::new();
        let reply = state.run(&set_entry_request("linotp.DefaultOtpLen", "8", ""));
        assert_eq!(reply.unwrap().names, ["setConfig linotp.DefaultOtpLen"]);
        assert_eq!(&*state.last_audit().info, "linotp.DefaultOtpLen=8");
        assert_eq!(get(&mut state, "DefaultOtpLen").as_deref(), Some("8"));
        assert_eq!(get(&mut state, "linotp.DefaultOtpLen").as_deref(), Some("8"));
        assert_eq!(Configuration::load(&state).settings.default_digits(), 8);
        let delete = |key: &str| DelConfig { key: Some(key.to_owned()) };
        assert_eq!(state.run(&delete("DefaultOtpLen")), Ok(("DefaultOtpLen".to_owned(), None)));
        assert_eq!(get(&mut state, "DefaultOtpLen").as_deref(), Some("6"));
        assert_eq!(state.run(&delete("unknown")), Ok(("unknown".to_owned(), None)));
        assert_eq!(state.run(&DelConfig::default()), Err(Refusal::MissingParameter("key")));
    }

    #[test]
    fn key_and_value_are_required() {
        let mut state = TestState::new();
        let no_value = SetConfig::Single { key: "k".to_owned(), value: None, kind: None, description: None };
        assert_eq!(state.run(&no_value), Err(Refusal::MissingParameter("value")));
        assert_eq!(state.run(&set_entry_request("", "v", "")), Err(Refusal::MissingParameter("key")));
        assert_eq!(state.run(&set_entry_request("empty", "", "")).unwrap().names, ["setConfig empty"]);
        let other = GetConfig { key: None, has_other_parameters: true };
        assert_eq!(state.run(&other), Err(Refusal::MissingParameter("key")));
    }

    /// A form sends back the masked value that it displayed, which must not overwrite the stored secret.
    #[test]
    fn resubmitting_a_masked_secret_keeps_it() {
        let mut state = TestState::with_users();
        let opened = |state: &TestState| {
            let settings = Configuration::load(state).settings;
            settings.decrypted_value("radius.secret", &state.keyring).unwrap().unwrap().expose().to_owned()
        };
        state.run(&set_entry_request("radius.secret", "", "password")).unwrap();
        assert_eq!(get(&mut state, "radius.secret"), None, "an empty secret is not stored");
        state.run(&set_entry_request("radius.secret", "hidden", "")).unwrap();
        let displayed = get(&mut state, "radius.secret").unwrap();
        for sent in [displayed.as_str(), ""] {
            state.run(&set_entry_request("radius.secret", sent, "")).unwrap();
            assert_eq!(opened(&state), "hidden");
        }
        state.run(&set_entry_request("radius.secret", "other", "")).unwrap();
        assert_eq!(opened(&state), "other");
        assert!(!state.last_audit().info.contains("other"), "the value stays secret");
    }

    #[test]
    fn bulk_reply_lists_all_parameters_and_masks_secrets() {
        let mut state = TestState::new();
        let request = bulk_request(&[
            ("DefaultOtpLen", "8"),
            ("pass", "hunter2"),
            ("pass.desc", "a password"),
            ("pass.type", "password"),
            ("lone.type", "text"),
            ("session", "abc"),
        ]);
        let reply = state.run(&request).unwrap();
        assert_eq!(
            reply.names,
            [
                "setConfig DefaultOtpLen:8",
                "setConfig lone.type:text",
                "setConfig pass:XXXXXXXX",
                "setConfig pass.desc:a password",
                "setConfig pass.type:password",
            ]
        );
        assert!(!format!("{:?}", state.last_audit()).contains("hunter2"));
        let stored = all(&mut state);
        assert!(!stored.contains_key("session") && !stored.contains_key("pass.type"));
        assert_eq!(stored["lone.type"], "text");
        let description = Configuration::load(&state).settings.entry("pass").unwrap().description.clone();
        assert_eq!(&*description, "a password");
        assert_eq!(state.run(&bulk_request(&[])), Ok(SetConfigReply::default()));
    }

    /// The test clock is at 20:30 UTC.
    #[test]
    fn setting_the_time_zone_returns_the_local_time() {
        let mut state = TestState::new();
        for (request, hour) in [
            (set_entry_request("policy_time_zone", "UTC+1", ""), 21),
            (bulk_request(&[("linotp.policy_time_zone", "CET-1CEST,M3.5.0,M10.5.0/3")]), 21),
            (set_entry_request("policy_time_zone", "EST5EDT,M3.2.0,M11.1.0", ""), 15),
        ] {
            let clock = state.run(&request).unwrap().policy_clock.unwrap();
            assert_eq!((clock.hour, clock.minute), (hour, 30), "{request:?}");
        }
        assert_eq!(state.run(&set_entry_request("other", "UTC+1", "")).unwrap().policy_clock, None);
        state.run(&set_entry_request("policy_time_zone", "UTC+1", "")).unwrap();
        assert_eq!(all(&mut state)["policy_time_zone"], "<+01>-1");
        let refusal =
            state.run(&set_entry_request("policy_time_zone", "UTC+25", "")).unwrap_err().to_string();
        assert!(refusal.contains("a time zone such as Europe/Berlin"), "{refusal}");
    }

    #[test]
    fn secrets_are_sealed_and_returned_as_ciphertext() {
        let mut state = TestState::new();
        for (key, kind) in [("a", "password"), ("linotp.b", "encrypted_data")] {
            state.run(&set_entry_request(key, "hunter2", kind)).unwrap();
            let displayed = get(&mut state, key).unwrap();
            let (nonce, ciphertext) = displayed.split_once(':').unwrap();
            assert_eq!(HEXLOWER.decode(nonce.as_bytes()).unwrap().len(), 12);
            // GCM ciphertext is as long as the plaintext, and the tag is 16 bytes.
            assert_eq!(HEXLOWER.decode(ciphertext.as_bytes()).unwrap().len(), 7 + 16);
            assert_eq!(get(&mut state, &format!("enclinotp.{}", stored_key(key))), Some(displayed));
            let configuration = Configuration::load(&state);
            let SettingValue::Secret(sealed) = &configuration.settings.entry(key).unwrap().value else {
                panic!("{key} is not sealed");
            };
            let opened = state.keyring.open(Purpose::Setting, stored_key(key), sealed).unwrap();
            assert_eq!(opened.as_slice(), b"hunter2");
        }
    }

    #[test]
    fn invalid_values_and_reserved_keys_store_nothing() {
        let mut state = TestState::new();
        let (before, long) = (all(&mut state), "k".repeat(256));
        let table = [
            ("user_lookup_cache.expiration", "never"),
            ("linotp.client.FORWARDED_PROXY", "10.0.0.0/99"),
            ("token.last_access", "sometimes"),
            ("linotp.", "v"),
            ("useridresolver.group.corp", "v"),
            ("linotp.ldapresolver.LDAPURI.a.b", "v"),
            ("linotp.ldapresolver.Nonsense.corp", "v"),
            ("Policy.p.action", "v"),
            ("SMSProvider.smsB", "HttpSMSProvider"),
            ("linotp.EmailProvider.post.Config", "{}"),
            ("VoiceProvider.calls.Timeout", "5"),
            ("PushProvider.app.Managed", "v"),
            ("sql_data_model_version", "5"),
            (&long, "v"),
        ];
        for (key, value) in table {
            for request in [set_entry_request(key, value, ""), bulk_request(&[("aaa", "1"), (key, value)])] {
                let refusal = state.run(&request);
                assert!(matches!(refusal, Err(Refusal::InvalidParameter { .. })), "{key}: {refusal:?}");
                assert_eq!(all(&mut state), before, "{key}");
            }
        }
    }

    #[test]
    fn reserved_key_error_suggests_the_correct_endpoint() {
        let mut state = TestState::new();
        state.set("sql_data_model_version", "4.0.0.0");
        for (key, named) in [
            ("useridresolver.group.corp", "system/delRealm"),
            ("Policy.p.action", "system/delPolicy"),
            ("linotp.SMSProvider.smsA", "system/delProvider"),
            ("sql_data_model_version", "read-only"),
        ] {
            for refusal in [
                state.run(&DelConfig { key: Some(key.to_owned()) }).unwrap_err(),
                state.run(&set_entry_request(key, "v", "")).unwrap_err(),
            ] {
                assert!(refusal.to_string().contains(named), "{key}: {refusal}");
            }
        }
        assert_eq!(get(&mut state, "sql_data_model_version").as_deref(), Some("4.0.0.0"));
    }

    #[test]
    fn set_default_parameter_names_are_case_insensitive() {
        let mut state = TestState::new();
        let set = |names: &[(&str, &str)]| SetDefault {
            parameters: names.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect(),
        };
        let reply = state.run(&set(&[("DEFAULTOTPLEN", "8"), ("defaultmaxfailcount", "5"), ("other", "1")]));
        assert_eq!(reply, Ok(vec!["DefaultMaxFailCount", "DefaultOtpLen"]));
        assert_eq!(get(&mut state, "DefaultOtpLen").as_deref(), Some("8"));
        assert_eq!(get(&mut state, "DefaultMaxFailCount").as_deref(), Some("5"));
        assert!(matches!(state.run(&set(&[("other", "1")])), Err(Refusal::Usage(_))));
    }
}
