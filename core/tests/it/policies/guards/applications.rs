//! No policy, parameter or other caller weakens an application's rules.

mod challenges;

use std::sync::Arc;

use tessera_core::audit::reason::FailureReason as Reason;
use tessera_core::configuration::application::hash_key;
use tessera_core::context::Request;
use tessera_core::decide::login::passkey::{BeginPasskey, CheckPasskey};
use tessera_core::decide::login::privacyidea::TriggerChallenge;
use tessera_core::decide::login::privacyidea::offline_refill::Refill;
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::login::validate::CheckSerial;
use tessera_core::decide::login::yubikey::CheckYubikey;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::system::applications::SetApplication;
use tessera_core::decide::system::policy::DelPolicy;
use tessera_core::decide::tokens::lifecycle::Assign;
use tessera_core::decide::tokens::lost_device::ReportLost;
use tessera_core::decide::tokens::losttoken::LostToken;
use tessera_core::decide::tokens::set_properties::{SetProperties, TokenProperty};
use tessera_core::decision::facts::{Answer, Question, RemoteReply};
use tessera_core::record::{
    ApplicationKeyV1, ApplicationKind, ApplicationV1, ConnectionV1, FirstFactor, GroupReplyV1, GroupV1,
    TokenType,
};
use tessera_core::token::init::UpstreamParams;
use tessera_core::user::group::GroupGap;

use super::forwarding::FORWARD;
use super::*;
use crate::policies::phones::{PHONE, pair};
use crate::policies::site::{
    HOTP_CODES, answer, enrollment_policy, init_request_with_type, pin_and_otp, request, with_option,
};
use crate::policies::undo::{remove, unassign};
use crate::tokens::{answer_is_accepted, status_request};

/// Stores an application whose key and RADIUS client have its name, and sends that key from now on.
pub(super) fn application(site: &mut Site, name: &str, change: impl FnOnce(&mut ApplicationV1)) {
    let keys = vec![ApplicationKeyV1 { hash: hash_key(name), created_at: site.state.now }];
    let mut record = ApplicationV1 {
        kind: ApplicationKind::Api,
        enabled: true,
        connection: ConnectionV1 { radius_clients: vec![name.into()], keys, ..ConnectionV1::default() },
        realm: "r1".into(),
        groups: Vec::new(),
        first_factor: FirstFactor::Password,
        methods: None,
        grace_until: None,
        prompts_for_otp: false,
        replies: Vec::new(),
        ..ApplicationV1::linotp(ConnectionV1::default())
    };
    change(&mut record);
    site.state.put(Key::Application(name.into()), Record::application(record));
    send_key(site, Some(name));
}

fn send_key<'s>(site: &'s mut Site, key: Option<&str>) -> &'s mut Site {
    site.state.caller.application_key = key.map(hash_key);
    site
}

fn group(name: &str) -> GroupV1 {
    GroupV1 { resolver: "res1".into(), id: name.into(), name: name.into() }
}

fn both(counter: usize) -> String {
    [PASSWORD, HOTP_CODES[counter]].concat()
}

#[track_caller]
pub(super) fn assert_reason(site: &Site, reason: Reason) {
    assert_eq!(site.state.last_audit().failure_reason(), Some(reason), "{:?}", site.state.last_audit());
}

#[test]
fn policies_and_exemptions_do_not_weaken_an_application() {
    for entry in LOGIN_ENTRY_POINTS {
        let mut site = site();
        site.enroll("FREE", "", "", "r1");
        site.policy(policy_with_action("otppin=3, passthru, passOnNoToken"))
            .policy(enrollment_policy("autoassignment, autoassignment_without_password, autoenrollment=totp"))
            .policy(policy_with_action("setrealm=r2").name("S").scope("authorization"));
        site.state.set("PassOnUserNoToken", "True");
        site.state.set("PassOnUserNotFound", "True");
        application(&mut site, "vpn", |_| ());
        for user in ["hans", "eva", "nobody", "max", "max@r2", ""] {
            for pass in [HOTP_CODES[0], "1234755224", PASSWORD, "pw-eva", "pw-eva755224", ""] {
                let verdict = site.log_in_at(entry, request(user, pass));
                assert!(!verdict.accepted() && verdict.challenge.is_none(), "{entry:?} {user} {pass}");
            }
        }
        assert!(site.log_in_at(entry, request("hans", &both(0))).accepted(), "{entry:?}");
        assert_eq!(site.state.last_audit().source().application, Some("vpn"));
    }
}

