//! A random configuration, and the facts that the model tracks about it.

use std::collections::BTreeSet;

use serde_json::json;
use tessera_core::secret::random::Random;
use tessera_core::settings::protection::SPRAYING_USERS;

use crate::policies::guards::*;
use crate::policies::migration::slow_pin;
use crate::tokens::{SEED, init};

/// The realms in which hans exists. The first is the default realm.
pub(super) const REALMS: [&str; 3] = ["office", "wifi", "lab"];
pub(super) const SAME_NAME_USER_PIN: &str = "other-pin";

pub(super) struct World {
    pub(super) site: Site,
    random: Random,
    /// The realm of the owner's tokens.
    pub(super) home_realm: &'static str,
    pub(super) tokens: Vec<&'static str>,
    /// The PIN or password that precedes an OTP.
    pub(super) secret: &'static str,
    pub(super) waives_portal_factor: bool,
    /// Other realms in which a policy explicitly allows logins without a token. `autoenroll_realms` lists those in
    /// which a policy auto-enrolls a token.
    pub(super) waived_realms: Vec<&'static str>,
    pub(super) autoenroll_realms: Vec<&'static str>,
    /// The kinds of success that have occurred.
    pub(super) success_kinds: BTreeSet<String>,
    /// The events so far, which are printed if the test fails.
    history: Vec<String>,
}

impl World {
    pub(super) fn generate(seed: u32) -> Self {
        let mut entropy = [0; 32];
        entropy[..4].copy_from_slice(&seed.to_be_bytes());
        let mut world = Self {
            site: site(),
            random: Random::new(&entropy),
            home_realm: REALMS[0],
            tokens: Vec::new(),
            secret: PIN,
            waives_portal_factor: false,
            waived_realms: Vec::new(),
            autoenroll_realms: Vec::new(),
            success_kinds: BTreeSet::new(),
            history: vec![format!("world {seed}")],
        };
        world.generate_realms();
        world.generate_tokens();
        world.generate_policies();
        for realm in REALMS {
            single_sign_on::add_client(&mut world.site, realm, realm, None);
        }
        world.site.list_gateway();
        if world.random_below(4) > 0 {
            world.site.state.set(SPRAYING_USERS, "3");
            world.log("three users block a source".to_owned());
        }
        world
    }

    /// Generates the realms. In `res1` and `mirror`, `hans` has the same ID; `res2` has a different user who is also
    /// named `hans`.
    fn generate_realms(&mut self) {
        self.site.state.delete(Key::Token("H1".into()));
        self.site.add_hans_to_second_resolver();
        self.site.state.add_user("res2", "hans", "another-hans");
        for realm in REALMS {
            let resolvers =
                self.pick::<&[&str]>(&[&["res1"], &["mirror"], &["res1", "mirror"], &["mirror", "res1"]]);
            self.site.state.add_realm(realm, resolvers);
            self.log(format!("realm {realm}: {resolvers:?}"));
        }
        let resolvers = self.pick::<&[&str]>(&[&["res1"], &["res1", "mirror"], &["res2", "res1"]]);
        self.site.state.add_realm(ADMIN_REALM, resolvers);
        self.site.state.add_realm("partners", &["res2"]);
        self.site.state.set("DefaultRealm", REALMS[0]);
        self.log(format!("administrators: {resolvers:?}"));
    }

    fn generate_tokens(&mut self) {
        if self.random_below(2) == 0 {
            self.policy("otp_pin_encrypt=1", "enrollment", "*");
        }
        self.home_realm = self.pick(&["office", "office", "wifi"]);
        self.tokens = self
            .pick::<&[&str]>(&[&["H1"], &["P1"], &["S1"], &["P1", "S1"], &["H1", "P1"], &["H1", "P1", "S1"]])
            .to_vec();
        for serial in self.tokens.clone() {
            match serial {
                "H1" if self.random_below(3) == 0 => self.migrate_key_fob(),
                "H1" => self.site.enroll("H1", PIN, "hans", self.home_realm),
                "P1" => self.site.add_phone(self.home_realm),
                _ => drop(self.site.init(&device_init_request("sms", "S1", self.home_realm)).unwrap()),
            }
            // Avoid lockouts, which would make the rest of the run trivial.
            self.site.state.change_token(serial, |token| token.fail_count_max = 1000);
            if serial == "H1" && self.random_below(2) == 0 {
                self.site.state.change_token(serial, |token| token.realms.push(ADMIN_REALM.into()));
                self.log("H1 is also in the admin realm".to_owned());
            }
        }
        self.site.init(&init("N1", SEED, SAME_NAME_USER_PIN, "hans@partners")).unwrap();
        self.site.wait(1);
        self.log(format!("tokens {:?} in {}", self.tokens, self.home_realm));
    }

