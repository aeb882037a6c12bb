//! Realms that prefer their first resolver, and privacyIDEA's rules for login names.

use std::sync::Arc;

use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::users::realm::DelRealm;
use tessera_core::record::{EntryPoint, Key, RealmV1, Record};

use super::cases;
use super::site::{Site, pin_and_otp, policy_with_action, request};
use crate::state::TestState;
use crate::tokens::some_string;

const PREFER_FIRST: &str = "prefer_first_resolver.r12";
const NAMES: &str = "privacyidea_login_names";

fn accepts_eva(site: &mut Site, login: &str, realm: &str, resolver: &str) -> bool {
    let user =
        UserParams { user: login.to_owned(), realm: some_string(realm), res_conf: some_string(resolver) };
    site.state.run(&Check { user, ..request(login, "pw-eva") }).unwrap().accepted()
}

cases! {
    first_resolver_hides_a_namesake_and_their_token(site) {
        site.enroll("M1", "1234", "max", "r12");
        site.state.add_user("res1", "max", "another-id");
        site.policy(policy_with_action("passthru").realm("r12"));
        site.check("max@r12", "max-password", false);
        site.state.set(PREFER_FIRST, "True");
        site.check("max@r12", "max-password", true);
        site.check("max@r12", "pw-max", false).check("max@r12", &pin_and_otp(0), false);
    }

    policy_of_a_later_resolver_does_not_apply(site) {
        site.add_user("res2", "eva", &[]);
        site.policy(policy_with_action("passthru").user("res2:")).check("eva@r12", "pw-eva", true);
        site.state.set(PREFER_FIRST, "True");
        site.check("eva@r12", "pw-eva", false).check("max@r12", "pw-max", true);
        assert!(!accepts_eva(&mut site, "eva", "r12", "res2"));
    }

    joining_an_earlier_resolver_does_not_waive_the_token(site) {
        site.state.set(PREFER_FIRST, "True");
        site.enroll("M1", "1234", "max", "r12");
        site.add_user("res1", "max", &[]);
        site.policy(policy_with_action("passthru").realm("r12")).check("max@r12", "pw-max", false);
    }

    only_the_outage_of_an_earlier_resolver_stops_a_login(site) {
        site.state.set(PREFER_FIRST, "True");
        site.enroll("M1", "1234", "max", "r12");
        site.policy(policy_with_action("passthru"));
        site.state.unavailable_resolvers.insert(TestState::spec("res1"));
        site.check("max@r12", &pin_and_otp(0), false);
        site.state.unavailable_resolvers.clear();
        site.check("max@r12", &pin_and_otp(0), true);
        site.state.unavailable_resolvers.insert(TestState::spec("res2"));
        site.check("eva@r12", "pw-eva", true);
    }

    login_by_serial_follows_the_pin_policy_of_the_owner(site) {
        site.state.set(NAMES, "True");
        site.enroll("M1", "1234", "max", "r12");
        site.policy(policy_with_action("otppin=1").user("max"));
        for (pass, expected) in [("1234755224", false), ("pw-max755224", true)] {
            let check = Check { serial: some_string("M1"), ..request("", pass) };
            assert_eq!(site.state.run(&check).unwrap().accepted(), expected, "{pass}");
        }
    }

    only_a_challenged_token_answers_a_plugin(site) {
        site.state.set(NAMES, "True");
        site.enroll("M1", "9999", "max", "r12");
        site.enroll("M2", "1234", "max", "r12");
        site.policy(policy_with_action("challenge_response=hmac"));
        let mut check = request("max@r12", "9999");
        check.source.entry = EntryPoint::Plugin;
        let challenge = site.state.run(&check).unwrap().challenge.unwrap();
        check.transaction_id = Some(challenge.transaction_id().to_string());
        site.policy(policy_with_action("challenge_response=totp"));
        for (pass, expected) in [("1234755224", false), ("755224", true)] {
            check.pass = request("", pass).pass;
            assert_eq!(site.state.run(&check).unwrap().accepted(), expected, "{pass}");
        }
    }

    preference_is_deleted_with_its_realm(site) {
        site.state.set(PREFER_FIRST, "True");
        site.state.run(&DelRealm { realm: some_string("r12") }).unwrap();
        site.state.add_realm("r12", &["res1", "res2"]);
        site.state.add_user("res2", "eva", "another-id");
        site.policy(policy_with_action("passthru")).check("eva@r12", "pw-eva", false);
    }

    /// The results follow `split_user` and `get_user_from_param` in privacyIDEA 3.14.
    names_are_split_like_privacyidea(site) {
        site.policy(policy_with_action("passthru")).state.set(NAMES, "True");
        for (splits, login, realm, expected) in [
            ("True", "eva@R1", "", true),
            ("True", r"r1\eva", "", true),
            ("True", "eva@r2", "r1", true),
            ("True", r"NT\eva", "r1", true),
            ("True", "eva@r1", "r2", false),
            ("True", r"NT\eva", "", false),
            ("True", "eva@nowhere", "r1", false),
            ("True", "eva@r1@nowhere", "", false),
            ("True", "eva@", "", false),
            ("False", "eva@r1", "", false),
        ] {
            site.state.set("splitAtSign", splits);
            assert_eq!(accepts_eva(&mut site, login, realm, ""), expected, "{splits} {login} {realm}");
        }
    }

    conditions_match_every_value_of_the_login_attribute(site) {
        site.add_user("res1", "abe", &[]);
        let entry = Arc::make_mut(&mut site.state.directory.last_mut().unwrap().entry);
        entry.ignores_case = true;
        entry.multi_valued.insert("username".to_owned(), vec!["abe".to_owned(), "Zed".to_owned()]);
        site.policy(policy_with_action("passthru").user("zed")).check("zed", "pw-abe", false);
        site.state.set(NAMES, "True");
        for (users, expected) in [("*, !zed", false), ("zed", true), ("zed.res1:", true), ("eva", false)] {
            site.policy(policy_with_action("passthru").user(users));
            site.check("zed", "pw-abe", expected).check("abe", "pw-abe", expected);
        }
    }

    administrators_can_name_their_realm(site) {
        let resolvers = vec![TestState::spec("res1")];
        site.state.put(Key::Realm("linotp_admins".into()), Record::Realm(Arc::new(RealmV1 { resolvers })));
        for (switch, login, password, expected) in [
            ("False", "eva@r1", "pw-eva", None),
            ("True", "eva@r1", "pw-eva", Some("eva")),
            ("True", "eva@r1", "wrong", None),
            ("True", "eva@r2", "pw-eva", None),
            ("True", "max@r12", "pw-max", None),
        ] {
            site.state.set(NAMES, switch);
            let admin = site.state.run(&AdminLogin { login: login.to_owned(), password: password.into() });
            assert_eq!(admin.unwrap().map(|admin| admin.administrator.login).as_deref(), expected, "{login}");
        }
    }
}