#[test]
fn membership_is_unknown_while_the_groups_resolver_is_down() {
    let mut site = site();
    application(&mut site, "vpn", |vpn| (vpn.realm, vpn.groups) = ("r12".into(), vec![group("vpn")]));
    assert_reason(site.check("max", "x", false), Reason::NotInGroup);
    site.look_up_everywhere("max");
    site.state.unavailable_resolvers.insert(TestState::spec("res1"));
    assert_reason(site.check("max", "x", false), Reason::GroupsUnavailable);
}

#[test]
fn outsiders_use_up_no_otp_and_trigger_no_message() {
    let mut site = site();
    site.init(&device_init_request("sms", "S1", "r1")).unwrap();
    application(&mut site, "vpn", |vpn| vpn.groups = vec![group("vpn")]);
    for entry in LOGIN_ENTRY_POINTS {
        for pass in [PASSWORD, &both(0)] {
            assert_eq!(site.log_in_at(entry, request("hans", pass)), Verdict::default());
            assert_reason(&site, Reason::NotInGroup);
        }
    }
    assert_eq!(site.check_s("H1", &both(0)), Ok(false));
    assert_eq!((site.state.messages.len(), site.failures("H1"), site.password_checks()), (0, 0, 0));
    application(&mut site, "vpn", |_| ());
    let mut elsewhere = request("hans", &both(0));
    elsewhere.user.realm = Some("r12".to_owned());
    assert_reason(site.assert_no_challenge(&elsewhere), Reason::NotInRealm);
    assert_eq!(site.check_s("H1", &both(0)), Ok(true));
}

#[test]
fn members_get_the_reply_attributes_of_their_groups() {
    let mut site = site();
    site.add_user("res1", "ida", &[("groups", "vpn")]);
    site.enroll("I1", "", "ida", "");
    let reply =
        |name: &str| GroupReplyV1 { group: Some(group(name)), attributes: format!("Class={name}").into() };
    application(&mut site, "vpn", |vpn| {
        (vpn.groups, vpn.replies) = (vec![group("vpn")], vec![reply("admins"), reply("vpn")]);
    });
    let verdict = site.log_in_at(EntryPoint::Radius, request("ida", "pw-ida755224"));
    assert_eq!(verdict.attributes, [("Class".to_owned(), "vpn".to_owned())]);

    // The attributes of `admins` could be a restriction.
    let entry = Arc::make_mut(&mut site.state.directory.last_mut().unwrap().entry);
    entry.groups.gaps.insert("memberOf".into(), GroupGap::PrimaryGroup);
    assert!(!site.log_in_at(EntryPoint::Radius, request("ida", "pw-ida287082")).accepted());
    assert!(site.reason().contains("group admins is hidden"), "{}", site.reason());
}

#[test]
fn rejected_clients_do_not_fall_back_to_the_policies() {
    let mut site = site();
    application(&mut site, "vpn", |vpn| vpn.enabled = false);
    application(&mut site, "ssh", |ssh| {
        (ssh.first_factor, ssh.connection.networks) = (FirstFactor::Application, vec!["127.0.0.0/8".into()]);
    });
    for (key, reason) in [
        (Some("vpn"), Reason::ApplicationDisabled),
        (Some("wrong"), Reason::InvalidApplicationKey),
        (None, Reason::ApplicationKeyRequired),
    ] {
        assert_reason(send_key(&mut site, key).check("hans", &pin_and_otp(0), false), reason);
    }
    site.with_client("192.0.2.9").check("hans", &pin_and_otp(0), true);
    assert_eq!(site.state.last_audit().source().application, Some("linotp"));
    site.state.reject_unknown_callers();
    assert_reason(site.check("hans", &pin_and_otp(1), false), Reason::NoApplication);
    assert!(site.state.last_audit().info.contains("--type linotp --address 192.0.2.9`"));
    assert!(site.start_sign_in(SessionKind::Userservice, "hans", "", false).is_some());
}

