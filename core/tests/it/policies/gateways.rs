//! RADIUS clients, reply attributes and `auth_cache`.

use std::sync::Arc;

use tessera_core::configuration::Configuration;
use tessera_core::context::GUARDS_LEVEL;
use tessera_core::decide::login::radius::{RadiusAnswer, RadiusLogin};
use tessera_core::decide::system::gateway::SetGateway;
use tessera_core::record::{Key, Pin, Record};

use super::cases;
use super::site::{O, P, Site, answer, p, request};

fn vpn() -> SetGateway {
    SetGateway { name: "vpn".to_owned(), addresses: Some("192.0.2.9/24".to_owned()), ..SetGateway::default() }
}

fn pin(counter: usize) -> String {
    format!("1234{}", O[counter])
}

fn login(user: &str, password: &str) -> RadiusLogin {
    RadiusLogin {
        gateway: "vpn".to_owned(),
        user: user.to_owned(),
        password: Some(password.into()),
        ..RadiusLogin::default()
    }
}

const fn reply(action: &str) -> P<'_> {
    p(action).scope("authorization")
}

impl Site {
    fn with_vpn(&mut self) -> &mut Self {
        self.state.run(&vpn()).unwrap();
        self
    }

    fn radius(&mut self, login: &RadiusLogin) -> RadiusAnswer {
        self.state.run(login).unwrap().into()
    }

    fn hans_is_in(&mut self, groups: impl Iterator<Item = String>) {
        let groups = groups.map(|name| format!("cn={name},dc=example")).collect();
        Arc::make_mut(&mut self.state.directory[0].entry).several.insert("memberOf".to_owned(), groups);
    }
}

