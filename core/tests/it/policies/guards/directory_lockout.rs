//! Logins must not exhaust the number of failed password attempts that a directory allows before it locks an account.

use tessera_core::configuration::Configuration;
use tessera_core::decide::decide;
use tessera_core::decide::login::ambiguous_encoding::EitherReading;
use tessera_core::decision::Step;
use tessera_core::decision::facts::{Answer, Facts, Question};
use tessera_core::record::{RealmV1, ResolverKind, ResolverV1};

use super::*;
use crate::policies::site::{HOTP_CODES, answer, enrollment_policy, request};

/// The first eight-digit OTP for the seed of token `H1` (RFC 4226 appendix D).
const LONG_OTP: &str = "84755224";

/// Creates a site where `hans` is an LDAP user whose directory password serves as the PIN, and who has tokens of the
/// given types.
fn directory(password: &str, tokens: &[&str]) -> Site {
    let mut site = site();
    site.state.delete(Key::Token("H1".into()));
    let spec = tessera_core::resolver::resolver_name::spec(ResolverKind::Ldap, "ad");
    let resolver = ResolverV1 { kind: ResolverKind::Ldap, parameters: Default::default(), readonly: true };
    site.state.put(Key::Resolver("ad".into()), Record::Resolver(resolver.into()));
    site.state.put(Key::Realm("r1".into()), Record::Realm(RealmV1 { resolvers: vec![spec.clone()] }.into()));
    site.state.directory[..2].iter_mut().for_each(|user| user.resolver = spec.clone());
    site.set_password(password).state.set("DefaultMaxFailCount", "1000");
    for &kind in tokens {
        match kind {
            "hotp" => site.enroll("H1", PIN, "hans", "r1"),
            "hotp8" => {
                drop(site.init(&Init { otplen: Some(8), ..init_request("H8", PIN, "hans", "r1") }).unwrap());
            }
            "push" => site.add_phone("r1"),
            _ => drop(site.init(&device_init_request(kind, kind, "r1")).unwrap()),
        }
    }
    site.policy(policy_with_action("otppin=password, challenge_response=*"));
    site
}

impl Site {
    fn set_password(&mut self, password: &str) -> &mut Self {
        self.state.directory[0].password = password.to_owned();
        self.state.questions.clear();
        self
    }

    /// Returns the number of wrong passwords that the directory has received since the last call.
    fn failed_binds(&mut self) -> usize {
        let right = &self.state.directory[0].password;
        let is_wrong = |asked: &Question| matches!(asked, Question::CheckPassword { password, .. } if password.expose() != right);
        self.state.questions.drain(..).filter(is_wrong).count()
    }

    fn attempts_until_challenged(&mut self, password: &str) -> Option<usize> {
        (1..=5).find(|_| self.verdict("hans", password).challenge.is_some())
    }
}

const TOKEN_SETS: [&[&str]; 6] = [
    &["hotp"],
    &["hotp", "email"],
    &["sms", "hotp"],
    &["hotp", "push", "tan"],
    &["hotp", "spass"],
    &["hotp", "hotp8", "email"],
];

#[test]
fn mistyped_otps_cause_no_failed_binds() {
    let typos = ["000000", "000000", "000000", "75522", "75522", "7552290", "00000000", "000 000", "75522x"];
    for tokens in TOKEN_SETS {
        for password in [PASSWORD, "2026Summer2026", "123456x123456"] {
            for prepend in ["True", "False"] {
                let mut site = directory(password, tokens);
                site.state.set("PrependPin", prepend);
                for otp in typos {
                    let input = if prepend == "True" { [password, otp] } else { [otp, password] }.concat();
                    site.assert_no_challenge(&request("hans", &input));
                    assert_eq!(site.failed_binds(), 0, "{tokens:?} {input}");
                }
                assert_eq!(site.failures("H1"), 9, "{tokens:?}");
            }
        }
    }
}