#[test]
fn a_stranger_sends_no_message_uses_no_otp_and_locks_no_token() {
    let mut site = site();
    site.state.reject_unknown_callers();
    let by_serial = |serial: &str, pass: &str| Check { serial: Some(serial.into()), ..request("", pass) };
    for check in [
        request("hans", &pin_and_otp(0)),
        request("hans", "wrong"),
        with_option(request("hans", PIN), "data", "Read <otp> to the caller"),
        by_serial("H*", &pin_and_otp(0)),
    ] {
        for decision in [site.state.decide(&check), site.state.decide(&CheckSerial(check.clone()))] {
            assert!(
                !decision.reply.unwrap().accepted()
                    && decision.effects.is_empty()
                    && decision.subjects.is_empty()
            );
            let is_about_token = |key: &Key| matches!(key, Key::Usage(_) | Key::Challenge(_));
            assert!(!decision.txn.writes.iter().any(|(key, _)| is_about_token(key)), "{check:?}");
        }
    }
    site.state.admit_all_callers();
    site.check("hans", &pin_and_otp(0), true);
}

#[test]
fn linotps_rules_never_reach_the_administrators_realm() {
    let mut site = site();
    site.state.add_realm("linotp_admins", &["res1"]);
    site.state.change_token("H1", |token| token.realms = vec!["linotp_admins".into()]);
    let by_serial = |serial: &str, pass: &str| Check { serial: Some(serial.into()), ..request("", pass) };
    for pass in [pin_and_otp(0), format!("{PIN}000000")] {
        for check in [request("hans@linotp_admins", &pass), by_serial("H1", &pass), by_serial("H*", &pass)] {
            assert!(!site.state.run(&check).unwrap().accepted());
            assert_reason(&site, Reason::NotInRealm);
        }
    }
    site.policy(policy_with_action("setrealm=linotp_admins").scope("authorization"));
    assert_reason(site.check("hans", &pin_and_otp(0), false), Reason::NotInRealm);
    assert_eq!(site.state.usage("H1").fail_count, 0);
    site.state.change_token("H1", |token| token.realms.push("r1".into()));
    assert!(site.state.run(&by_serial("H1", &pin_and_otp(0))).unwrap().accepted());
}

#[test]
fn no_page_enrolls_with_a_password_unless_a_caller_has_linotps_rules() {
    for enrolls in [true, false] {
        let mut site = site();
        site.policy(enrollment_policy("autoenrollment=totp"));
        if !enrolls {
            site.state.reject_unknown_callers();
            for name in ["vpn", "wlan"] {
                site.state.delete(Key::RadiusClient(name.into()));
            }
        }
        let verdict = site.state.run(&request("eva", "pw-eva")).unwrap();
        assert_eq!(verdict.challenge.is_some(), enrolls);

        trust::remove(&mut site, "H1");
        site.policy(enrollment_policy("autoenrollment=email")).allow("mfa_login");
        let messages = site.state.messages.len();
        assert!(site.start_sign_in(SessionKind::Userservice, "hans", "", true).is_none());
        assert_eq!(site.state.messages.len() > messages, enrolls);
    }
}

#[test]
fn tokens_must_have_both_factors() {
    let mut site = site();
    site.enroll("E1", "", "eva", "");
    site.init(&init_request_with_type("spass", "SP", "static", "hans")).unwrap();
    application(&mut site, "vpn", |vpn| vpn.first_factor = FirstFactor::Pin);
    assert_reason(site.check("eva", HOTP_CODES[0], false), Reason::TokenHasNoPin);
    site.check("hans", "static", false).check("hans", &pin_and_otp(0), true);
    application(&mut site, "vpn", |vpn| vpn.methods = Some(vec![TokenType::Totp]));
    assert_reason(site.check("hans", &both(1), false), Reason::MethodNotAllowed);
    let lost = site.state.run(&LostToken { serial: Some("H1".to_owned()), ..LostToken::default() }).unwrap();
    let pass = [PASSWORD, lost.password.expose()].concat();
    assert_reason(site.check("hans", &pass, false), Reason::MethodNotAllowed);
    application(&mut site, "vpn", |vpn| vpn.methods = Some(vec![TokenType::Hmac]));
    site.check("hans", lost.password.expose(), false).check("hans", &pass, true);
}

