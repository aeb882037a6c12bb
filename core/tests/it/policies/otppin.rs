//! The `otppin` modes, which determine what precedes the OTP.

use tessera_core::user::RealmName;

use super::cases;
use super::site::{HOTP_CODES, Site, init_request, init_request_with_type, pin_and_otp, policy_with_action};

cases! {
    the_token_pin_is_the_default(site) {
        for (n, policy) in [None, Some(policy_with_action("otppin=0")), Some(policy_with_action("otppin=token_pin"))].into_iter().enumerate() {
            if let Some(policy) = policy {
                site.policy(policy);
            }
            site.check("hans", &pin_and_otp(n), true);
        }
    }

    a_wrong_pin_does_not_use_up_the_otp(site) {
        site.check("hans", "9999755224", false);
        assert_eq!(site.failures("H1"), 1);
        site.check("hans", "1234755224", true);
        assert_eq!(site.failures("H1"), 0);
    }

    an_otp_without_the_pin_is_refused(site) {
        site.check("hans", "755224", false);
    }

    a_token_without_a_pin_takes_only_the_otp(site) {
        site.enroll("H1", "", "hans", "");
        site.check("hans", "755224", true).check("hans", "1234287082", false).check("hans", "287082", true);
    }

    wrong_otp_counts_only_against_tokens_with_a_matching_pin(site) {
        site.enroll("H2", "4321", "hans", "");
        site.check("hans", "1234000000", false);
        assert_eq!((site.failures("H1"), site.failures("H2"), site.reason()), (1, 0, "wrong otp value"));
    }

    the_user_password_can_replace_the_pin(site) {
        site.policy(policy_with_action("otppin=1")).check("hans", "pw-hans755224", true);
        site.policy(policy_with_action("otppin=password")).check("hans", "pw-hans287082", true);
    }

    only_password_and_otp_together_are_accepted(site) {
        site.policy(policy_with_action("otppin=1"));
        site.check("hans", "1234755224", false).check("hans", "755224", false).check("hans", "pw-hans", false);
    }

    wrong_otp_skips_the_password_check(site) {
        site.policy(policy_with_action("otppin=1")).check("hans", "pw-hans000000", false);
        assert_eq!((site.password_checks(), site.failures("H1"), site.reason()), (0, 1, "wrong user password -1"));
    }

    a_wrong_password_does_not_use_up_the_otp(site) {
        site.policy(policy_with_action("otppin=1")).check("hans", "wrong755224", false);
        assert_eq!(site.failures("H1"), 1);
        site.check("hans", "pw-hans755224", true);
    }

    password_is_checked_once_per_login(site) {
        site.enroll("H2", "1234", "hans", "");
        site.state.change_token("H2", |token| token.count_window = 1);
        site.state.change_usage("H2", |usage| usage.next_counter = 5000);
        let mut long = init_request("H3", "1234", "hans", "");
        long.otplen = Some(8);
        site.init(&long).unwrap();
        site.policy(policy_with_action("otppin=1")).check("hans", "pw-hans755224", true);
        assert_eq!(site.password_checks(), 1);
        site.check("hans", "wrong287082", false);
        assert_eq!(site.password_checks(), 2);
    }

    only_otp_mode_rejects_the_pin(site) {
        for action in ["otppin=2", "otppin=only_otp"] {
            site.enroll("H1", "1234", "hans", "");
            site.policy(policy_with_action(action)).check("hans", "755224", true).check("hans", "1234287082", false);
            assert_eq!(site.failures("H1"), 1);
            site.check("hans", "287082", true);
        }
    }

    only_otp_mode_rejects_any_prefix(site) {
        site.enroll("H1", "", "hans", "");
        site.policy(policy_with_action("otppin=2")).check("hans", "x755224", false);
    }

    ignore_pin_accepts_anything_before_the_otp(site) {
        site.policy(policy_with_action("otppin=3")).check("hans", "1234755224", true);
        site.check("hans", "287082", true).check("hans", "something359152", true);
        site.policy(policy_with_action("otppin=ignore_pin")).check("hans", "x969429", true);
    }

    ignore_pin_refuses_a_short_otp(site) {
        site.policy(policy_with_action("otppin=3")).check("hans", "55224", false);
    }

    policy_is_selected_by_client(site) {
        site.policy(policy_with_action("otppin=0").name("A").client("10.1.0.0/16"));
        site.policy(policy_with_action("otppin=2").name("B").client("10.2.0.0/16"));
        site.with_client("10.1.0.5").check("hans", "1234755224", true);
        site.with_client("10.2.0.5").check("hans", "287082", true);
        site.with_client("10.3.0.5").check("hans", "359152", false).check("hans", "1234359152", true);
    }

    user_policy_beats_a_wildcard_policy(site) {
        site.enroll("E1", "1234", "eva", "");
        site.policy(policy_with_action("otppin=1").name("A")).policy(policy_with_action("otppin=2").name("B").user("hans"));
        site.check("hans", "755224", true).check("eva", "pw-eva755224", true).check("eva", "287082", false);
    }

    a_policy_for_the_user_beats_one_for_the_realm(site) {
        site.policy(policy_with_action("otppin=2").name("A").user("hans")).policy(policy_with_action("otppin=1").name("B").realm("r1"));
        site.check("hans", "755224", true);
    }

    first_policy_by_name_wins_a_conflict(site) {
        site.policy(policy_with_action("otppin=2").name("B_pol")).policy(policy_with_action("otppin=1").name("A_pol"));
        site.check("hans", "pw-hans755224", true);
        let warning = "application linotp; policies A_pol and B_pol conflict on otppin; using A_pol";
        assert_eq!(&*site.state.last_audit().info, warning);
        site.check("hans", "287082", false);
    }

    policy_for_users_of_another_realm_does_not_apply(site) {
        site.policy(policy_with_action("otppin=2").user("*@r2"));
        site.check("hans", "755224", false).check("hans", "1234755224", true);
    }

    users_are_matched_by_resolver_attribute_and_exclusion(site) {
        for (n, user) in ["res1:", "*.res1:", "#mobile", "#mobile ~= 170", "*, !eva"].into_iter().enumerate() {
            site.policy(policy_with_action("otppin=2").user(user)).check("hans", HOTP_CODES[n], true);
        }
    }

    exclusions_alone_match_no_user(site) {
        site.policy(policy_with_action("otppin=2").user("!eva")).check("hans", "755224", false);
    }

    an_unassigned_token_follows_the_policy_of_its_realm(site) {
        site.enroll("U1", "1234", "", "r2");
        site.policy(policy_with_action("otppin=2").realm("r2"));
        assert_eq!(site.check_s("U1", "755224"), Ok(true));
    }

    a_token_without_a_realm_follows_the_default_realm(site) {
        site.enroll("U1", "1234", "", "");
        site.policy(policy_with_action("otppin=2").realm("r1"));
        assert_eq!(site.check_s("U1", "755224"), Ok(true));
    }

    an_unassigned_token_in_two_realms_is_an_error(site) {
        site.enroll("U1", "1234", "", "r2");
        site.state.change_token("U1", |token| token.realms = ["r1", "r2"].map(RealmName::from).to_vec());
        assert!(site.check_s("U1", "1234755224").is_err());
    }

    an_unassigned_token_has_no_user_password(site) {
        site.enroll("U1", "1234", "", "r1");
        site.policy(policy_with_action("otppin=1"));
        assert_eq!(site.check_s("U1", "1234755224"), Ok(false));
        assert_eq!(site.password_checks(), 0);
    }

    unknown_modes_are_rejected_or_fall_back_to_the_token_pin(site) {
        for action in ["otppin=4", "otppin=Password"] {
            assert!(site.set(policy_with_action(action)).is_err(), "{action}");
            site.invalid_policy(policy_with_action(action));
        }
        site.check("hans", "1234755224", true).check("hans", "287082", false);
    }

    inactive_policy_does_not_apply(site) {
        site.policy(policy_with_action("otppin=2").inactive()).check("hans", "755224", false);
        site.policy(policy_with_action("otppin=2")).check("hans", "755224", true);
    }

    the_pin_may_follow_the_otp(site) {
        site.state.set("PrependPin", "False");
        site.check("hans", "7552241234", true);
    }

    /// The fixture's clock is set to 20:30.
    policy_applies_only_in_its_time_window(site) {
        site.policy(policy_with_action("otppin=2").time("* 19 * * * *;")).check("hans", "755224", false);
        site.policy(policy_with_action("otppin=2").time("* 20 * * * *;")).check("hans", "755224", true);
    }

    /// Berlin is one hour ahead of the fixture's clock.
    time_conditions_use_the_configured_zone(site) {
        site.state.set("policy_time_zone", "CET-1CEST,M3.5.0,M10.5.0/3");
        site.policy(policy_with_action("otppin=2").time("* 21 * * 6 *;")).check("hans", "755224", true);
        site.policy(policy_with_action("otppin=2").time("* 20 * * 6 *;")).check("hans", "287082", false);
    }
}

#[test]
fn only_the_user_password_replaces_the_pin_of_spass() {
    for (action, wrong, right) in
        [("otppin=3", "bad", "good"), ("otppin=2", "", "good"), ("otppin=1", "good", "pw-hans")]
    {
        let mut site = Site::new();
        site.remove("H1");
        site.init(&init_request_with_type("spass", "P1", "good", "hans")).unwrap();
        site.policy(policy_with_action(action)).check("hans", wrong, false).check("hans", right, true);
    }
}