cases! {
    a_change_keeps_what_it_does_not_name(site) {
        site.state.set_level(3);
        assert!(site.state.run(&vpn()).unwrap_err().to_string().contains("once all nodes run"));
        site.state.set_level(GUARDS_LEVEL);
        let secret = site.state.run(&vpn()).unwrap().unwrap();
        let change = SetGateway { addresses: None, realm: Some("R2".to_owned()), ..vpn() };
        assert_eq!(site.state.run(&change), Ok(None));
        let stored = Configuration::load(&site.state).gateways.remove(0);
        assert_eq!(stored.addresses(), ["192.0.2.0/24"]);
        assert_eq!(*stored.secret(&site.state.keyring).unwrap(), secret.expose().as_bytes());
        assert!(Record::Gateway(stored.record).has_sealed(&Key::Gateway(stored.name)));
        assert_eq!(site.radius(&login("hans@r1", &pin(0))), RadiusAnswer::Reject, "the client is bound to realm r2");
    }

    unusable_clients_are_refused_with_the_cause(site) {
        let some = |text: &str| Some(text.to_owned());
        for (request, told) in [
            (SetGateway { is_new: Some(true), ..vpn() }, "vpn already"),
            (SetGateway { name: "two".to_owned(), is_new: Some(false), ..vpn() }, "no RADIUS client two"),
            (SetGateway { name: "two".to_owned(), ..vpn() }, "vpn has it already"),
            (SetGateway { name: "a b".to_owned(), ..vpn() }, "letters, digits"),
            (SetGateway { addresses: some("::1; vpn.example"), ..vpn() }, "'vpn.example' is neither"),
            (SetGateway { addresses: some(" "), ..vpn() }, "1 to 32"),
            (SetGateway { realm: some("none"), ..vpn() }, "no realm none"),
            (SetGateway { secret: Some("testing123".into()), ..vpn() }, "16 to 128"),
            (SetGateway { certificate: some("CN=vpn"), ..vpn() }, "a host name"),
        ] {
            let refusal = site.with_vpn().state.run(&request).unwrap_err().to_string();
            assert!(refusal.contains(told), "{refusal}");
        }
    }

    nobody_passes_without_a_name_or_by_chap(site) {
        site.with_vpn().state.set("PassOnUserNoToken", "True");
        assert_eq!(site.radius(&login("eva", "x")), RadiusAnswer::Accept(Vec::new()));
        assert_eq!(site.radius(&login("", "x")), RadiusAnswer::Reject);
        assert_eq!(site.radius(&RadiusLogin { password: None, ..login("eva", "") }), RadiusAnswer::Reject);
    }

    attributes_add_up_and_the_closest_policy_has_the_single_ones(site) {
        site.with_vpn().hans_is_in(["vpn-a", "mail", "VPN-b"].map(str::to_owned).into_iter());
        site.policy(reply("radius_reply=Session-Timeout=60; Class={groups:vpn-*}").named("A"));
        site.policy(reply("radius_reply=Session-Timeout=5; Class=vpn-a").named("B").user("hans"));
        assert_eq!(*Configuration::load(&site.state).policies.attributes(), ["memberOf".into()]);
        let wanted = [("Session-Timeout", "5"), ("Class", "vpn-a"), ("Class", "VPN-b")];
        let wanted = wanted.map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(site.radius(&login("hans", &pin(0))), RadiusAnswer::Accept(wanted.into()));
    }

    nobody_gets_in_without_attributes_that_cannot_be_sent(site) {
        site.with_vpn().hans_is_in((0..500).map(|number| format!("group-{number}")));
        let cases = [("Class={groups}", "one packet"), ("Framed-IP-Address={email}", "IPv4")];
        for (counter, (value, told)) in cases.into_iter().enumerate() {
            site.policy(reply(&format!("radius_reply={value}")));
            assert_eq!(site.radius(&login("hans", &pin(counter))), RadiusAnswer::Reject);
            assert!(site.reason().contains(told) && !site.state.last_audit().success, "{}", site.reason());
        }
    }

    mistakes_in_these_actions_are_refused_whatever_the_setting(site) {
        site.state.set("policy_action_validation", "False");
        for policy in [reply("radius_reply=Clas=a"), p("auth_cache=25h"), p("auth_cache=4h/5m"), p("auth_cache")] {
            assert!(site.set(policy).is_err(), "{policy:?}");
        }
    }

    a_credential_stands_as_often_and_as_long_as_the_policy_says(site) {
        site.with_vpn().policy(p("auth_cache=10s/2"));
        for accepted in [true, true, true, false] {
            site.check("hans", &pin(0), accepted);
        }
        for (seconds, accepted) in [(0, true), (9, true), (1, false)] {
            site.state.now = site.state.now.plus_seconds(seconds);
            site.check("hans", &pin(1), accepted);
        }
    }

    only_the_same_credential_of_the_same_user_from_the_same_place_stands(site) {
        site.with_vpn().policy(p("auth_cache=1h")).check("hans", &pin(0), true);
        site.check("hans", O[0], false).check("eva", &pin(0), false);
        site.from("192.0.2.1").check("hans", &pin(0), false);
        for (station, accepted) in [("home", true), ("elsewhere", false), ("home", true)] {
            let sent = RadiusLogin { station: Some(station.to_owned()), ..login("hans", &pin(1)) };
            assert_eq!(site.radius(&sent) != RadiusAnswer::Reject, accepted, "{station}");
        }
    }

    the_answer_to_a_challenge_never_stands_twice(site) {
        site.with_vpn().policy(p("auth_cache=1h, challenge_response=*"));
        let sent = answer("hans", O[0], &site.challenge(&request("hans", "1234")));
        assert!(site.state.run(&sent).unwrap().accepted);
        site.no_challenge(&sent).check("hans", O[0], false);
        site.sent("sms").challenge(&request("hans", "1234"));
        let typed = format!("1234{}", site.texts()[0]);
        site.check("hans", &typed, true).check("hans", &typed, false);
    }

    a_new_password_in_the_user_store_ends_a_cached_login(site) {
        let typed = format!("pw-hans{}", O[0]);
        site.with_vpn().policy(p("auth_cache=1h, otppin=1")).check("hans", &typed, true).check("hans", &typed, true);
        site.state.directory[0].password = "new".to_owned();
        site.check("hans", &typed, false);
    }
}

#[test]
fn what_blocks_a_token_ends_its_cached_login() {
    let changes: [fn(&mut Site); 6] = [
        |site| site.state.change_token("H1", |token| token.active = false),
        |site| site.state.change_token("H1", |token| token.owner = None),
        |site| site.state.change_token("H1", |token| token.pin = Pin::Unset),
        |site| site.state.change_token("H1", |token| token.seed = None),
        |site| site.state.change_usage("H1", |usage| usage.fail_count = 100),
        |site| drop(site.set(p("auth_cache=0"))),
    ];
    for change in changes {
        let mut site = Site::new();
        site.with_vpn().policy(p("auth_cache=1h")).check("hans", &pin(0), true).check("hans", &pin(0), true);
        change(&mut site);
        site.check("hans", &pin(0), false);
    }
}