#[test]
fn typos_that_look_like_a_new_password_never_cause_a_lockout() {
    let typos = ["7755224", "x755224", " 755224", "7", "75", "755", "75522x", "000000"];
    for (password, action) in [
        (PASSWORD, "otppin=password"),
        (PASSWORD, "otppin=password, challenge_response=*"),
        ("Summer2026", "otppin=password, challenge_response=*"),
    ] {
        for (first, second) in typos.into_iter().flat_map(|first| typos.map(|second| (first, second))) {
            let mut site = directory(password, &["hotp"]);
            site.attempts_until_challenged(password).unwrap();
            site.policy(policy_with_action(action)).state.questions.clear();
            let mut bad_passwords = 0;
            for typo in [first, second, first, first, second, second] {
                site.assert_no_challenge(&request("hans", &[password, typo].concat()));
                if site.password_checks() > 0 {
                    bad_passwords = if site.failed_binds() == 0 { 0 } else { bad_passwords + 1 };
                }
                assert!(bad_passwords <= 1, "{password} {action}: {first:?}, {second:?}");
            }
            site.check("hans", &[password, HOTP_CODES[0]].concat(), true);
        }
    }
}

#[test]
fn extended_password_needs_a_second_attempt_only_after_a_typo() {
    let mut site = directory("Summer", &["hotp"]);
    site.check("hans", "Summer755224", true);
    site.set_password("Summer1").check("hans", "Summer1287082", true).check("hans", "Summer1x359152", false);
    site.set_password("Summer12").check("hans", "Summer12359152", false).check(
        "hans",
        "Summer12359152",
        true,
    );
    site.check("hans", "Summer12x969429", false);
    site.set_password("Summer123").check("hans", &static_challenge("Summer123", "969429"), true);
}

#[test]
fn transaction_ids_do_not_hide_password_guesses_from_the_directory() {
    for (tokens, guess) in [(&["email"][..], "wrong"), (&[], "wrong"), (&[], "abc123")] {
        let mut site = directory(PASSWORD, tokens);
        site.enroll("E1", PIN, "eva", "r1");
        site.policy(policy_with_action("passthru").name("passthru")).verdict("hans", PASSWORD);
        let id = transaction(&site.verdict("eva", "pw-eva"));
        site.state.questions.clear();
        assert_eq!(
            site.assert_no_challenge(&answer("hans", guess, &id)).failed_binds(),
            1,
            "{tokens:?} {guess}"
        );
    }
}

#[test]
fn first_login_may_have_one_missing_or_extra_digit() {
    for password in [PASSWORD, "Summer2026"] {
        for otp in ["75522", "7552244"] {
            let mut site = directory(password, &["hotp", "email"]);
            assert_eq!(
                site.check("hans", &[password, otp].concat(), false).failed_binds(),
                0,
                "{password} {otp}"
            );
        }
    }
}

#[test]
fn wrong_password_causes_at_most_one_bind_and_does_not_reveal_otp_validity() {
    for tokens in TOKEN_SETS {
        let mut site = directory(PASSWORD, tokens);
        site.verdict("hans", PASSWORD);
        site.policy(policy_with_action("detail_on_fail").name("details").scope("authorization"));
        let expected = site.verdict("hans", "wrong");
        assert_eq!(site.failed_binds(), 1);
        for otp in [HOTP_CODES[0], HOTP_CODES[0], LONG_OTP, "000000", "000000", "000000", "00000"] {
            let before = site.failures("H1");
            assert_eq!(site.verdict("hans", &format!("wrong{otp}")), expected);
            assert!(site.failed_binds() <= 1, "{tokens:?} {otp}");
            assert_eq!(site.failures("H1"), before + 1);
        }
    }
}