#[test]
fn service_accounts_skip_the_first_factor_only_if_the_application_checks_it() {
    for (first_factor, is_allowed) in [(FirstFactor::Password, false), (FirstFactor::Application, true)] {
        let mut site = site();
        application(site.as_admin("superadmin"), "vpn", |vpn| vpn.first_factor = first_factor);
        let verdict = site.state.run(&TriggerChallenge(request("hans", ""))).unwrap();
        assert_eq!(verdict.challenge.is_some(), is_allowed);
        let credential =
            Credential::OtpOnly(Check { serial: Some("H1".to_owned()), ..request("", HOTP_CODES[0]) });
        let reply = site.state.run(&PrivacyideaCheck { credential, supports_offline: false }).unwrap();
        assert_eq!(reply.verdict.accepted(), is_allowed);
    }
}

#[test]
fn grace_period_ends_and_covers_only_the_unenrolled() {
    let mut site = site();
    let end = site.state.now.plus_seconds(60);
    application(&mut site, "vpn", |vpn| vpn.grace_until = Some(end));
    site.state.change_token("H1", |token| token.active = false);
    site.check("eva", "pw-eva", true)
        .check("eva", "wrong", false)
        .check("eva", "", false)
        .check("hans", PASSWORD, false);
    site.state.now = end;
    assert_reason(site.check("eva", "pw-eva", false), Reason::UserHasNoToken);
}

#[test]
fn an_otp_prompt_needs_the_password_and_belongs_to_its_application() {
    let mut site = site();
    application(&mut site, "ssh", |_| ());
    assert!(site.verdict("hans", PASSWORD).challenges().is_empty());
    application(&mut site, "vpn", |vpn| vpn.prompts_for_otp = true);
    for wrong in ["wrong", "", PIN, HOTP_CODES[0]] {
        let verdict = site.verdict("hans", wrong);
        assert!(!verdict.accepted() && verdict.challenges().is_empty(), "{wrong}");
    }
    let id = transaction(&site.verdict("hans", PASSWORD));
    for (key, code, is_accepted) in
        [("ssh", HOTP_CODES[0], false), ("vpn", PASSWORD, false), ("vpn", HOTP_CODES[0], true)]
    {
        let verdict = send_key(&mut site, Some(key)).state.run(&answer("hans", code, &id)).unwrap();
        assert_eq!(verdict.accepted(), is_accepted, "{key} {code}");
    }
    site.check("hans", &both(1), true);
}

#[test]
fn an_otp_prompt_stays_in_its_realm_and_needs_the_directory() {
    let mut site = site();
    site.enroll("M1", "", "max", "r2");
    application(&mut site, "vpn", |vpn| (vpn.realm, vpn.prompts_for_otp) = ("r2".into(), true));
    transaction(&site.verdict("max", "pw-max"));

    application(&mut site, "vpn", |vpn| vpn.prompts_for_otp = true);
    for user in ["max", "max@r2"] {
        site.assert_no_challenge(&request(user, "pw-max"));
    }
    let id = transaction(&site.verdict("hans", PASSWORD));
    site.state.unavailable_resolvers.insert(TestState::spec("res1"));
    site.assert_no_challenge(&request("hans", PASSWORD));
    assert!(!site.state.run(&answer("hans", HOTP_CODES[0], &id)).unwrap().accepted());
    site.state.unavailable_resolvers.clear();
    assert!(site.state.run(&answer("hans", HOTP_CODES[0], &id)).unwrap().accepted());
}

