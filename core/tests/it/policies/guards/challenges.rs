//! Tests that a challenge can complete only the login that triggered it.

use tessera_core::decide::login::privacyidea::PollTransaction;
use tessera_core::decide::login::validate::CheckSerial;

use super::*;
use crate::policies::site::{HOTP_CODES, answer, pin_and_otp, request};
use crate::tokens::{answer_is_accepted, status_request};

impl Site {
    /// Returns true if a polling client would consider its login complete.
    pub(super) fn is_valid(&mut self, transaction: &str) -> bool {
        let request = status_request(transaction, PIN);
        self.state.run(&request).unwrap().challenges.iter().any(|status| status.valid)
    }
}

#[test]
fn push_confirmation_completes_only_its_own_login() {
    for entry in LOGIN_ENTRY_POINTS {
        for (thief_ip, owner_ip) in [("203.0.113.66", "198.51.100.7"), ("same", "same"), ("", "")] {
            let mut site = site();
            site.add_phone("r1");
            let thief_id =
                transaction(&site.log_in_at(entry, with_calling_station(request("hans", PIN), thief_ip)));
            let own = site.log_in_at(entry, with_calling_station(request("hans", PIN), owner_ip));
            assert!(site.approve_push(own.challenges()));
            let mut collect = |id: &str, at| {
                site.log_in_at(entry, with_calling_station(answer("hans", "", id), at)).accepted()
            };
            let own = transaction(&own);
            assert_eq!(
                [collect(&thief_id, thief_ip), collect(&own, owner_ip), collect(&own, owner_ip)],
                [false, true, false],
                "{entry:?} {thief_ip}"
            );
        }
    }
}

#[test]
fn calling_stations_sharing_a_packet_key_get_separate_logins() {
    let mut site = site();
    site.add_phone("r1");
    let packet = |station| {
        with_calling_station(Check { idempotency_key: Some("0".to_owned()), ..request("hans", PIN) }, station)
    };
    let [first, again, other] =
        ["a", "a", "b"].map(|station| transaction(&site.log_in_at(EntryPoint::Radius, packet(station))));
    assert_eq!(first, again);
    assert_ne!(first, other);
}

#[test]
fn push_prompt_and_audit_log_show_the_login_origin() {
    for entry in LOGIN_ENTRY_POINTS {
        let mut site = site();
        site.add_phone("r1");
        let verdict = site
            .with_client("192.0.2.1")
            .log_in_at(entry, with_calling_station(request("hans", PIN), "203.0.113.66"));
        assert_eq!(
            site.prompt(verdict.challenges()).unwrap().1,
            "Login request\nhans\n(203.0.113.66 via 192.0.2.1)"
        );
        assert!(site.state.last_audit().info.contains("called from 203.0.113.66"), "{entry:?}");
    }
}

#[test]
fn original_caller_can_fetch_the_push_result_from_any_address() {
    let mut site = site();
    site.add_phone("r1");
    let verdict = site.log_in_at(EntryPoint::Radius, with_calling_station(request("hans", PIN), "home"));
    assert!(site.approve_push(verdict.challenges()));
    let collect = |station| with_calling_station(answer("hans", "", &transaction(&verdict)), station);
    let mut other_client = collect("home");
    other_client.source.radius_client = Some("wlan".to_owned());
    for foreign in [collect("elsewhere"), collect(""), other_client] {
        assert!(!site.log_in_at(EntryPoint::Radius, foreign).accepted());
    }
    assert!(site.with_client("192.0.2.99").log_in_at(EntryPoint::Radius, collect("home")).accepted());
}

#[test]
fn a_challenge_is_answered_only_at_its_entry_point() {
    for opened_at in LOGIN_ENTRY_POINTS {
        let mut site = site();
        site.add_phone("r1");
        let verdict = site.log_in_at(opened_at, request("hans", PIN));
        assert!(site.approve_push(verdict.challenges()));
        let id = transaction(&verdict);
        assert_eq!(site.is_valid(&id), opened_at == EntryPoint::Validate);
        assert_eq!(
            site.state.run(&PollTransaction(id.clone())).unwrap().is_some(),
            opened_at == EntryPoint::Plugin
        );
        for entry in LOGIN_ENTRY_POINTS.into_iter().filter(|entry| *entry != opened_at) {
            assert!(!site.log_in_at(entry, answer("hans", "", &id)).accepted(), "{opened_at:?} at {entry:?}");
        }
        assert!(site.with_client("192.0.2.99").log_in_at(opened_at, answer("hans", "", &id)).accepted());
    }
}

#[test]
fn self_service_challenge_cannot_be_used_for_a_login() {
    let mut site = site();
    site.add_phone("r1");
    site.allow(RECOMMENDED_POLICY);
    let (mut session, _) = site.start_sign_in(SessionKind::Userservice, "hans", "", false).unwrap();
    let otp_id = site.request_challenge(&mut session, "H1");
    let challenge =
        site.step(&mut session, VerifyStep::Challenge, Some("P1"), None).prompt.unwrap().challenge.unwrap();
    assert!(site.prompt(challenge.tokens()).unwrap().1.starts_with("Selfservice Login Request"));
    assert!(site.approve_push(challenge.tokens()));
    let push_id = challenge.transaction_id().as_str();
    for (id, pass) in [(otp_id.as_str(), HOTP_CODES[0]), (push_id, "")] {
        for entry in LOGIN_ENTRY_POINTS {
            assert!(!site.log_in_at(entry, answer("hans", pass, id)).accepted(), "{entry:?}");
        }
        assert!(!answer_is_accepted(&mut site.state, id, pass) && !site.is_valid(id));
    }
    assert!(site.step(&mut session, VerifyStep::CollectPhoneResponse, None, None).accepted);
}

