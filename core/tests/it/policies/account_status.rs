//! How the state of a directory account affects logins.

use std::sync::Arc;

use tessera_core::decide::admin_sign_in::recheck::{AdminStatus, RevalidateAdmin};
use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decide::admins::stored_session::is_live;
use tessera_core::decide::diagnosis::{Diagnose, DiagnosisReason};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::privacyidea::offline_refill::Refill;
use tessera_core::decide::login::privacyidea::{Credential, PrivacyideaCheck, TriggerChallenge};
use tessera_core::decide::login::transaction::TransactionVerdict;
use tessera_core::decide::selfservice::sign_in::{
    Credentials, ExplainedSignIn, SignIn, SignInFailure, SignInFields,
};
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::decide::system::doctor::CheckConfiguration;
use tessera_core::decide::tokens::lifecycle::Remove;
use tessera_core::decision::facts::{Answer, Question};
use tessera_core::record::{Key, Parameter, RealmV1, Record, ResolverKind, ResolverV1};
use tessera_core::resolver::resolver_name::{is_active_directory, spec};
use tessera_core::time::UnixMillis;
use tessera_core::user::account::AccountRestriction;
use tessera_core::user::{AccountStatus, ResolverSpec};

use super::site::{HOTP_CODES, Site, pin_and_otp, policy_with_action, request};
use crate::tokens::{status_request, transaction_request};

const DISABLED: AccountStatus = AccountStatus { is_disabled: true, ..AccountStatus::ENABLED };
const DISABLED_MESSAGE: &str = "the account is disabled in the directory";

fn definition(kind: ResolverKind, parameter: &str, value: &str) -> ResolverV1 {
    ResolverV1 {
        kind,
        parameters: [(parameter.into(), Parameter::Plain(value.into()))].into(),
        readonly: false,
    }
}

fn directory() -> ResolverSpec {
    spec(ResolverKind::Ldap, "ad")
}

impl Site {
    /// Configures realm `r1` and the admin realm to use Active Directory. User `carl` has token `C1`, and user `dora`
    /// has no token.
    fn with_directory() -> Self {
        let mut site = Self::new();
        let resolver = definition(ResolverKind::Ldap, "LOGINNAMEATTRIBUTE", "sAMAccountName");
        site.state.put(Key::Resolver("ad".into()), Record::Resolver(resolver.into()));
        site.set_resolvers("r1", vec![directory()]);
        site.set_resolvers("linotp_admins", vec![directory()]);
        for login in ["carl", "dora"] {
            site.add_user("ad", login, &[]);
            site.state.directory.last_mut().unwrap().resolver = directory();
        }
        site.enroll("C1", "1234", "carl", "");
        site.enable_portal();
        site
    }

    fn set_resolvers(&mut self, realm: &str, resolvers: Vec<ResolverSpec>) {
        self.state.put(Key::Realm(realm.into()), Record::Realm(RealmV1 { resolvers }.into()));
    }

    /// Sets the status of all accounts, and makes subsequent requests run as a client rather than an administrator.
    fn set_account_statuses(&mut self, account: AccountStatus) {
        self.state.caller.administrator = None;
        for user in self.state.directory.iter_mut().filter(|user| user.resolver == directory()) {
            Arc::make_mut(&mut user.entry).account = account;
        }
    }

    fn diagnose(&mut self, login: &str) -> DiagnosisReason {
        self.state.run(&Diagnose { user: UserParams::login(login), ..Diagnose::default() }).unwrap().reason
    }
}

#[test]
fn active_directory_is_recognized_by_its_attributes() {
    for (kind, parameter, value, expected) in [
        (ResolverKind::Ldap, "UIDTYPE", "objectguid", true),
        (ResolverKind::Ldap, "LOGINNAMEATTRIBUTE", "userPrincipalName", true),
        (ResolverKind::Ldap, "LDAPFILTER", "(&(samaccountname=%s)(objectClass=user))", true),
        (ResolverKind::Ldap, "LDAPFILTER", "(uid=%s)", false),
        (ResolverKind::Ldap, "UIDTYPE", "GUID", false),
        (ResolverKind::Sql, "UIDTYPE", "objectGUID", false),
    ] {
        assert_eq!(is_active_directory(&definition(kind, parameter, value)), expected, "{parameter} {value}");
    }
}