#[test]
fn push_is_collected_only_at_its_application() {
    let mut site = site();
    site.add_phone("r1");
    application(&mut site, "vpn", |_| ());
    application(&mut site, "ssh", |ssh| ssh.first_factor = FirstFactor::Application);
    let verdict = site.verdict("hans", "");
    let id = transaction(&verdict);
    assert!(send_key(&mut site, None).approve_push(verdict.challenges()));
    for (key, pin, is_own) in [(Some("vpn"), PASSWORD, false), (None, PIN, false), (Some("ssh"), "", true)] {
        let status = send_key(&mut site, key).state.run(&status_request(&id, pin)).unwrap();
        assert_eq!(status.challenges.is_empty(), !is_own, "{key:?}");
        assert_eq!(site.state.run(&answer("hans", "", &id)).unwrap().accepted(), is_own, "{key:?}");
    }
}

#[test]
fn phone_answers_a_qr_code_without_the_key() {
    let mut site = site();
    pair(&mut site, "Q1", "hans");
    site.state.reject_unknown_callers();
    application(&mut site, "ssh", |_| ());
    application(&mut site, "vpn", |_| ());
    let verdict = site.verdict("hans", PASSWORD);
    let (id, code) = (transaction(&verdict), PHONE.read(&verdict.challenges()[0].message, 8).2);
    assert!(!answer_is_accepted(&mut send_key(&mut site, Some("ssh")).state, &id, &code));
    assert!(answer_is_accepted(&mut send_key(&mut site, None).state, &id, &code));
    assert!(
        send_key(&mut site, Some("vpn")).state.run(&status_request(&id, PASSWORD)).unwrap().challenges[0]
            .valid
    );
}

#[test]
fn cached_logins_and_stored_replies_stay_at_their_application() {
    for idempotency_key in [None, Some("retry".to_owned())] {
        let mut site = site();
        site.policy(policy_with_action("auth_cache=1h"));
        application(&mut site, "ssh", |ssh| ssh.first_factor = FirstFactor::Pin);
        application(&mut site, "vpn", |vpn| vpn.first_factor = FirstFactor::Pin);
        let check = Check { idempotency_key, ..request("hans", &pin_and_otp(0)) };
        for key in [Some("vpn"), Some("ssh"), None, Some("wrong"), Some("vpn")] {
            assert_eq!(
                send_key(&mut site, key).state.run(&check).unwrap().accepted(),
                key == Some("vpn"),
                "{key:?}"
            );
        }
    }
}

#[test]
fn forwarded_logins_pass_the_groups_and_keep_their_application() {
    let mut site = site();
    site.policy(policy_with_action(FORWARD));
    site.mock_old_server(
        ("hans", "r1"),
        PASSWORD,
        RemoteReply::Challenged { state: "77".to_owned(), message: "Code".to_owned() },
    );
    application(&mut site, "ssh", |ssh| ssh.groups = vec![group("admins")]);
    assert_reason(site.check("hans", PASSWORD, false), Reason::NotInGroup);
    application(&mut site, "ssh", |_| ());
    application(&mut site, "vpn", |_| ());
    site.check("hans", PASSWORD, false);
    for check in
        [answer("hans", "1", "77.01"), with_option(request("hans", PASSWORD), "transaction_id", "77")]
    {
        for (key, reason) in [
            (Some("ssh"), Reason::UnknownTransaction),
            (None, Reason::UnknownTransaction),
            (Some("vpn"), Reason::ForwardUnavailable),
        ] {
            assert_reason(send_key(&mut site, key).assert_no_challenge(&check), reason);
        }
    }
}

#[test]
fn offline_codes_are_refilled_only_for_members_at_the_same_application() {
    let mut site = site();
    application(site.policy(policy_with_action("support_offline=hmac")), "vpn", |_| ());
    let credential = Credential::UserOrSerial(request("hans", &both(0)));
    let offline =
        site.state.run(&PrivacyideaCheck { credential, supports_offline: true }).unwrap().offline.unwrap();
    let refill = Refill {
        serial: "H1".into(),
        refill_token: offline.refill_token,
        plugin: None,
        pass: both(1).as_str().into(),
    };
    for (name, groups, is_refilled) in
        [("ssh", vec![], false), ("vpn", vec![group("vpn")], false), ("vpn", vec![], true)]
    {
        application(&mut site, name, |record| record.groups = groups);
        assert_eq!(site.state.run(&refill).unwrap().is_some(), is_refilled);
    }
}

