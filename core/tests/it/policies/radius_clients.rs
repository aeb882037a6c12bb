//! RADIUS clients, reply attributes and `auth_cache`.

use std::sync::Arc;

use tessera_core::configuration::Configuration;
use tessera_core::context::GUARDS_LEVEL;
use tessera_core::decide::login::radius::{RadiusAnswer, RadiusLogin};
use tessera_core::decide::system::radius_clients::SetRadiusClient;
use tessera_core::record::{Key, Pin, Record};

use super::cases;
use super::site::{O, P, Site, answer, p, pin_and_otp, request};
use crate::tokens::some;

fn vpn() -> SetRadiusClient {
    SetRadiusClient {
        name: "vpn".to_owned(),
        addresses: Some("192.0.2.9/24".to_owned()),
        ..SetRadiusClient::default()
    }
}

fn login(user: &str, password: &str) -> RadiusLogin {
    RadiusLogin {
        radius_client: "vpn".to_owned(),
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

    fn set_groups(&mut self, groups: impl Iterator<Item = String>) {
        let groups = groups.map(|name| format!("cn={name},dc=example")).collect();
        Arc::make_mut(&mut self.state.directory[0].entry).multi_valued.insert("memberOf".to_owned(), groups);
    }
}

cases! {
    update_keeps_unspecified_fields(site) {
        site.state.set_level(3);
        assert!(site.state.run(&vpn()).unwrap_err().to_string().contains("once all nodes run"));
        site.state.set_level(GUARDS_LEVEL);
        let secret = site.state.run(&vpn()).unwrap().unwrap();
        let change = SetRadiusClient { addresses: None, realm: Some("R2".to_owned()), ..vpn() };
        assert_eq!(site.state.run(&change), Ok(None));
        let stored = Configuration::load(&site.state).radius_clients.remove(0);
        assert_eq!(stored.addresses(), ["192.0.2.0/24"]);
        assert_eq!(*stored.secret(&site.state.keyring).unwrap(), secret.expose().as_bytes());
        assert!(Record::RadiusClient(stored.record).has_sealed(&Key::RadiusClient(stored.name)));
        assert_eq!(site.radius(&login("hans@r1", &pin_and_otp(0))), RadiusAnswer::Reject, "the client is bound to realm r2");
    }

    invalid_clients_are_rejected_with_a_reason(site) {
        for (request, told) in [
            (SetRadiusClient { is_new: Some(true), ..vpn() }, "vpn already"),
            (SetRadiusClient { name: "two".to_owned(), is_new: Some(false), ..vpn() }, "client two not found"),
            (SetRadiusClient { name: "two".to_owned(), ..vpn() }, "already used by RADIUS client vpn"),
            (SetRadiusClient { name: "a b".to_owned(), ..vpn() }, "letters, digits"),
            (SetRadiusClient { addresses: some("::1; vpn.example"), ..vpn() }, "'vpn.example' is neither"),
            (SetRadiusClient { addresses: some(" "), ..vpn() }, "1 to 32"),
            (SetRadiusClient { realm: some("none"), ..vpn() }, "unknown realm 'none'"),
            (SetRadiusClient { secret: Some("testing123".into()), ..vpn() }, "16 to 128"),
            (SetRadiusClient { certificate: some("CN=vpn"), ..vpn() }, "a host name"),
        ] {
            let refusal = site.with_vpn().state.run(&request).unwrap_err().to_string();
            assert!(refusal.contains(told), "{refusal}");
        }
    }

    requests_without_a_user_or_pap_password_are_rejected(site) {
        site.with_vpn().state.set("PassOnUserNoToken", "True");
        assert_eq!(site.radius(&login("eva", "x")), RadiusAnswer::Accept(Vec::new()));
        assert_eq!(site.radius(&login("", "x")), RadiusAnswer::Reject);
        assert_eq!(site.radius(&RadiusLogin { password: None, ..login("eva", "") }), RadiusAnswer::Reject);
    }

    attributes_merge_and_the_most_specific_single_value_wins(site) {
        site.with_vpn().set_groups(["vpn-a", "mail", "VPN-b"].map(str::to_owned).into_iter());
        site.policy(reply("radius_reply=Session-Timeout=60; Class={groups:vpn-*}").named("A"));
        site.policy(reply("radius_reply=Session-Timeout=5; Class=vpn-a").named("B").user("hans"));
        assert_eq!(*Configuration::load(&site.state).policies.attributes(), ["memberOf".into()]);
        let expected = [("Session-Timeout", "5"), ("Class", "vpn-a"), ("Class", "VPN-b")];
        let expected = expected.map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(site.radius(&login("hans", &pin_and_otp(0))), RadiusAnswer::Accept(expected.into()));
    }

    login_is_rejected_if_attributes_cannot_be_encoded(site) {
        site.with_vpn().set_groups((0..500).map(|number| format!("group-{number}")));
        let cases = [("Class={groups}", "one packet"), ("Framed-IP-Address={email}", "IPv4")];
        for (counter, (value, told)) in cases.into_iter().enumerate() {
            site.policy(reply(&format!("radius_reply={value}")));
            assert_eq!(site.radius(&login("hans", &pin_and_otp(counter))), RadiusAnswer::Reject);
            assert!(site.reason().contains(told) && !site.state.last_audit().success, "{}", site.reason());
        }
    }

    invalid_actions_are_rejected_even_without_validation(site) {
        site.state.set("policy_action_validation", "False");
        for policy in [reply("radius_reply=Clas=a"), p("auth_cache=25h"), p("auth_cache=4h/5m"), p("auth_cache")] {
            assert!(site.set(policy).is_err(), "{policy:?}");
        }
    }

    auth_cache_respects_count_and_duration(site) {
        site.with_vpn().policy(p("auth_cache=10s/2"));
        for accepted in [true, true, true, false] {
            site.check("hans", &pin_and_otp(0), accepted);
        }
        for (seconds, accepted) in [(0, true), (9, true), (1, false)] {
            site.wait(seconds);
            site.check("hans", &pin_and_otp(1), accepted);
        }
    }

    auth_cache_requires_the_same_credential_user_and_source(site) {
        site.with_vpn().policy(p("auth_cache=1h")).check("hans", &pin_and_otp(0), true);
        site.check("hans", O[0], false).check("eva", &pin_and_otp(0), false);
        site.from("192.0.2.1").check("hans", &pin_and_otp(0), false);
        for (station, accepted) in [("home", true), ("elsewhere", false), ("home", true)] {
            let sent = RadiusLogin { station: Some(station.to_owned()), ..login("hans", &pin_and_otp(1)) };
            assert_eq!(site.radius(&sent) != RadiusAnswer::Reject, accepted, "{station}");
        }
    }

    challenge_responses_are_never_cached(site) {
        site.with_vpn().policy(p("auth_cache=1h, challenge_response=*"));
        let sent = answer("hans", O[0], &site.challenge(&request("hans", "1234")));
        assert!(site.state.run(&sent).unwrap().accepted);
        site.assert_no_challenge(&sent).check("hans", O[0], false);
        site.with_message_token("sms").challenge(&request("hans", "1234"));
        let typed = format!("1234{}", site.texts()[0]);
        site.check("hans", &typed, true).check("hans", &typed, false);
    }

    password_change_invalidates_a_cached_login(site) {
        let typed = format!("pw-hans{}", O[0]);
        site.with_vpn().policy(p("auth_cache=1h, otppin=1")).check("hans", &typed, true).check("hans", &typed, true);
        site.state.directory[0].password = "new".to_owned();
        site.check("hans", &typed, false);
    }
}

#[test]
fn blocking_a_token_invalidates_its_cached_login() {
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
        site.with_vpn().policy(p("auth_cache=1h")).check("hans", &pin_and_otp(0), true).check(
            "hans",
            &pin_and_otp(0),
            true,
        );
        change(&mut site);
        site.check("hans", &pin_and_otp(0), false);
    }
}
