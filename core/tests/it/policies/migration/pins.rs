//! Logins with PIN and password hashes from another server.

use serde_json::json;
use tessera_core::decide::messages::notice_queue::queue_len;
use tessera_core::decide::migration::outcome::Outcome;
use tessera_core::decision::facts::{Answer, Question};
use tessera_core::record::{Key, Pin};

use super::slow_pin;
use crate::policies::cases;
use crate::policies::site::{HOTP_CODES, Site, answer, pin_and_otp, policy_with_action, request};
use crate::state::slow_hash;
use crate::tokens::SEED;

/// Returns the number of slow hashes since the last call.
fn take_hash_count(site: &mut Site) -> usize {
    site.state
        .questions
        .drain(..)
        .filter(|question| matches!(question, Question::VerifyForeignHash { .. }))
        .count()
}

cases! {
    neither_migration_nor_rehashing_notifies_the_owner(site) {
        site.add_provider("email", "mail");
        site.migrate(json!({ "pin": slow_pin("1234") }));
        site.check("eva", &pin_and_otp(0), true);
        assert!(matches!(site.state.token("M1").pin, Pin::Hashed(_)));
        assert_eq!(queue_len(&site.state), 0);
    }

    only_the_first_login_takes_a_slow_hash(site) {
        site.policy(policy_with_action("challenge_response=*"));
        for (serial, token_type) in [("A1", "hmac"), ("A2", "sms"), ("A3", "spass"), ("Z1", "totp")] {
            site.migrate(json!({ "serial": serial, "token_type": token_type, "seed": SEED, "pin": slow_pin(serial) }));
        }
        site.migrate(json!({ "pin": slow_pin("1234") }));
        assert_eq!(site.migration_status().foreign_pins, 5);
        assert_eq!(take_hash_count(site.check("eva", &pin_and_otp(0), true)), 1);
        assert!(matches!(site.state.token("M1").pin, Pin::Hashed(_)));
        assert_eq!(take_hash_count(site.check("eva", &pin_and_otp(1), true)), 0);
        assert_eq!(site.migration_status().foreign_pins, 4);
        site.check("eva", HOTP_CODES[2], false).check("eva", "A3", true);
    }

    wrong_credentials_count_and_keep_the_hash(site) {
        for changes in [json!({}), json!({ "pin": slow_pin("1234") })] {
            site.migrate(changes);
            for pass in ["4321755224", "755224", "1234000000", "1234"] {
                let before = site.failures("M1");
                assert_eq!(site.check("eva", pass, false).failures("M1"), before + 1, "{pass}");
                assert!(matches!(site.state.token("M1").pin, Pin::Foreign(_)), "{pass}");
            }
        }
        site.check("max@r2", &pin_and_otp(0), false).check("eva", &pin_and_otp(0), true);
    }

    empty_and_non_ascii_pins_work(site) {
        for (counter, (pin, typed)) in [("", ""), ("pïn", "pi\u{308}n"), ("1234", "1234 ")].into_iter().enumerate() {
            site.migrate(json!({ "pin": slow_pin(pin) }));
            for code in &HOTP_CODES[2 * counter..][..2] {
                assert!(site.check_s("M1", &format!("{typed}{code}")).unwrap(), "{pin}");
            }
        }
    }

    /// The digest is the SHA-256 of `abc`, from FIPS 180-4.
    linotp_hash_of_an_empty_pin_means_no_pin(site) {
        let digest = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        site.migrate(json!({ "pin": { "hashed": { "salted_sha256": { "salt": "616263", "digest": digest } } } }));
        assert_eq!(site.state.token("M1").pin, Pin::Unset);
    }

    pin_that_triggers_a_challenge_is_replaced(site) {
        site.policy(policy_with_action("challenge_response=*")).migrate(json!({ "pin": slow_pin("1234") }));
        let transaction = site.assert_no_challenge(&request("eva", "4321")).challenge(&request("eva", "1234"));
        assert!(matches!(site.state.token("M1").pin, Pin::Hashed(_)));
        assert!(site.state.run(&answer("eva", HOTP_CODES[0], &transaction)).unwrap().accepted());
    }

    timed_out_hash_counts_only_with_a_wrong_otp(site) {
        site.migrate(json!({ "pin": slow_pin("1234") }));
        let question = Question::VerifyForeignHash { hash: slow_hash("1234"), password: "1234".into() };
        site.state.answers.push((question, Answer::Unavailable("timed out".to_owned())));
        assert_eq!(site.check("eva", &pin_and_otp(0), false).failures("M1"), 0);
        assert_eq!(site.check("eva", "1234000000", false).failures("M1"), 1);
        site.state.answers.clear();
        site.check("eva", &pin_and_otp(0), true);
    }

    hashes_survive_key_rotation_and_are_then_replaced(site) {
        let token = json!({ "token_type": "pw", "seed": null, "password_hash": slow_hash("secret"), "digits": 6 });
        site.migrate(token.clone());
        site.rotate_cluster_key(vec![Key::Token("M1".into())]);
        for expected_hashes in [2, 0] {
            site.check("eva", "1234", false).check("eva", "1234public", false).check("eva", "1234secret", true);
            assert_eq!(take_hash_count(&mut site), expected_hashes);
        }
        assert_eq!((site.migration_status().foreign_pins, site.migrate(token)), (0, Outcome::Unchanged));
    }
}
