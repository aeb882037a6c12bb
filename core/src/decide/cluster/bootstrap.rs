//! Initializes a new cluster.

use crate::decide::admins::local_accounts::{put_admin, reject_common_password};

use super::audit_signing::generate_signing_secret;
use crate::decide::admins::session::cluster_secret;
use crate::decide::person::administrator::FIRST_OWNER;
use crate::decide::prelude::*;
use crate::decide::stored::secrets::put_cluster_secret;
use crate::decide::stored::settings::{mark_modified, set_plaintext_setting};
use crate::decide::system::applications::SetApplication;
use crate::decide::system::self_enrollment::SetSelfEnrollment;
use crate::record::{ApplicationKind, FORMAT_LEVEL, RealmV1, ResolverV1};
use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, spec};
use crate::secret::SIGNING_KEY_NAME;
use crate::secret::{Keyring, SealError};
use crate::upgrade;
use crate::user::ResolverName;

/// Name of the cluster secret that nodes decrypt to verify their cluster key.
pub const KEY_CHECK: &str = "key-check";

const KEY_CHECK_TEXT: &[u8] = b"tessera";

/// Entries that LinOTP's clients expect besides the settings.
pub(crate) const LINOTP_ENTRIES: [(&str, &str); 3] = [
    ("EmailProvider", "linotp.provider.emailprovider.SMTPEmailProvider"),
    ("SMSProvider", "smsprovider.HttpSMSProvider.HttpSMSProvider"),
    ("sql_data_model_version", "4.0.0.0"),
];

/// Creates the initial settings, the admin realm and its resolver, the first administrator, the portal's policy and the
/// cluster secrets. Does nothing if the cluster is already initialized.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bootstrap {
    /// Login and password of the first administrator.
    pub admin: Option<(String, SecretText)>,
    /// Replaces [`FORMAT_LEVEL`], for tests of a rolling upgrade.
    pub level: Option<u32>,
    /// The initial value of the `site_name` setting.
    pub site_name: Option<String>,
    /// For `tessera dev`, which starts as LinOTP does: without policies, and open to clients on its own machine.
    pub is_development: bool,
}

impl Request for Bootstrap {
    /// Whether this request initialized the cluster.
    type Reply = bool;
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        if cx.view.get(&Key::ClusterSecret(SIGNING_KEY_NAME.into())).is_some() {
            return Ok(false);
        }
        if let Some((login, password)) = &self.admin {
            reject_common_password("admin", password)?;
            put_admin(cx, login, password)?;
            cx.view.put(Key::AdminRecovery(login.as_str().into()), FIRST_OWNER);
        }
        cx.view.put(key::FormatLevel, self.level.unwrap_or(FORMAT_LEVEL));
        upgrade::skip_all(cx);
        for (key, value) in LINOTP_ENTRIES {
            set_plaintext_setting(cx, key, value);
        }
        if let Some(name) = &self.site_name {
            set_plaintext_setting(cx, "site_name", name);
        }
        let resolver = ResolverV1 { kind: ResolverKind::Sql, parameters: Default::default(), readonly: true };
        cx.view.put(key::Resolver(ResolverName::from(LOCAL_ADMIN_RESOLVER)), resolver);
        let realm = RealmV1 { resolvers: vec![spec(ResolverKind::Sql, LOCAL_ADMIN_RESOLVER)] };
        cx.view.put(key::Realm(RealmName::from(ADMIN_REALM)), realm);
        let signing_key: [u8; 32] = cx.random.bytes();
        put_cluster_secret(cx, SIGNING_KEY_NAME, &signing_key)?;
        generate_signing_secret(cx)?;
        put_cluster_secret(cx, KEY_CHECK, KEY_CHECK_TEXT)?;
        if self.is_development {
            let (kind, address) = (Some(ApplicationKind::Linotp), Some(vec!["127.0.0.0/8, ::1".to_owned()]));
            SetApplication { name: "linotp".to_owned(), kind, address, ..SetApplication::default() }
                .decide(cx)?;
        } else {
            SetSelfEnrollment { portal: true, ..SetSelfEnrollment::default() }.decide(cx)?;
        }
        mark_modified(cx);
        Ok(true)
    }
}

