//! Policies in the `authorization` scope.

use tessera_core::decide::login::detail::LoginDetail;
use tessera_core::decide::login::transaction::TransactionVerdict;
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::login::yubikey::CheckYubikey;
use tessera_core::secret::SecretText;
use tessera_core::token::init::{Init, SeedSource};

use super::cases;
use super::site::{HOTP_CODES, TestPolicy, init_request, pin_and_otp, policy_with_action, request};
use crate::tokens::{serial_request, status_request, transaction_request};

const fn authorization_policy(action: &str) -> TestPolicy<'_> {
    policy_with_action(action).name("A").scope("authorization")
}

cases! {
    only_authorized_users_and_clients_log_in(site) {
        site.enroll("E1", "1234", "eva", "");
        site.policy(authorization_policy("authorize").user("hans").client("192.168.17.15"));
        site.with_client("192.168.17.15").check("hans", &pin_and_otp(0), true);
        site.with_client("192.168.17.16").check("hans", &pin_and_otp(1), false);
        site.with_client("192.168.17.15").check("eva", &pin_and_otp(0), false);
        assert_eq!((site.failures("H1"), site.failures("E1")), (0, 0));
    }

    another_policy_authorizes_another_user(site) {
        site.enroll("E1", "1234", "eva", "");
        site.policy(authorization_policy("authorize").user("hans").client("192.168.17.15"));
        site.policy(authorization_policy("authorize").name("B").user("eva"));
        site.with_client("192.168.17.16").check("eva", &pin_and_otp(0), true);
    }

    general_policy_also_applies_to_users_with_a_specific_one(site) {
        site.enroll("E1", "1234", "eva", "");
        site.policy(authorization_policy("authorize").user("hans").client("192.168.17.15, 192.168.17.16"));
        let others = "192.168.0.0/16, -192.168.17.15, !192.168.17.16";
        site.policy(authorization_policy("authorize").name("B").client(others));
        site.with_client("192.168.17.15").check("hans", &pin_and_otp(0), true).check("eva", &pin_and_otp(0), false);
        site.with_client("192.168.20.1").check("hans", &pin_and_otp(1), true);
        site.with_client("192.168.17.16").check("eva", &pin_and_otp(0), false);
        site.with_client("192.168.20.1").check("eva", &pin_and_otp(0), true);
    }

    inactive_policy_has_no_effect(site) {
        site.policy(authorization_policy("authorize").user("nobody").inactive()).check("hans", &pin_and_otp(0), true);
    }

    a_prohibition_does_not_affect_other_users(site) {
        for (n, action) in ["authorize=0", "!authorize", "authorize=false"].into_iter().enumerate() {
            site.policy(authorization_policy(action).user("nobody")).check("hans", &pin_and_otp(n), true);
        }
    }

    tokentype_is_checked_after_the_otp(site) {
        site.policy(authorization_policy("tokentype=totp PW")).check("hans", &pin_and_otp(0), false);
        assert_eq!(site.state.usage("H1").next_counter, 1, "the OTP is used up");
        for (n, types) in ["tokentype=totp hMaC", "tokentype=*", "tokentype="].into_iter().enumerate() {
            site.policy(authorization_policy(types)).check("hans", &pin_and_otp(n + 1), true);
        }
    }

    serial_is_a_regex(site) {
        site.policy(authorization_policy("serial=^X")).check("hans", &pin_and_otp(0), false);
        for (n, expression) in ["serial=^H", "serial=1$", "serial=", "serial=H[0-9]"].into_iter().enumerate() {
            site.policy(authorization_policy(expression)).check("hans", &pin_and_otp(n + 1), true);
        }
        site.policy(authorization_policy("serial=[")).state.run(&request("hans", &pin_and_otp(6))).unwrap_err();
    }

    setrealm_is_applied_only_once(site) {
        site.enroll("M1", "1234", "max", "r2");
        site.policy(authorization_policy("setrealm=R2").realm("r1")).policy(authorization_policy("setrealm=r1").name("B").realm("r2"));
        site.check("max", &pin_and_otp(0), true);
        assert_eq!(&*site.state.last_audit().realm, "r2");
        site.check("hans", &pin_and_otp(0), false);
        site.policy(authorization_policy("setrealm=").realm("r1")).check("hans", &pin_and_otp(0), true);
    }

    details_are_returned_only_if_a_policy_allows(site) {
        site.policy(authorization_policy("detail_on_success, detail_on_fail").realm("r1"));
        let verdict = site.verdict("hans", &pin_and_otp(0));
        let Some(LoginDetail::Success(detail)) = verdict.detail else { panic!("{verdict:?}") };
        assert_eq!((detail.serial.as_deref(), detail.token_type.as_deref()), (Some("H1"), Some("HMAC")));
        let user = detail.user.unwrap();
        assert_eq!(user["mobile"].as_deref(), Some("+49 170 111"));
        let failed = |text: &str| Some(LoginDetail::Failure(text.to_owned()));
        assert_eq!(site.verdict("hans", "1234000000").detail, failed("wrong otp value"));
        assert_eq!(site.verdict("hans", "9999000000").detail, failed("wrong otp pin -1"));
        site.enroll("M1", "1234", "max", "r2");
        assert_eq!(site.verdict("max@r2", "x").detail, None);
        site.policy(authorization_policy("!detail_on_success, detail_on_fail=0"));
        assert_eq!(site.verdict("hans", &pin_and_otp(1)).detail, None);
        assert_eq!(site.verdict("hans", "x").detail, None);
    }

    details_have_a_realm_suffix_in_lowercase(site) {
        site.policy(authorization_policy("detail_on_success").realm("r2"));
        site.enroll("M1", "1234", "max", "r2");
        let verdict = site.verdict("max@R2", &pin_and_otp(0));
        let Some(LoginDetail::Success(detail)) = verdict.detail else { panic!("{verdict:?}") };
        assert_eq!(detail.realm.as_deref(), Some("r2"));
    }

    check_by_serial_returns_the_owners_details(site) {
        site.policy(authorization_policy("detail_on_success").user("hans"));
        let verdict = site.state.run(&serial_request("H1", "1234755224")).unwrap();
        let Some(LoginDetail::Success(detail)) = verdict.detail else { panic!("{verdict:?}") };
        assert_eq!(detail.user.unwrap()["username"].as_deref(), Some("hans"));
    }

    /// Every endpoint that returns JSON includes details.
    check_by_transaction_returns_the_owners_details(site) {
        site.policy(authorization_policy("detail_on_success, detail_on_fail").user("hans"));
        site.policy(authorization_policy("detail_on_fail").name("F")).policy(policy_with_action("challenge_response=*").name("C"));
        let id = site.challenge(&request("hans", "1234"));
        let status = |pin: &str| status_request(&id, pin);
        let failed = |text: &str| Some(LoginDetail::Failure(text.to_owned()));
        let unknown = site.state.run(&transaction_request("12345678901234567", HOTP_CODES[0])).unwrap();
        let text = "No challenge for transaction '12345678901234567' found";
        assert_eq!(unknown, TransactionVerdict::Unknown(failed(text)));
        assert_eq!(site.state.run(&status("1234")).unwrap().detail, None, "not answered yet");
        assert!(site.state.run(&status("9999")).unwrap().detail.is_some());
        for (pass, expected) in [("000000", None), (HOTP_CODES[0], Some("H1"))] {
            let TransactionVerdict::Checked { verdict, .. } = site.state.run(&transaction_request(&id, pass)).unwrap() else {
                panic!("the transaction is not known")
            };
            match (verdict.detail, expected) {
                (Some(LoginDetail::Success(detail)), Some(serial)) => {
                    assert_eq!((detail.serial.as_deref(), detail.realm.as_deref()), (Some(serial), Some("r1")));
                }
                (told, None) => assert_eq!(told, failed("wrong otp pin -1")),
                (told, _) => panic!("{told:?}"),
            }
        }
        let Some(LoginDetail::Success(detail)) = site.state.run(&status("1234")).unwrap().detail else {
            panic!("the challenge was answered")
        };
        assert_eq!((detail.serial.as_deref(), detail.token_type.as_deref()), (Some("H1"), Some("HMAC")));
    }

    check_yubikey_returns_the_owners_details(site) {
        let key = "9163508031b20d2fbb1868954e041729";
        let seed = SeedSource { provided: Some(SecretText::from(key)), generate: false };
        let init = init_request("UBAM01382015", "1234", "hans", "");
        site.init(&Init { token_type: Some("yubikey".to_owned()), seed, ..init }).unwrap();
        site.policy(authorization_policy("detail_on_success").user("hans")).policy(authorization_policy("detail_on_fail").name("F"));
        // See `types/yubikey.rs` for the source of this OTP.
        let pass = Some(SecretText::from("1234ecebeeejedecebegfcniufvgvjturjgvinhebbbertjnihit"));
        let check = CheckYubikey(Check { pass, ..Check::default() });
        let verdict = site.state.run(&check).unwrap();
        let Some(LoginDetail::Success(detail)) = verdict.detail else { panic!("{verdict:?}") };
        assert_eq!(detail.serial.as_deref(), Some("UBAM01382015"));
        let again = site.state.run(&check).unwrap();
        assert_eq!(again.detail, Some(LoginDetail::Failure("wrong otp value".to_owned())));
    }
}
