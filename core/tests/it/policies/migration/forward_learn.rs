//! The `forward_learn` policy.

use serde_json::json;
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::selfservice::verify_factor::{VerifyFactor, VerifyPurpose, VerifyStep};
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::decision::facts::{Question, RemoteReply};
use tessera_core::record::Key;

use super::{FORWARD_AND_LEARN, slow_pin};
use crate::policies::cases;
use crate::policies::site::{Site, pin_and_otp, policy_with_action, request};
use crate::tokens::{OTPS_FROM_COUNTER_35, SEED};

/// Logs in with a credential that the old server accepts, and returns the note in the audit log.
fn forward(site: &mut Site, user: &str, pass: &str) -> String {
    site.mock_old_server((user, "r1"), pass, RemoteReply::Accepted);
    site.check(user, pass, true).state.last_audit().info.to_string()
}

cases! {
    tessera_takes_over_after_learning(site) {
        site.policy(policy_with_action(FORWARD_AND_LEARN));
        let users: Vec<String> = (0..20).map(|number| format!("user{number}")).collect();
        for user in &users {
            site.add_user("res1", user, &[]);
            let owner = json!({ "resolver": "res1", "user_id": format!("id-{user}") });
            site.migrate(json!({ "serial": user, "owner": owner, "pin": slow_pin("1234") }));
            forward(&mut site, user, &pin_and_otp(0));
            forward(&mut site, user, &pin_and_otp(1));
        }
        let status = site.migration_status();
        assert_eq!((status.users, status.matched_logins, status.forwarded_logins, status.foreign_pins), (20, 40, 40, 0));
        site.state.delete(Key::Policy("P".into()));
        for user in &users {
            site.check(user, &pin_and_otp(0), false).check(user, &pin_and_otp(1), false);
            site.check(user, &pin_and_otp(2), true);
        }
    }

    a_code_that_any_server_accepted_is_used_up(site) {
        site.policy(policy_with_action("forward_server=https://old.example.org/"));
        forward(&mut site, "hans", &pin_and_otp(0));
        assert_eq!((site.check_s("H1", &pin_and_otp(0)), site.migration_status().users), (Ok(false), 0));
        site.state.delete(Key::Policy("P".into()));
        site.check("hans", &pin_and_otp(0), false).check("hans", &pin_and_otp(1), true);
    }

    side_by_side_outranks_the_old_servers_own_forwarding(site) {
        let relay = "forward_server=https://third.example.org/, forward_on_no_token";
        site.policy(policy_with_action(relay).name("migrated").realm("r1").user("hans, eva"));
        site.policy(policy_with_action(FORWARD_AND_LEARN).realm("*"));
        assert!(forward(&mut site, "hans", &pin_and_otp(0)).contains("would be accepted"));
        forward(&mut site, "eva", "a code of the third server");
        assert!(!format!("{:?}", site.state.questions).contains("third.example.org"));
    }

    only_accepted_logins_are_learned(site) {
        site.policy(policy_with_action(FORWARD_AND_LEARN));
        site.mock_old_server(("hans", "r1"), &pin_and_otp(1), RemoteReply::Rejected);
        site.check("hans", &pin_and_otp(1), false).check("hans", &pin_and_otp(2), false);
        assert_eq!((site.state.usage("H1").next_counter, site.migration_status().users), (0, 0));
    }

    mismatches_are_reported_but_only_a_block_changes_the_reply(site) {
        site.policy(policy_with_action(FORWARD_AND_LEARN));
        let before = site.state.token("H1");
        assert!(forward(&mut site, "eva", &pin_and_otp(5)).contains("the user has no token"));
        assert!(forward(&mut site, "hans", "1234000000").contains("no token matches this OTP"));
        assert!(forward(&mut site, "hans", "4321755224").contains("the PIN does not match"));
        assert_eq!((site.state.token("H1"), site.failures("H1"), site.state.usage("H1").next_counter), (before, 0, 1));
        site.state.change_token("H1", |token| token.active = false);
        site.mock_old_server(("hans", "r1"), &pin_and_otp(1), RemoteReply::Accepted);
        assert!(site.check("hans", &pin_and_otp(1), false).state.last_audit().info.contains("disabled"));
        site.state.change_token("H1", |token| token.active = true);
        assert!(forward(&mut site, "hans", &pin_and_otp(2)).contains("would be accepted"));
        let status = site.migration_status();
        assert_eq!((status.matched_logins, status.forwarded_logins), (1, 5));
        assert_eq!(status.unmatched_examples, ["eva@r1"]);
    }

    token_beyond_the_window_catches_up_unless_the_code_may_be_anothers(site) {
        site.policy(policy_with_action(FORWARD_AND_LEARN)).migrate(json!({ "seed": SEED }));
        let otp = OTPS_FROM_COUNTER_35[0];
        for (pin, serial, expected) in [("1234", "OTHER", 0), ("a new PIN", "", 36)] {
            let pass = format!("{pin}{otp}");
            let reply = json!({ "result": { "status": true, "value": true }, "detail": { "serial": serial } });
            site.mock_old_server(("eva", "r1"), &pass, RemoteReply::Http(reply.to_string()));
            assert_eq!(site.check("eva", &pass, true).state.usage("M1").next_counter, expected, "{pin} {serial}");
        }
    }

    an_exemption_survives_input_that_looks_like_an_otp(site) {
        for (user, action, pass, keeps_exemption) in [
            ("a140385", "passthru", "pw-a140385", true),
            ("lotte", "passOnNoToken", "x123456", true),
            ("enrolled-there", "passthru", "1234755224", false),
        ] {
            site.add_user("res1", user, &[]);
            site.policy(policy_with_action(action).name("exemption")).policy(policy_with_action(FORWARD_AND_LEARN));
            forward(&mut site, user, pass);
            site.state.delete(Key::Policy("P".into()));
            site.check(user, &format!("pw-{user}"), keeps_exemption);
        }
    }

    an_exemption_survives_a_made_up_transaction(site) {
        site.policy(policy_with_action("passOnNoToken").name("exemption")).policy(policy_with_action(FORWARD_AND_LEARN));
        site.mock_old_server(("eva", "r1"), "x", RemoteReply::Accepted);
        if let (Question::ForwardLogin { login, .. }, _) = &mut site.state.answers[0] {
            login.transaction = Some("1".to_owned());
            login.parameters.extend(["transactionid", "state"].map(|name| (name.to_owned(), "1".to_owned())));
        }
        let check = Check { transaction_id: Some("1".to_owned()), ..request("eva", "x") };
        assert!(site.state.run(&check).unwrap().accepted());
        site.state.delete(Key::Policy("P".into()));
        site.check("eva", "x", true);
    }

    one_time_token_is_used_up(site) {
        site.migrate(json!({ "token_type": "spass", "info": { "count_auth_success_max": 1 } }));
        forward(site.policy(policy_with_action(FORWARD_AND_LEARN)), "eva", "1234");
        site.state.delete(Key::Policy("P".into()));
        site.check("eva", "1234", false);
    }

    remote_token_is_not_asked_again(site) {
        site.migrate(json!({ "token_type": "remote", "info": { "remote.server": "https://a.example.org" } }));
        forward(site.policy(policy_with_action(FORWARD_AND_LEARN)), "eva", "1234000000");
        assert!(!format!("{:?}", site.state.questions).contains("//a.example.org"));
        assert_eq!(site.migration_status().unchecked_logins, 1);
    }

    portal_sign_in_is_learned_too(site) {
        site.policy(policy_with_action(FORWARD_AND_LEARN)).allow("mfa_login");
        site.mock_old_server(("hans", "r1"), &pin_and_otp(0), RemoteReply::Accepted);
        let session = site.sign_in(SessionKind::Portal, "hans");
        let step = VerifyStep::Answer(pin_and_otp(0).as_str().into());
        assert!(site.run_action(&session, VerifyFactor::new(VerifyPurpose::SignIn, step, None)).unwrap().accepted);
        site.state.delete(Key::Policy("P".into()));
        site.check("hans", &pin_and_otp(0), false).check("hans", &pin_and_otp(1), true);
    }
}