/// Checks that this node has the cluster key, which it needs to serve requests. Always succeeds before bootstrap.
pub fn check_key(state: &dyn StateRead, keyring: &Keyring) -> Result<(), SealError> {
    cluster_secret(state, keyring, KEY_CHECK).map(|_| ())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::admins::session::{AdminLogin as Login, signing_key};
    use crate::decide::fixtures::root_admin;
    use crate::decide::system::self_enrollment::GetSelfEnrollment;
    use crate::decide::system::settings::{ConfigView, GetConfig};
    use crate::decide::test_state::TestState;
    use crate::decision::Refusal;
    use crate::record::Record;

    fn bootstrap() -> Bootstrap {
        Bootstrap { admin: Some(("root".to_owned(), SecretText::from("toor"))), ..Bootstrap::default() }
    }

    fn settings(state: &mut TestState) -> BTreeMap<String, String> {
        match state.run(&GetConfig::default()).unwrap() {
            ConfigView::All(all) => all,
            ConfigView::SingleEntry(..) => panic!("expected all entries, got one"),
        }
    }

    #[test]
    fn the_first_administrator_can_log_in() {
        let mut state = TestState::new();
        assert_eq!(state.run(&bootstrap()), Ok(true));
        let password = SecretText::from("toor");
        let admitted = state.run(&Login { login: "root".to_owned(), password }).unwrap();
        assert_eq!(admitted.map(|admitted| admitted.administrator), Some(root_admin()));
    }

    #[test]
    fn new_cluster_has_default_settings() {
        let mut state = TestState::new();
        state.run(&bootstrap()).unwrap();
        let all = settings(&mut state);
        for (key, value) in [
            ("DefaultMaxFailCount", "10"),
            ("DefaultLockEnds", "15m"),
            ("audit.retention_rows", "10000000"),
            ("DefaultSyncWindow", "1000"),
            ("DefaultResetFailCount", "True"),
            ("AutoResyncTimeout", "240"),
            ("totp.timeWindow", "300"),
            ("EmailChallengeValidityTime", "600"),
            ("user_lookup_cache.expiration", "64800"),
            ("sql_data_model_version", "4.0.0.0"),
            ("Config", "2026-11-21 20:30:00.000000"),
            (
                "useridresolver.group.linotp_admins",
                "useridresolver.SQLIdResolver.IdResolver.LinOTP_local_admins",
            ),
        ] {
            assert_eq!(all.get(key).map(String::as_str), Some(value), "{key}");
        }
        assert!(!all.contains_key("DefaultRealm"));
    }

    #[test]
    fn a_public_url_is_all_that_the_portal_and_passkeys_need() {
        let mut state = TestState::new();
        state.run(&bootstrap()).unwrap();
        state.set("selfservice.url", "https://otp.example.com");
        let portal = state.run(&GetSelfEnrollment).unwrap();
        assert_eq!((portal.portal, portal.enabled), (true, false));
        assert_eq!(portal.passkey_domain.as_deref(), Some("otp.example.com"));
    }

    #[test]
    fn a_development_cluster_admits_its_own_machine_and_has_no_portal() {
        let mut state = TestState::new().without_callers();
        state.delete(Key::FormatLevel);
        state.run(&Bootstrap { is_development: true, ..bootstrap() }).unwrap();
        let Some(Record::Application(found)) =
            state.record(&Key::Application("linotp".into())).map(|slot| slot.record)
        else {
            panic!("no application");
        };
        assert_eq!((found.kind, found.connection.networks.len()), (ApplicationKind::Linotp, 2));
        assert!(!state.run(&GetSelfEnrollment).unwrap().portal);
    }

    #[test]
    fn bootstrap_is_idempotent() {
        let mut state = TestState::new();
        state.run(&bootstrap()).unwrap();
        let key = signing_key(&state, &state.keyring).unwrap();
        state.set("DefaultOtpLen", "8");
        let again = Bootstrap { admin: Some(("other".to_owned(), SecretText::from("x"))), ..bootstrap() };
        assert!(state.decide(&again).txn.writes.is_empty());
        assert_eq!(state.run(&again), Ok(false));
        assert_eq!(signing_key(&state, &state.keyring).unwrap(), key);
        assert_eq!(settings(&mut state)["DefaultOtpLen"], "8");
    }

    #[test]
    fn an_administrator_needs_login_and_password() {
        for (login, password) in [("", "x"), (" ", "x"), ("root", ""), ("root", "password")] {
            let mut state = TestState::new();
            let request =
                Bootstrap { admin: Some((login.to_owned(), SecretText::from(password))), ..bootstrap() };
            assert!(matches!(state.run(&request), Err(Refusal::InvalidParameter { .. })));
            assert_eq!(state.run(&Bootstrap::default()), Ok(true));
        }
    }

    #[test]
    fn detects_wrong_cluster_key() {
        let mut state = TestState::new();
        assert_eq!(check_key(&state, &state.keyring), Ok(()));
        state.run(&Bootstrap::default()).unwrap();
        assert_eq!(check_key(&state, &state.keyring), Ok(()));
        let other = Keyring::new(state.keyring.active(), &[9; 32]);
        assert_eq!(check_key(&state, &other), Err(SealError::Corrupt(other.active())));
    }
}