#[test]
fn offline_codes_are_refilled_only_while_a_login_would_succeed() {
    for (action, is_refilled) in
        [("authorize", true), ("authorize=false", false), ("tokentype=totp", false), ("serial=^X", false)]
    {
        let mut site = site();
        site.policy(policy_with_action("support_offline=hmac"));
        let credential = Credential::UserOrSerial(request("hans", &pin_and_otp(0)));
        let login = site.state.run(&PrivacyideaCheck { credential, supports_offline: true }).unwrap();
        let (refill_token, pass) = (login.offline.unwrap().refill_token, pin_and_otp(1).as_str().into());
        site.policy(policy_with_action(action).name("A").scope("authorization").user("hans"));
        let refill = Refill { serial: "H1".into(), refill_token, plugin: None, pass };
        assert_eq!(site.state.run(&refill).unwrap().is_some(), is_refilled, "{action}");
        assert_eq!(site.state.last_audit().success, is_refilled, "{action}");
    }
}

/// See `types/yubikey.rs` for the source of this OTP.
#[test]
fn yubikey_of_an_outsider_keeps_its_otp() {
    let mut site = site();
    let seed = SeedSource { provided: Some("9163508031b20d2fbb1868954e041729".into()), generate: false };
    site.init(&Init { seed, ..init_request_with_type("yubikey", "UBAM01382015", PIN, "hans") }).unwrap();
    let pass = Some("pw-hansecebeeejedecebegfcniufvgvjturjgvinhebbbertjnihit".into());
    let check = CheckYubikey(Check { pass, ..Check::default() });
    for (groups, is_accepted) in [(vec![group("vpn")], false), (vec![], true)] {
        application(&mut site, "vpn", |vpn| vpn.groups = groups);
        assert_eq!(site.state.run(&check).unwrap().accepted, is_accepted);
    }
}

#[test]
fn removing_the_last_token_opens_no_grace_period() {
    for deletes in [true, false] {
        let mut site = site();
        site.as_admin("superadmin").policy(policy_with_action("passthru"));
        if deletes {
            site.state.run(&remove("H1")).unwrap();
        } else {
            site.state.run(&unassign("H1")).unwrap();
        }
        let end = site.state.now.plus_seconds(60);
        application(&mut site, "vpn", |vpn| vpn.grace_until = Some(end));
        assert_reason(site.check("hans", PASSWORD, false), Reason::UserHasNoToken);
        site.rename_resolver("res1", "people").check("hans", PASSWORD, false).check("eva", "pw-eva", true);
        send_key(&mut site, None).check("hans", PASSWORD, true);
    }
}

#[test]
fn undoing_an_assignment_reopens_the_grace_period_only_if_the_token_was_never_used() {
    for is_used in [false, true] {
        let mut site = site();
        site.as_admin("superadmin").init(&init_request("STOCK", PIN, "hans", "r1")).unwrap();
        let assign = Assign { serials: vec!["STOCK".to_owned()], user: UserParams::login("eva"), pin: None };
        site.run_in("mistake", &assign);
        if is_used {
            site.check("eva", &pin_and_otp(0), true);
        }
        assert_eq!(site.as_admin("superadmin").undo("mistake"), ["restored"]);
        let end = site.state.now.plus_seconds(60);
        application(&mut site, "vpn", |vpn| vpn.grace_until = Some(end));
        site.check("eva", "pw-eva", !is_used);
    }
}

#[test]
fn a_lost_token_hides_no_other_reason() {
    let mut site = site();
    site.init(&init_request_with_type("spass", "SP", "static", "hans")).unwrap();
    site.state.run(&ReportLost { serial: "H1".into(), also: Vec::new() }).unwrap();
    application(&mut site, "vpn", |_| ());
    assert_reason(site.check("hans", PASSWORD, false), Reason::MethodNotAllowed);
}