#[test]
fn blocked_login_is_audited_and_consumes_no_otp() {
    let now = Site::new().state.now;
    let until = |end| AccountStatus { expires_at: Some(end), ..AccountStatus::ENABLED };
    for (account, message, reason) in [
        (DISABLED, DISABLED_MESSAGE, DiagnosisReason::AccountDisabled),
        (until(now), "the account has expired in the directory", DiagnosisReason::AccountExpired),
    ] {
        let mut site = Site::with_directory();
        site.set_account_statuses(account);
        assert_eq!(site.check("carl", &pin_and_otp(0), false).reason(), message);
        assert_eq!(site.check_s("C1", &pin_and_otp(0)), Ok(false));
        assert_eq!((site.reason(), &*site.state.last_audit().user), (message, "carl"));
        assert_eq!((site.diagnose("carl"), site.failures("C1")), (reason, 0));
        site.set_account_statuses(until(UnixMillis(now.0 + 1)));
        assert_eq!(site.diagnose("carl"), DiagnosisReason::Ready);
        assert_eq!(site.check_s("C1", &pin_and_otp(0)), Ok(true));
    }
}

#[test]
fn login_by_serial_checks_the_owner_in_every_resolver_that_has_a_status() {
    for (kind, parameter, value) in [
        (ResolverKind::Ldap, "LOGINNAMEATTRIBUTE", "uid"),
        (ResolverKind::Sql, "Map", r#"{"account_enabled": "active"}"#),
    ] {
        let mut site = Site::new();
        site.state
            .put(Key::Resolver("staff".into()), Record::Resolver(definition(kind, parameter, value).into()));
        site.set_resolvers("r1", vec![spec(kind, "staff")]);
        site.add_user("staff", "carl", &[]);
        let carl = site.state.directory.last_mut().unwrap();
        (carl.resolver, Arc::make_mut(&mut carl.entry).account) = (spec(kind, "staff"), DISABLED);
        site.enroll("C1", "1234", "carl", "");
        assert_eq!(site.diagnose("carl"), DiagnosisReason::AccountDisabled);
        assert_eq!((site.check_s("C1", &pin_and_otp(0)), site.reason()), (Ok(false), DISABLED_MESSAGE));
    }
}

#[test]
fn the_doctor_reports_directories_whose_user_id_is_the_dn() {
    for (parameter, value, expected) in
        [("UIDTYPE", "dn", true), ("TIMEOUT", "5", true), ("UIDTYPE", "entryUUID", false)]
    {
        let mut site = Site::new();
        let resolver = definition(ResolverKind::Ldap, parameter, value);
        site.state.put(Key::Resolver("staff".into()), Record::Resolver(resolver.into()));
        let findings = site.state.run(&CheckConfiguration).unwrap();
        let is_reported =
            findings.iter().any(|finding| finding.code == "user_id_is_dn" && finding.names == ["staff"]);
        assert_eq!(is_reported, expected, "{value}");
    }
}

#[test]
fn no_token_fallbacks_do_not_admit_disabled_accounts() {
    for action in ["passthru", "passOnNoToken"] {
        let mut site = Site::with_directory();
        site.policy(policy_with_action(action)).state.set("PassOnUserNotFound", "True");
        site.check("dora", "pw-dora", true).set_account_statuses(DISABLED);
        assert_eq!(site.check("dora", "pw-dora", false).reason(), DISABLED_MESSAGE);
    }
}

#[test]
fn auth_cache_rejects_disabled_accounts() {
    let mut site = Site::with_directory();
    site.policy(policy_with_action("auth_cache=1h")).check("carl", &pin_and_otp(0), true).check(
        "carl",
        &pin_and_otp(0),
        true,
    );
    site.set_account_statuses(DISABLED);
    site.check("carl", &pin_and_otp(0), false);
}

#[test]
fn open_challenge_cannot_be_answered_or_polled() {
    let mut site = Site::with_directory();
    site.policy(policy_with_action("challenge_response=HMAC"));
    let id = site.challenge(&request("carl", "1234"));
    let poll = status_request(&id, "1234");
    for (account, succeeds) in [(DISABLED, false), (AccountStatus::ENABLED, true)] {
        site.set_account_statuses(account);
        assert_eq!(!site.state.run(&poll).unwrap().challenges.is_empty(), succeeds);
        let TransactionVerdict::Checked { verdict, .. } =
            site.state.run(&transaction_request(&id, HOTP_CODES[0])).unwrap()
        else {
            panic!("unknown")
        };
        assert_eq!(verdict.accepted(), succeeds);
    }
}

#[test]
fn privacyidea_clients_get_no_offline_codes_or_challenges() {
    let mut site = Site::with_directory();
    site.policy(policy_with_action("support_offline=hmac"));
    let login = PrivacyideaCheck {
        credential: Credential::UserOrSerial(request("carl", &pin_and_otp(0))),
        supports_offline: true,
    };
    let offline = site.state.run(&login).unwrap().offline.unwrap();
    let refill = Refill {
        serial: "C1".into(),
        refill_token: offline.refill_token,
        plugin: None,
        pass: pin_and_otp(1).as_str().into(),
    };
    site.set_account_statuses(DISABLED);
    assert!(site.state.run(&refill).unwrap().is_none());
    assert_eq!(site.reason(), DISABLED_MESSAGE);

    site.as_admin("superadmin").state.questions.clear();
    assert_eq!(site.state.run(&TriggerChallenge(request("carl", ""))).unwrap().challenge, None);
    let is_fresh = |question: &Question| matches!(question, Question::UserById { resolver, .. } if resolver.max_age.is_none_or(|age| age == 0));
    assert!(site.state.questions.iter().any(is_fresh));
    site.set_account_statuses(AccountStatus::ENABLED);
    assert!(site.state.run(&refill).unwrap().is_some());
}

#[test]
fn sessions_and_links_stop_working() {
    let mut site = Site::with_directory();
    let (link, _) = site.create_enrollment_link("dora");
    let sessions =
        [link, site.sign_in(SessionKind::Portal, "dora"), site.sign_in(SessionKind::Userservice, "dora")];
    assert!(sessions.iter().all(|session| site.is_valid_session(session)));
    site.set_account_statuses(DISABLED);
    assert!(!sessions.iter().any(|session| site.is_valid_session(session)));
    let typed =
        SignInFields { login: "dora".to_owned(), password: "pw-dora".into(), ..SignInFields::default() };
    let sign_in = SignIn { kind: SessionKind::Portal, credentials: Credentials::Password(typed) };
    assert_eq!(site.state.run(&sign_in), Ok(None));
    assert_eq!(site.reason(), DISABLED_MESSAGE);
}

#[test]
fn administrators_cannot_sign_in_or_keep_their_session() {
    let mut site = Site::with_directory();
    let login = AdminLogin { login: "dora".to_owned(), password: "pw-dora".into() };
    let admin = site.state.run(&login).unwrap().unwrap();
    let other = site.state.run(&login).unwrap().unwrap().session;
    let recheck = RevalidateAdmin {
        administrator: admin.administrator,
        session: admin.session,
        credential: String::new(),
    };
    assert!(matches!(site.state.run(&recheck), Ok(AdminStatus::Active(_))));
    site.set_account_statuses(DISABLED);
    assert_eq!(site.state.run(&recheck), Ok(AdminStatus::Inactive));
    assert!(!is_live(&site.state, &other));
    assert_eq!(site.state.run(&login), Ok(None));
    assert_eq!(site.reason(), DISABLED_MESSAGE);
}

#[test]
fn a_second_resolver_with_the_same_user_does_not_hide_the_status() {
    let mut site = Site::with_directory();
    site.add_user("res1", "carl", &[]);
    site.set_resolvers("r1", vec![directory(), crate::state::TestState::spec("res1")]);
    site.check("carl", &pin_and_otp(0), true).set_account_statuses(DISABLED);
    site.check("carl", &pin_and_otp(1), false);
}

#[test]
fn login_by_serial_needs_a_resolver_only_if_it_has_a_status() {
    let mut site = Site::with_directory();
    site.set_account_statuses(AccountStatus::ENABLED);
    site.state.unavailable_resolvers.extend([directory(), crate::state::TestState::spec("res1")]);
    assert_eq!(site.check_s("H1", &pin_and_otp(0)), Ok(true));
    assert_eq!(site.check_s("C1", &pin_and_otp(0)), Ok(false));
    site.state.unavailable_resolvers.clear();
    assert_eq!(site.check_s("C1", &pin_and_otp(0)), Ok(true));
    site.state.directory.retain(|user| user.entry.login == "eva");
    assert_eq!(["C1", "H1"].map(|serial| site.check_s(serial, &pin_and_otp(1))), [Ok(false), Ok(false)]);
}

#[test]
fn the_helpdesk_can_still_remove_the_tokens() {
    let mut site = Site::with_directory();
    site.set_account_statuses(DISABLED);
    let remove = Remove { user: UserParams::login("carl"), ..Remove::default() };
    assert_eq!(site.as_admin("superadmin").state.run(&remove).unwrap().tokens, 1);
}

#[test]
fn a_locked_account_affects_only_logins_that_use_the_password() {
    let mut site = Site::with_directory();
    site.set_account_statuses(AccountStatus {
        restriction: Some(AccountRestriction::Locked),
        ..AccountStatus::ENABLED
    });
    assert_eq!(site.check("carl", &pin_and_otp(0), true).diagnose("carl"), DiagnosisReason::Ready);
    assert_eq!(site.diagnose("dora"), DiagnosisReason::NoToken);
    site.policy(policy_with_action("otppin=1, passthru"));
    assert_eq!([site.diagnose("carl"), site.diagnose("dora")], [DiagnosisReason::AccountLocked; 2]);
    for otp in [HOTP_CODES[1], "000000"] {
        site.check("carl", &format!("guess{otp}"), false);
        assert_eq!(site.reason(), "the account is locked in the directory");
    }
}

#[test]
fn portal_explains_a_restriction_only_if_it_implies_the_password_was_correct() {
    let mut site = Site::with_directory();
    let fields =
        SignInFields { login: "dora".to_owned(), password: "other".into(), ..SignInFields::default() };
    let sign_in =
        ExplainedSignIn(SignIn { kind: SessionKind::Portal, credentials: Credentials::Password(fields) });
    site.set_account_statuses(AccountStatus::ENABLED);
    assert_eq!(site.state.run(&sign_in), Ok(Err(SignInFailure::Undisclosed)));
    site.state.questions.retain(|question| matches!(question, Question::CheckPassword { .. }));
    let password_check = site.state.questions.pop().unwrap();
    for (restriction, expected) in [
        (AccountRestriction::Locked, SignInFailure::Undisclosed),
        (AccountRestriction::LogonHours, SignInFailure::Restricted(AccountRestriction::LogonHours)),
    ] {
        site.state.answers = vec![(password_check.clone(), Answer::PasswordRefused(restriction))];
        assert_eq!(site.state.run(&sign_in), Ok(Err(expected)));
        assert_eq!(site.state.last_audit().failure_reason(), Some(restriction.reason()));
    }
}