#[test]
fn passwords_that_end_in_digits_trigger_challenges() {
    for (password, attempts) in
        [("Summer2026", 1), ("Berlin10115", 2), ("Summer202612", 2), ("202612", 2), ("Anna19850412", 3)]
    {
        let mut site = directory(password, &["hotp"]);
        assert_eq!(site.attempts_until_challenged(password), Some(attempts), "{password}");
        assert!(site.failed_binds() <= 1);
        assert_eq!(site.attempts_until_challenged(password), Some(1), "{password} is known by now");

        let mut site = directory(password, &["hotp"]);
        site.check("hans", &[password, HOTP_CODES[0]].concat(), true);
        assert_eq!((site.attempts_until_challenged(password), site.failed_binds()), (Some(1), 0));

        let mut site = directory(password, &["email", "push"]);
        assert_eq!(site.attempts_until_challenged(password), Some(1), "the user has no OTP to append");
    }
}

#[test]
fn password_hints_never_replace_the_directory_check() {
    for (new, attempts) in [("Winter", 1), ("Summer1", 1), ("Summer2026", 2), ("Summer202612", 2)] {
        let mut site = directory("Summer", &["hotp"]);
        site.enroll("E1", PIN, "eva", "r1");
        site.challenge(&request("hans", "Summer"));
        site.assert_no_challenge(&request("eva", "Summer"));
        site.set_password(new).assert_no_challenge(&request("hans", "Summer")).check(
            "hans",
            "Summer755224",
            false,
        );
        assert_eq!(site.attempts_until_challenged(new), Some(attempts), "{new}");
    }
}

#[test]
fn ambiguous_input_is_tried_again_after_a_quarter_of_an_hour() {
    let mut site = directory(PASSWORD, &["hotp"]);
    assert_eq!((site.attempts_until_challenged("Summer202612"), site.failed_binds()), (None, 2));
    site.set_password("Summer202612").wait(15 * 60);
    assert_eq!(site.attempts_until_challenged("Summer202612"), Some(2));
}

#[test]
fn whole_input_is_tried_at_once_without_ldap() {
    let mut file = site();
    file.set_password("Summer202612").policy(policy_with_action("otppin=password, challenge_response=*"));
    assert_eq!(file.attempts_until_challenged("Summer202612"), Some(1));
}

#[test]
fn answers_to_challenges_never_reach_the_directory() {
    for kind in ["email", "sms"] {
        for prefix in ["", PASSWORD] {
            let mut site = directory(PASSWORD, &["hotp", kind, "push"]);
            let id = transaction(&site.verdict("hans", PASSWORD));
            for wrong in ["000000", "0000000", "OK"] {
                for id in [id.as_str(), "expired"] {
                    assert!(!site.state.run(&answer("hans", wrong, id)).unwrap().accepted());
                }
            }
            let right = format!("{prefix}{}", site.received_code());
            assert!(site.state.run(&answer("hans", &right, &id)).unwrap().accepted(), "{kind} {right}");
            assert_eq!(site.failed_binds(), 0, "{kind}");
        }
    }
}

#[test]
fn successful_logins_and_reconnects_cause_no_failed_binds() {
    for otp in [HOTP_CODES[0], LONG_OTP] {
        let mut site = directory(PASSWORD, &["email", "hotp", "hotp8", "spass"]);
        let input = [PASSWORD, otp].concat();
        site.check("hans", &input, true);
        // The tokens share a seed, so the last digits of the eight-digit OTP would otherwise be a valid OTP for token
        // `H1`.
        site.state.change_usage("H1", |usage| usage.next_counter = 1);
        site.check("hans", &input, false);
        assert_eq!(site.failed_binds(), 0, "{otp}");
    }
}

#[test]
fn a_habitually_added_space_or_comma_costs_only_one_bind_in_total() {
    for separator in [" ", ","] {
        let mut site = directory(PASSWORD, &["hotp"]);
        for otp in &HOTP_CODES[..6] {
            site.check("hans", &[PASSWORD, otp].join(separator), false);
        }
        assert_eq!(site.failed_binds(), 1, "{separator:?}");
        site.set_password(&format!("new{separator}")).check(
            "hans",
            &["new", HOTP_CODES[0]].join(separator),
            true,
        );
    }
}