    /// Creates H1 by a migration, so that its PIN has a foreign hash.
    fn migrate_key_fob(&mut self) {
        self.site.enroll("H1", PIN, "hans", self.home_realm);
        let owner = self.site.state.token("H1").owner.clone().unwrap();
        let owner = json!({ "resolver": owner.resolver.resolver(), "user_id": owner.user_id });
        self.site.state.delete(Key::Token("H1".into()));
        self.site.migrate(
            json!({ "serial": "H1", "owner": owner, "realms": [self.home_realm], "pin": slow_pin(PIN) }),
        );
        self.log("H1 is migrated".to_owned());
    }

    fn generate_policies(&mut self) {
        for (action, scope) in [
            ("passthru", "authentication"),
            ("passOnNoToken", "authentication"),
            ("autoenrollment=totp", "enrollment"),
        ] {
            let Some(realm) = self.pick(&[None, None, Some("*"), Some("*"), Some("office"), Some("lab")])
            else {
                continue;
            };
            self.policy(action, scope, realm);
            if realm != "*" && realm != self.home_realm {
                if scope == "enrollment" { &mut self.autoenroll_realms } else { &mut self.waived_realms }
                    .push(realm);
            }
        }
        let portal = self.pick(&["mfa_login, mfa_passOnNoToken, ", "mfa_login, ", "mfa_login=false, ", ""]);
        self.waives_portal_factor = portal.contains("false");
        self.policy(&format!("{portal}enrollTOTP, verify, delete"), "selfservice", "*");
        if self.random_below(2) == 0 {
            self.secret = PASSWORD;
            self.policy("otppin=password", "authentication", "office, wifi, lab");
        }
        if self.random_below(4) > 0 {
            self.policy("challenge_response=*", "authentication", "*");
        }
        if self.random_below(4) > 0 {
            self.policy("otp_separator=',', radius_chap=chap", "authentication", "*");
        }
        if self.random_below(8) == 0 {
            self.policy("setrealm=office", "authorization", "*");
        }
        if self.random_below(4) == 0 {
            self.site.state.set("PassOnUserNoToken", "True");
            self.log("PassOnUserNoToken".to_owned());
        }
    }

    fn policy(&mut self, action: &str, scope: &str, realm: &str) {
        self.site.policy(
            policy_with_action(action).name(&format!("p{}", self.history.len())).scope(scope).realm(realm),
        );
        self.log(format!("policy {action} for {realm}"));
    }

    pub(super) fn change_outage(&mut self) {
        let down = self.pick(&[None, None, None, Some("res1"), Some("mirror"), Some("res2")]);
        self.site.state.unavailable_resolvers = down.map(TestState::spec).into_iter().collect();
        self.log(format!("unavailable: {down:?}"));
    }

    /// Picks a random address and Calling-Station-Id for a check. The owner and the thief may share them.
    pub(super) fn with_random_source(&mut self, check: Check) -> Check {
        let client = self.pick(&["192.0.2.1", "192.0.2.1", "192.0.2.1", "198.51.100.7"]);
        self.site.with_client(client);
        with_calling_station(check, self.pick(&["", "", "", "laptop"]))
    }

    /// Combines a password and a challenge response, either in the static-challenge format or joined by a separator.
    pub(super) fn combine_password_and_answer(&mut self, password: &str, answer: &str) -> String {
        self.pick(&[static_challenge(password, answer), format!("{password},{answer}")])
    }

    pub(super) fn random_below(&mut self, bound: u32) -> u32 {
        self.random.next_below(bound)
    }

    pub(super) fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[usize::try_from(self.random_below(choices.len().try_into().unwrap())).unwrap()].clone()
    }

    pub(super) fn log(&mut self, event: String) {
        self.history.push(event);
    }

    #[track_caller]
    pub(super) fn require(&self, condition: bool, violation: &str) {
        assert!(
            condition,
            "{violation}, after:\n{}\n{:?}",
            self.history.join("\n"),
            self.site.state.last_audit()
        );
    }
}
