//! `challenge_response`: which tokens are challenged, and what triggers a challenge.

use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::login::transaction::TransactionVerdict;
use tessera_core::decide::login::validate::{Check, CheckSerial};
use tessera_core::token::init::{Init, SeedSource};

use super::cases;
use super::site::{
    HOTP_CODES, Site, answer, init_request, init_request_with_type, policy_with_action, request, with_option,
};
use crate::tokens::{serial_request, status_request, transaction_request};

/// Enrolls a token of another type.
fn enroll(site: &mut Site, token_type: &str, serial: &str, seed: &str) {
    let seed = SeedSource { provided: Some(seed.into()), generate: false };
    site.init(&Init { seed, ..init_request_with_type(token_type, serial, "1234", "hans") }).unwrap();
}

cases! {
    without_a_policy_the_pin_opens_no_challenge(site) {
        site.assert_no_challenge(&request("hans", "1234"));
        assert_eq!(site.failures("H1"), 1);
    }

    the_pin_opens_a_challenge_that_is_answered_once(site) {
        site.policy(policy_with_action("challenge_response=HMAC TOTP PW,"));
        let verdict = site.verdict("hans", "1234");
        let Some(ChallengeReply::One(token)) = verdict.challenge.clone() else { panic!("{verdict:?}") };
        assert_eq!((verdict.accepted(), token.serial.as_str(), token.token_type), (false, "H1", "HMAC"));
        assert_eq!((token.transaction_id.as_str().len(), &*token.message), (17, "Please enter your otp value: "));
        assert_eq!((site.failures("H1"), site.reason()), (0, "challenge created"));
        let answer = answer("hans", HOTP_CODES[0], token.transaction_id.as_str());
        assert!(site.state.run(&answer).unwrap().accepted());
        assert!(!site.state.run(&answer).unwrap().accepted(), "closed");
    }

    a_challenge_survives_a_wrong_answer_until_it_expires(site) {
        site.policy(policy_with_action("challenge_response=*"));
        let id = site.challenge(&request("hans", "1234"));
        site.assert_no_challenge(&answer("hans", "000000", &id));
        assert_eq!(site.failures("H1"), 1);
        site.wait(120);
        assert!(site.state.run(&answer("hans", HOTP_CODES[0], &id)).unwrap().accepted());
        assert_eq!(site.failures("H1"), 0);
        let id = site.challenge(&request("hans", "1234"));
        site.wait(121);
        site.assert_no_challenge(&answer("hans", HOTP_CODES[1], &id));
    }

    pin_and_otp_still_work_in_one_step(site) {
        site.policy(policy_with_action("challenge_response=HMAC TOTP PW,")).check("hans", "1234755224", true);
    }

    a_wrong_pin_opens_no_challenge(site) {
        site.policy(policy_with_action("challenge_response=HMAC TOTP PW,")).assert_no_challenge(&request("hans", "9999"));
        assert_eq!(site.failures("H1"), 1);
    }

    a_policy_for_another_type_opens_no_challenge(site) {
        site.policy(policy_with_action("challenge_response=totp")).assert_no_challenge(&request("hans", "1234"));
        assert_eq!(site.failures("H1"), 1);
    }

    types_match_case_insensitively_and_by_wildcard(site) {
        for list in ["challenge_response=hmac", "challenge_response=*"] {
            site.policy(policy_with_action(list)).challenge(&request("hans", "1234"));
        }
    }

    types_after_a_comma_are_rejected_or_ignored(site) {
        site.set(policy_with_action("challenge_response=HMAC,TOTP")).unwrap_err();
        site.invalid_policy(policy_with_action("challenge_response=HMAC,TOTP")).challenge(&request("hans", "1234"));
        site.remove("H1");
        enroll(&mut site, "totp", "T1", crate::tokens::SEED);
        site.assert_no_challenge(&request("hans", "1234"));
    }

    ocra2_token_is_challenged_by_its_pin_without_a_policy(site) {
        site.remove("H1");
        enroll(&mut site, "ocra2", "O1", crate::tokens::RFC_SEED);
        site.assert_no_challenge(&request("hans", "4321"));
        site.challenge(&request("hans", "1234"));
        site.challenge(&with_option(request("hans", "1234"), "data", "10 EUR"));
    }

    an_spass_token_is_never_challenged(site) {
        site.remove("H1");
        enroll(&mut site, "spass", "P1", "00");
        site.policy(policy_with_action("challenge_response=*")).check("hans", "1234", true);
        site.assert_no_challenge(&request("hans", "12345"));
    }

    dpw_token_is_challenged_only_with_data(site) {
        site.remove("H1");
        enroll(&mut site, "dpw", "W1", "secret");
        site.policy(policy_with_action("challenge_response=*")).assert_no_challenge(&request("hans", "1234"));
        site.challenge(&with_option(request("hans", "1234"), "data", "x"));
    }

    tokens_with_the_same_pin_are_challenged_together(site) {
        enroll(&mut site, "totp", "T1", crate::tokens::RFC_SEED);
        site.policy(policy_with_action("challenge_response=*"));
        let verdict = site.verdict("hans", "1234");
        let Some(ChallengeReply::Several { transaction_id, challenges }) = verdict.challenge else {
            panic!("{verdict:?}")
        };
        let ids: Vec<(&str, &str)> =
            challenges.iter().map(|token| (token.serial.as_str(), token.transaction_id.as_str())).collect();
        let (first, second) = (format!("{transaction_id}.01"), format!("{transaction_id}.02"));
        assert_eq!(ids, [("H1", &*first), ("T1", &*second)]);
        site.assert_no_challenge(&answer("hans", "000000", transaction_id.as_str()));
        assert_eq!((site.failures("H1"), site.failures("T1")), (1, 1));
        // The fixture's clock is set to 2026-11-21T20:30:00Z. The OTP comes from `oathtool --totp -N`.
        assert!(site.state.run(&answer("hans", "744417", transaction_id.as_str())).unwrap().accepted());
        assert_eq!(&*site.state.last_audit().serial, "T1");
        site.assert_no_challenge(&answer("hans", HOTP_CODES[0], transaction_id.as_str()));
    }

    the_user_password_can_open_a_challenge(site) {
        site.policy(policy_with_action("challenge_response=*, otppin=1")).assert_no_challenge(&request("hans", "1234"));
        site.challenge(&request("hans", "pw-hans"));
    }

    empty_password_triggers_a_challenge_in_only_otp_mode(site) {
        site.policy(policy_with_action("challenge_response=*, otppin=2"));
        let id = site.challenge(&request("hans", ""));
        assert!(site.state.run(&answer("hans", HOTP_CODES[0], &id)).unwrap().accepted());
    }

    any_input_triggers_a_challenge_in_ignore_pin_mode(site) {
        site.policy(policy_with_action("challenge_response=*, otppin=3"));
        let id = site.challenge(&request("hans", "anything"));
        assert_eq!(site.failures("H1"), 0);
        // A response to a challenge never triggers another challenge, so a wrong response counts as a failure.
        site.assert_no_challenge(&answer("hans", "000000", &id));
        assert_eq!(site.failures("H1"), 1);
    }

    challenges_can_be_restricted_by_client(site) {
        site.policy(policy_with_action("challenge_response=*").client("10.1.0.0/16"));
        site.with_client("10.1.0.5").challenge(&request("hans", "1234"));
        site.with_client("10.2.0.5").assert_no_challenge(&request("hans", "1234"));
    }

    a_disabled_token_is_not_challenged(site) {
        site.policy(policy_with_action("challenge_response=*"));
        site.state.change_token("H1", |token| token.active = false);
        site.assert_no_challenge(&request("hans", "1234"));
    }

    a_locked_token_is_not_challenged(site) {
        site.policy(policy_with_action("challenge_response=*"));
        site.state.change_usage("H1", |usage| usage.fail_count = 10);
        site.assert_no_challenge(&request("hans", "1234"));
        assert_eq!(site.failures("H1"), 11);
    }

    /// Without a user, the policies of the token's realms apply.
    check_by_serial_follows_the_token_realm_policy(site) {
        let check = |pass: &str, transaction: Option<&str>| {
            CheckSerial(Check { transaction_id: transaction.map(Into::into), ..serial_request("H1", pass).0 })
        };
        site.policy(policy_with_action("challenge_response=hmac").realm("r2"));
        assert_eq!(site.state.run(&check("1234", None)).unwrap().challenge, None);
        site.policy(policy_with_action("challenge_response=hmac").realm("r1"));
        let challenge = site.state.run(&check("1234", None)).unwrap().challenge;
        let Some(ChallengeReply::One(token)) = challenge else { panic!("{challenge:?}") };
        let id = token.transaction_id.as_str();
        assert!(site.state.run(&check(HOTP_CODES[0], Some(id))).unwrap().accepted());
    }

    challenge_is_polled_and_answered_by_transaction_id(site) {
        site.policy(policy_with_action("challenge_response=hmac"));
        let id = site.challenge(&request("hans", "1234"));
        let status = |pin: &str| status_request(&id, pin);
        assert!(site.state.run(&status("9999")).unwrap().challenges.is_empty());
        let open = site.state.run(&status("1234")).unwrap().challenges;
        assert_eq!((open.len(), open[0].open, open[0].valid), (1, true, false));
        let check_t = transaction_request(&id, HOTP_CODES[0]);
        let TransactionVerdict::Checked { verdict, token, .. } = site.state.run(&check_t).unwrap() else {
            panic!("the transaction is not known")
        };
        assert!(verdict.accepted() && token.0.as_str() == "H1");
        let closed = site.state.run(&status("1234")).unwrap();
        assert_eq!((closed.challenges[0].open, closed.challenges[0].valid), (false, true));
    }

    /// A forward token is challenged if the policy lists its type or its target's type. A policy can also prevent
    /// failures from being counted against the target.
    forward_tokens_follow_the_policies(site) {
        let forward = Init { forward_serial: Some("H1".to_owned()), ..init_request("F1", "5678", "eva", "") };
        site.init(&Init { token_type: Some("forward".to_owned()), ..forward }).unwrap();
        site.assert_no_challenge(&request("eva", "5678"));
        assert_eq!((site.failures("F1"), site.failures("H1")), (1, 1));
        for list in ["challenge_response=hmac", "challenge_response=forward"] {
            site.policy(policy_with_action(list)).challenge(&request("eva", "5678"));
        }
        site.policy(policy_with_action("forwardtoken:no_failcounter_forwarding"));
        site.assert_no_challenge(&request("eva", "5678000000"));
        assert_eq!((site.failures("F1"), site.failures("H1")), (2, 1));
        site.check("eva", "5678755224", true);
        assert_eq!((site.failures("F1"), site.failures("H1")), (0, 1));
        site.policy(policy_with_action("!forwardtoken:no_failcounter_forwarding")).check("eva", "5678287082", true);
        assert_eq!(site.failures("H1"), 0);
    }
}
