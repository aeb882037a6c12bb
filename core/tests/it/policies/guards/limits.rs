//! Limits on messages per user and on stored challenge data.

use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::selfservice::enroll::EnrollmentStep;
use tessera_core::decide::tokens::lifecycle::Reset;
use tessera_core::decision::Refusal;
use tessera_core::record::IndexKey;

use super::*;
use crate::policies::site::{HOTP_CODES, answer, pin_and_otp, request, with_option};

impl Site {
    /// Sends thirty logins across the entry points and returns how many were challenged.
    fn flood(&mut self) -> usize {
        let entries = LOGIN_ENTRY_POINTS.into_iter().cycle().take(30);
        entries.filter(|entry| self.log_in_at(*entry, request("hans", PIN)).challenge.is_some()).count()
    }
}

#[test]
fn push_quota_of_ten_recovers_over_time_or_on_helpdesk_reset() {
    let mut site = site();
    site.add_phone("r1");
    site.allow(RECOMMENDED_POLICY);
    assert_eq!(site.flood(), 10);
    let (session, _) = site.start_sign_in(SessionKind::Portal, "hans", "", false).unwrap();
    let ask = VerifyFactor::new(VerifyPurpose::SignIn, VerifyStep::Challenge, Some("P1".to_owned()));
    assert_eq!(site.run_action(&session, ask).err(), Some(Refusal::QuotaExceeded("push prompts")));
    site.check("hans", &pin_and_otp(0), true).wait(15 * 60);
    assert_eq!(site.flood(), 10);
    site.state.run(&Reset { selection: Selection::serial("P1") }).unwrap();
    assert_eq!(site.flood(), 10);
}

#[test]
fn confirmed_prompts_and_answered_messages_do_not_count_toward_the_quota() {
    let mut site = site();
    site.add_phone("r1");
    site.init(&device_init_request("sms", "S1", "r1")).unwrap();
    for _ in 0..25 {
        let verdict = site.verdict("hans", PIN);
        assert_eq!(verdict.challenges().len(), 2);
        assert!(site.approve_push(verdict.challenges()));
    }
}

#[test]
fn new_tokens_do_not_reset_the_limit_on_messages() {
    let mut site = site();
    site.allow(RECOMMENDED_POLICY);
    let session = site.sign_in(SessionKind::Portal, "eva");
    for number in 0..30 {
        let params = Box::new(Init {
            token_type: Some("sms".to_owned()),
            phone: Some(format!("+49 170 {number}")),
            ..Init::default()
        });
        let serial =
            site.run_action(&session, EnrollmentStep::Begin { params, replaces: Vec::new() }).unwrap().serial;
        let result = site.run_action(
            &session,
            VerifyFactor::new(VerifyPurpose::Test, VerifyStep::Challenge, Some(serial.to_string())),
        );
        assert_eq!(result.is_ok(), number < 10);
    }
    assert_eq!(site.state.messages.len(), 10);
}

#[test]
fn message_quota_spans_channels_and_excludes_failed_deliveries() {
    let mut site = site();
    for (channel, blocking) in [("sms", "SMSBlockingTimeout"), ("email", "EmailBlockingTimeout")] {
        site.init(&device_init_request(channel, channel, "r1")).unwrap();
        site.state.set(blocking, "0");
    }
    site.state.failing_providers.insert("A");
    assert_eq!(site.flood(), 0);
    site.state.failing_providers.clear();
    assert_eq!((site.flood(), site.state.messages.len()), (5, 10));
    site.wait(3600);
    assert_eq!(site.flood(), 5);
}

#[test]
fn notifications_are_rate_limited() {
    let mut site = site();
    // Sends the notices about the site's own tokens.
    site.notices();
    site.state.delete(Key::Token("H1".into()));
    site.allow("enrollTOTP, fresh_factor=0");
    let session = site.sign_in(SessionKind::Userservice, "hans");
    for _ in 0..40 {
        let params = Box::new(Init { token_type: Some("totp".to_owned()), ..Init::default() });
        site.run_action(&session, EnrollmentStep::Enroll(params)).unwrap();
    }
    assert_eq!(site.notices().len(), 30);
}

#[test]
fn challenge_flood_evicts_only_its_own_challenges() {
    let mut site = site();
    site.policy(policy_with_action("challenge_response=*"));
    let own = transaction(&site.with_client("198.51.100.7").verdict("hans", PIN));
    assert_eq!(site.with_client("203.0.113.66").flood(), 30);
    assert_eq!(site.state.index_len(&IndexKey::ChallengesOfToken("H1".into())), 10);
    assert!(site.state.run(&answer("hans", HOTP_CODES[0], &own)).unwrap().accepted());
}

#[test]
fn challenge_text_length_is_limited() {
    for (token, longest) in [("push", 511), ("sms", 2048)] {
        let mut site = site();
        match token {
            "push" => site.add_phone("r1"),
            _ => drop(site.init(&device_init_request(token, "S1", "r1"))),
        }
        for name in ["data", "message"] {
            let refusal = site
                .state
                .run(&with_option(request("hans", PIN), name, &"x".repeat(longest + 1)))
                .unwrap_err();
            assert!(refusal.to_string().contains(&format!("{longest} bytes")), "{refusal}");
        }
        site.challenge(&with_option(request("hans", PIN), "data", &"x".repeat(longest)));
    }
}