#[test]
fn request_during_cooldown_gets_its_own_id() {
    for channel in ["sms", "email"] {
        let mut site = site();
        site.add_phone("r1");
        site.init(&device_init_request(channel, "S1", "r1")).unwrap();
        site.allow(RECOMMENDED_POLICY);
        let own = site.verdict("hans", PIN);
        let (mut session, _) = site.start_sign_in(SessionKind::Portal, "hans", "", false).unwrap();
        let portal_id = site.request_challenge(&mut session, "S1");
        let login_id = transaction(&site.log_in_at(
            EntryPoint::Validate,
            Check { serial: Some("S1".to_owned()), ..request("hans", PIN) },
        ));
        assert_eq!(site.state.messages.len(), 1);
        assert!(site.approve_push(own.challenges()));
        let own = transaction(&own);
        for id in [&portal_id, &login_id, &own] {
            for step in [VerifyStep::CollectPhoneResponse, VerifyStep::Answer("x".into())] {
                assert!(!site.step(&mut session, step, None, Some(id)).accepted);
            }
        }
        assert!(!site.log_in_at(EntryPoint::Validate, answer("hans", "", &login_id)).accepted());
        assert!(site.log_in_at(EntryPoint::Validate, answer("hans", "", &own)).accepted(), "{channel}");
    }
}

#[test]
fn shared_code_completes_only_one_login() {
    for sent_by in ["sms", "email"] {
        for answered in 0..2 {
            let mut site = site();
            site.init(&device_init_request(sent_by, "S1", "r1")).unwrap();
            let ids = [(); 2].map(|()| transaction(&site.verdict("hans", PIN)));
            let code = site.received_code();
            assert!(answer_is_accepted(&mut site.state, &ids[answered], &code));
            assert!(
                !answer_is_accepted(&mut site.state, &ids[1 - answered], &code)
                    && !site.is_valid(&ids[1 - answered]),
                "{sent_by}"
            );
        }
    }
}

#[test]
fn code_without_a_transaction_does_not_complete_a_polling_login() {
    for sent_by in ["sms", "email"] {
        for requested_by_owner in [true, false] {
            let mut site = site();
            site.init(&device_init_request(sent_by, "S1", "r1")).unwrap();
            if requested_by_owner {
                site.log_in_at(EntryPoint::Radius, request("hans", PIN));
            }
            let thief_id = transaction(&site.verdict("hans", PIN));
            let full_request = request("hans", &format!("{PIN}{}", site.received_code()));
            assert!(site.log_in_at(EntryPoint::Radius, full_request).accepted());
            assert!(!site.is_valid(&thief_id), "{sent_by}");
        }
    }
}

#[test]
fn same_name_in_another_realm_cannot_authenticate_the_default_realm_user() {
    for entry in LOGIN_ENTRY_POINTS {
        let mut site = site();
        site.state.add_user("res2", "hans", "another-hans");
        site.enroll("N1", "his-pin", "hans", "r2");
        site.policy(policy_with_action("challenge_response=*"));
        let id = transaction(&site.log_in_at(entry, request("hans@r2", "his-pin")));
        assert!(
            !site
                .log_in_at(entry, with_calling_station(answer("hans", HOTP_CODES[0], &id), "elsewhere"))
                .accepted()
        );
        assert!(
            !site.with_client("198.51.100.7").log_in_at(entry, answer("hans", HOTP_CODES[0], &id)).accepted(),
            "{entry:?}"
        );
        assert!(
            site.with_client("127.0.0.1").log_in_at(entry, answer("hans", HOTP_CODES[0], &id)).accepted(),
            "the original client is accepted"
        );
    }
}

#[test]
fn challenge_cannot_be_answered_in_another_realm() {
    let mut site = site();
    site.state.change_token("H1", |token| token.realms.clear());
    site.policy(policy_with_action("challenge_response=*"))
        .policy(policy_with_action("otppin=password").name("lax").realm("r12"));
    let id = transaction(&site.verdict("hans@r12", PASSWORD));
    site.assert_no_challenge(&answer("hans@r1", HOTP_CODES[0], &id));
    assert!(site.state.run(&answer("hans@r12", HOTP_CODES[0], &id)).unwrap().accepted());
}

#[test]
fn check_by_serial_rejects_other_users_without_revealing_them() {
    let mut site = site();
    let named = |user: &str, serial: Option<&str>| {
        CheckSerial(Check { serial: serial.map(str::to_owned), ..request(user, &pin_and_otp(0)) })
    };
    assert_eq!(site.state.run(&named("eva", Some("H1"))), Ok(Verdict::default()));
    site.enroll("M1", "x", "max", "r2");
    site.enroll("M2", "x", "max", "r2");
    for user in ["eva", "nobody", "max@r2"] {
        assert_eq!(site.state.run(&named(user, None)), Ok(Verdict::default()), "{user}");
    }
    assert!(site.state.run(&named("hans", Some("H1"))).unwrap().accepted());
}

#[test]
fn request_path_does_not_affect_the_result() {
    for label in ["userservice/verify", "userservice/login", "admin/login", ""] {
        let mut site = site();
        site.state.caller.action = label.to_owned();
        site.check("hans", HOTP_CODES[0], false).check(
            "hans",
            &format!("{PASSWORD}{}", HOTP_CODES[0]),
            false,
        );
        site.check("hans", &pin_and_otp(0), true);
    }
}