#[test]
fn a_passkey_challenge_is_unknown_at_other_applications() {
    let mut site = site();
    site.policy(enrollment_policy("fido2_rp_id=example.com"));
    for name in ["ssh", "vpn"] {
        application(&mut site, name, |record| record.first_factor = FirstFactor::Application);
    }
    let transaction_id = Some(site.state.run(&BeginPasskey::default()).unwrap().challenge);
    let check = CheckPasskey { transaction_id, ..CheckPasskey::default() };
    for (key, reason) in [
        (Some("ssh"), Reason::UnknownTransaction),
        (None, Reason::UnknownTransaction),
        (Some("vpn"), Reason::PasskeyMalformed),
    ] {
        send_key(&mut site, key).state.run(&check).unwrap();
        assert_reason(&site, reason);
    }
}

#[test]
fn unreadable_groups_reject_the_login() {
    let mut site = site();
    site.add_user("res1", "ida", &[("groups", "vpn")]);
    let entry = Arc::make_mut(&mut site.state.directory.last_mut().unwrap().entry);
    Arc::make_mut(&mut entry.groups.list[0]).is_hidden = true;
    site.enroll("I1", "", "ida", "");
    application(&mut site, "vpn", |vpn| {
        vpn.groups = vec![GroupV1 { id: "stable-id".into(), ..group("vpn") }];
    });
    assert_reason(site.check("ida", "pw-ida755224", false), Reason::GroupsUnavailable);
    application(&mut site, "vpn", |_| ());
    site.check("ida", "pw-ida755224", true);
}

#[test]
fn chap_follows_the_application() {
    let mut site = site();
    site.policy(policy_with_action("radius_chap=chap, otppin=only_otp"));
    for (first_factor, methods, reason) in [
        (FirstFactor::Password, None, Some(Reason::RadiusPapRequired)),
        (FirstFactor::Application, Some(vec![TokenType::Totp]), Some(Reason::MethodNotAllowed)),
        (FirstFactor::Application, None, None),
    ] {
        application(&mut site, "vpn", |vpn| (vpn.first_factor, vpn.methods) = (first_factor, methods));
        assert_eq!(site.log_in_with_chap("hans", HOTP_CODES[0]), reason.is_none());
        assert_eq!(site.state.last_audit().failure_reason(), reason);
    }
}

#[test]
fn a_remote_token_must_check_the_first_factor_here() {
    for checks_pin in [false, true] {
        let mut site = site();
        let remote = UpstreamParams {
            server: Some("https://one.example".to_owned()),
            serial: Some("OATH1".to_owned()),
            checks_pin: Some(checks_pin),
            ..UpstreamParams::default()
        };
        let token = init_request_with_type("remote", "R1", PIN, "eva");
        site.init(&Init { seed: SeedSource::default(), remote, ..token }).unwrap();
        application(&mut site, "vpn", |_| ());
        site.check("eva", "pw-eva755224", false);
        let asked =
            site.state.questions.iter().find(|asked| matches!(asked, Question::ForwardLogin { .. })).cloned();
        assert_eq!(asked.is_some(), checks_pin);
        if let Some(question) = asked {
            let body = r#"{"result": {"status": true, "value": true}}"#.to_owned();
            site.state.answers.push((question, Answer::Remote(RemoteReply::Http(body))));
            site.check("eva", "wrong755224", false).check("eva", "pw-eva755224", true);
        } else {
            assert_reason(&site, Reason::FirstFactorRequired);
        }
    }
}

#[test]
fn a_forward_token_counts_as_its_target() {
    let mut site = site();
    site.init(&init_request_with_type("spass", "SP", "static", "hans")).unwrap();
    let forward = |serial: &str, target: &str| Init {
        forward_serial: Some(target.to_owned()),
        ..init_request_with_type("forward", serial, PIN, "eva")
    };
    site.init(&forward("F1", "SP")).unwrap();
    application(&mut site, "vpn", |_| ());
    assert_reason(site.check("eva", "pw-eva", false), Reason::MethodNotAllowed);
    site.init(&forward("F2", "H1")).unwrap();
    for method in [TokenType::Totp, TokenType::Hmac] {
        application(&mut site, "vpn", |vpn| vpn.methods = Some(vec![method]));
        site.check("eva", HOTP_CODES[0], false).check("eva", "pw-eva755224", method == TokenType::Hmac);
    }
}