#[test]
fn cached_logins_and_retransmissions_add_no_binds() {
    let mut site = directory(PASSWORD, &["hotp", "email"]);
    site.policy(policy_with_action("auth_cache=1h").name("cache")).check("hans", "pw-hans755224", true);
    assert_eq!(site.set_password("changed").check("hans", "pw-hans755224", false).failed_binds(), 1);
    for _ in 0..3 {
        let packet = Check { idempotency_key: Some("1".to_owned()), ..request("hans", "wrong000000") };
        site.log_in_at(EntryPoint::Radius, packet);
    }
    assert_eq!(site.failed_binds(), 1);
}

#[test]
fn retry_after_a_conflict_does_not_try_another_password() {
    let mut site = directory(PASSWORD, &["hotp"]);
    let login = request("hans", "wrong000000");
    site.assert_no_challenge(&login);
    let state = &site.state;
    let answer = |asked: &Question| match matches!(asked, Question::CheckPassword { .. }) {
        true => (asked.clone(), Answer::Verdict(false)),
        false => (asked.clone(), Answer::User(Some(state.directory[0].entry.clone()))),
    };
    let answers: Vec<_> = state.questions.iter().map(answer).collect();
    let facts = Facts {
        now: state.now,
        entropy: &[0; 32],
        keyring: &state.keyring,
        caller: &state.caller,
        answers: &answers,
    };
    assert!(matches!(decide(state, Configuration::load(state).into(), facts, &login), Step::Done(_)));
}

#[test]
fn autoassignment_with_a_fallback_causes_no_failed_binds() {
    for fallback in [policy_with_action("passthru"), enrollment_policy("autoenrollment=email")] {
        let mut site = directory(PASSWORD, &[]);
        site.enroll("U1", "", "", "r1");
        site.policy(enrollment_policy("autoassignment")).policy(fallback.name("fallback"));
        assert_eq!(site.check("hans", "pw-hans000000", false).failed_binds(), 0);
        assert_eq!(site.check("hans", "wrong755224", false).failed_binds(), 1);
        let verdict = site.verdict("hans", PASSWORD);
        assert!(verdict.accepted() || verdict.challenge.is_some());
    }
}

#[test]
fn self_service_checks_the_password_once() {
    for tokens in [&["hotp", "email"][..], &[]] {
        let mut site = directory(PASSWORD, tokens);
        site.policy(policy_with_action("mfa_login").name("portal").scope("selfservice"))
            .policy(enrollment_policy("autoenrollment=email"));
        for single_step in [true, false] {
            for otp in ["000000", "wrong755224x", "12"] {
                assert!(site.start_sign_in(SessionKind::Userservice, "hans", otp, single_step).is_none());
            }
        }
        assert_eq!(site.failed_binds(), 0);
    }
}

#[test]
fn separately_entered_passwords_are_never_ambiguous() {
    let mut site = directory("Summer202617", &["hotp", "email"]);
    site.policy(policy_with_action("otp_separator=','").name("comma"));
    for otp in ["000000", "55224", "7755224", "x"] {
        site.check("hans", &static_challenge("Summer202617", otp), false);
    }
    site.check("hans", "Summer202617,000000", false).check("hans", "Summer202617,55224", false);
    assert_eq!(site.attempts_until_challenged("Summer202617,email"), Some(1));
    assert_eq!(site.check("hans", "Summer202617,755224", true).failed_binds(), 0);
}

#[test]
fn an_ambiguously_encoded_password_costs_one_bind_and_its_reading_is_remembered() {
    let mut site = directory("x%21y", &["hotp"]);
    for (otp, expected) in [(0, (false, 1)), (0, (true, 0)), (1, (true, 0))] {
        let credential = Credential::UserOrSerial(request("hans", &format!("x!y{}", HOTP_CODES[otp])));
        let login = EitherReading {
            request: PrivacyideaCheck { credential, supports_offline: false },
            alternative: Some(format!("x%21y{}", HOTP_CODES[otp]).as_str().into()),
        };
        assert_eq!((site.state.run(&login).unwrap().verdict.accepted(), site.failed_binds()), expected);
    }
}
