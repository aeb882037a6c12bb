//! Auto-assignment of tokens, and purging of rollout tokens, at login.

use tessera_core::decide::login::validate::Check;
use tessera_core::decision::facts::{Answer, ForwardedLogin, Question, RemoteReply, RemoteServer};
use tessera_core::record::Pin;
use tessera_core::state::txn::Outcome;
use tessera_core::token::init::{Init, SeedSource, UpstreamParams};

use super::cases;
use super::site::{Site, enrollment_policy, init_request, pin_and_otp, request};
use crate::tokens::{OTPS, SEED};

/// Adds an unassigned token with seed `SEED` to a realm.
fn add_unassigned(site: &mut Site, serial: &str, realm: &str) {
    let mut request = init_request(serial, "", "", realm);
    request.seed.provided = Some(SEED.into());
    site.init(&request).unwrap();
}

fn owner(site: &Site, serial: &str) -> Option<String> {
    site.state.token(serial).owner.as_ref().map(|owner| owner.user_id.to_string())
}

cases! {
    password_and_otp_assign_the_token(site) {
        add_unassigned(&mut site, "S1", "r1");
        site.check("eva", &format!("pw-eva{}", OTPS[3]), false);
        site.policy(enrollment_policy("autoassignment"));
        for (pass, why) in [
            (format!("wrong{}", OTPS[3]), "the password is wrong"),
            ("pw-eva000000".to_owned(), "the OTP is wrong"),
            (OTPS[3].to_owned(), "the password is missing"),
        ] {
            site.check("eva", &pass, false);
            assert_eq!(owner(&site, "S1"), None, "{why}");
        }
        assert_eq!(site.state.usage("S1").next_counter, 0);
        site.check("eva", &format!("pw-eva{}", OTPS[3]), true);
        assert_eq!(owner(&site, "S1").as_deref(), Some("id-eva"));
        assert_eq!((&*site.state.last_audit().serial, site.state.usage("S1").next_counter), ("S1", 4));
        site.check("eva", &format!("pw-eva{}", OTPS[3]), false);
        site.check("eva", &format!("pw-eva{}", OTPS[4]), true);
    }

    /// The upstream server receives the login name and the full password, unchanged.
    remote_token_is_assigned_if_its_server_accepts(site) {
        site.policy(enrollment_policy("autoassignment"));
        for (serial, server) in [("R1", "https://one.example"), ("R2", "https://one.example"), ("R3", "https://two.example")] {
            let server = Some(server.to_owned());
            let remote = UpstreamParams { server, realm: Some("theirs".to_owned()), ..UpstreamParams::default() };
            let request = Init { token_type: Some("remote".to_owned()), remote, ..init_request(serial, "", "", "r1") };
            site.init(&Init { seed: SeedSource::default(), ..request }).unwrap();
        }
        let question = |server: &str, pass: &str| {
            let url = format!("https://{server}.example/validate/check");
            let login = ForwardedLogin {
                http: Default::default(),
client: Some([127, 0, 0, 1].into()),
                user: "eva".to_owned(),
                pass: pass.into(),
                transaction: None,
                parameters: vec![("realm".to_owned(), "theirs".to_owned())], timeout_seconds: None };
            Question::ForwardLogin { servers: vec![RemoteServer::Http { url, verify_tls: true }], login: Box::new(login) }
        };
        let yes = || Answer::Remote(RemoteReply::Http(r#"{"result": {"status": true, "value": true}}"#.to_owned()));
        site.state.answers.push((question("one", "pw-eva123456"), yes()));
        site.state.answers.push((question("one", "wrong123456"), yes()));
        site.check("eva", "pw-eva123456", false);
        assert!(!site.state.questions.contains(&question("one", "pw-eva123456")), "there is no policy");
        site.policy(enrollment_policy("autoassignment, autoassignment_forward"));
        site.check("eva", "pw-eva654321", false).check("eva", "wrong123456", false);
        assert!(!site.state.questions.contains(&question("one", "wrong123456")), "a wrong password is not forwarded");
        assert_eq!(site.state.max_concurrent_questions, 2, "servers are queried concurrently");
        site.check("eva", "pw-eva123456", true);
        assert_eq!((owner(&site, "R1").as_deref(), owner(&site, "R2")), (Some("id-eva"), None));
        assert_eq!(site.state.questions.iter().filter(|asked| **asked == question("one", "pw-eva123456")).count(), 1);

        // If two servers accept the login, it is unclear which token it belongs to.
        site.state.change_token("R1", |token| token.owner = None);
        site.state.answers.push((question("two", "pw-eva123456"), yes()));
        site.check("eva", "pw-eva123456", false);
        assert!(site.state.last_audit().info.contains("several servers"), "{}", site.state.last_audit().info);
    }

    wrong_otp_skips_the_password_check(site) {
        add_unassigned(&mut site, "S1", "r1");
        site.policy(enrollment_policy("autoassignment")).check("eva", "pw-eva000000", false);
        assert_eq!(site.password_checks(), 0);
    }

    the_password_becomes_the_pin_unless_a_policy_forbids_it(site) {
        add_unassigned(&mut site, "S1", "r1");
        site.policy(enrollment_policy("autoassignment, ignore_autoassignment_pin"));
        site.check("eva", &format!("pw-eva{}", OTPS[0]), true);
        site.check("eva", &format!("pw-eva{}", OTPS[1]), false).check("eva", OTPS[1], true);
    }

    autoassignment_skips_users_who_have_a_token(site) {
        add_unassigned(&mut site, "S1", "r1");
        site.policy(enrollment_policy("autoassignment, autoassignment_without_password"));
        site.check("hans", &format!("pw-hans{}", OTPS[0]), false).check("hans", OTPS[0], false);
        assert_eq!(owner(&site, "S1"), None);
        site.state.change_token("H1", |token| token.active = false);
        site.check("hans", OTPS[0], false);
        assert_eq!(owner(&site, "S1"), None, "a disabled token still counts");
    }

    the_otp_alone_assigns_the_token(site) {
        add_unassigned(&mut site, "S1", "r1");
        site.policy(enrollment_policy("autoassignment_without_password"));
        let of_type = |name: &str, otp: &str| Check { token_type: Some(name.to_owned()), ..request("eva", otp) };
        assert!(!site.state.run(&of_type("totp", OTPS[0])).unwrap().accepted());
        let by_serial = Check { serial: Some("S1".to_owned()), ..request("eva", OTPS[0]) };
        assert!(!site.state.run(&by_serial).unwrap().accepted(), "eva does not own the token");
        assert_eq!(owner(&site, "S1"), None, "a check by serial assigns nothing");
        assert!(site.state.run(&of_type("hmac", OTPS[1])).unwrap().accepted());
        assert_eq!((owner(&site, "S1").as_deref(), &site.state.token("S1").pin), (Some("id-eva"), &Pin::Unset));
        assert_eq!(site.password_checks(), 0);
        site.check("eva", OTPS[1], false).check("eva", OTPS[2], true);
    }

    tokens_come_from_the_user_realm_or_the_policy_realm(site) {
        add_unassigned(&mut site, "S2", "r2");
        site.policy(enrollment_policy("autoassignment_without_password")).check("eva", OTPS[0], false);
        site.policy(enrollment_policy("autoassignment_without_password, autoassignment_from_realm=R2")).check("eva", OTPS[0], true);
        let realms: Vec<String> = site.state.token("S2").realms.iter().map(ToString::to_string).collect();
        assert_eq!(realms, ["r1"]);
    }

    ambiguous_otp_assigns_nothing(site) {
        add_unassigned(&mut site, "S1", "r1");
        add_unassigned(&mut site, "S2", "r1");
        site.policy(enrollment_policy("autoassignment_without_password")).check("eva", OTPS[0], false);
        assert!(site.state.last_audit().info.contains("several tokens"));
        assert_eq!((owner(&site, "S1"), owner(&site, "S2")), (None, None));
        assert_eq!(site.state.usage("S1").next_counter, 0, "no OTP is consumed");
        site.state.change_token("S2", |token| token.active = false);
        site.check("eva", OTPS[0], true);
    }

    token_limits_apply_to_autoassignment(site) {
        add_unassigned(&mut site, "S1", "r1");
        site.policy(enrollment_policy("autoassignment_without_password, maxtoken=0")).check("eva", OTPS[0], false);
        assert!(site.state.last_audit().info.contains("not assigned"), "{}", site.state.last_audit().info);
        assert_eq!(owner(&site, "S1"), None);
    }

    /// If two users send the same OTP to different nodes, the second transaction must not commit.
    token_is_assigned_only_once(site) {
        add_unassigned(&mut site, "S1", "r1");
        site.add_user("res1", "otto", &[]);
        site.policy(enrollment_policy("autoassignment_without_password"));
        let one = site.state.decide(&request("eva", OTPS[0]));
        let other = site.state.decide(&request("otto", OTPS[0]));
        assert!(one.reply.unwrap().accepted() && other.reply.unwrap().accepted());
        assert!(matches!(site.state.apply(one.txn), Outcome::Committed(_)));
        assert!(matches!(site.state.apply(other.txn), Outcome::Conflict(..)));
        site.check("otto", OTPS[0], false);
    }

    rollout_tokens_are_purged_after_a_regular_login(site) {
        let rollout = |serial: &str| Init { rollout: true, ..init_request(serial, "good", "hans", "") };
        site.init(&Init { token_type: Some("spass".to_owned()), ..rollout("R1") }).unwrap();
        site.check("hans", &pin_and_otp(0), true);
        assert!(site.token_exists("R1"), "not purged without a policy");
        site.policy(enrollment_policy("purge_rollout_token").user("eva")).check("hans", &pin_and_otp(1), true);
        assert!(site.token_exists("R1"));
        site.policy(enrollment_policy("purge_rollout_token")).check("hans", "1234000000", false);
        assert!(site.token_exists("R1"));
        site.check("hans", &pin_and_otp(2), true);
        assert!(!site.token_exists("R1") && site.token_exists("H1"));
        assert!(site.state.last_audit().info.contains("purged rollout tokens:R1"));
        site.check("hans", &pin_and_otp(3), true);
    }
}
