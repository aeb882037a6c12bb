//! RADIUS clients, reply attributes and `auth_cache`.

use std::sync::Arc;
use tessera_core::decide::system::radius_clients::RadiusDevice;

use tessera_core::configuration::Configuration;
use tessera_core::decide::login::radius::{RadiusAnswer, RadiusLogin};
use tessera_core::decide::system::radius_clients::SetRadiusClient;
use tessera_core::decision::facts::{Answer, Question};
use tessera_core::record::{Key, Pin, Record};
use tessera_core::state::StateRead as _;
use tessera_core::user::group::{Group, GroupGap};

use super::cases;
use super::site::{HOTP_CODES, Site, TestPolicy, answer, pin_and_otp, policy_with_action, request};
use crate::tokens::some_string;

fn vpn_client_request() -> SetRadiusClient {
    SetRadiusClient {
        name: "vpn".to_owned(),
        address: Some(vec!["192.0.2.9/24".to_owned()]),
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

const fn reply(action: &str) -> TestPolicy<'_> {
    policy_with_action(action).scope("authorization")
}

fn login_from_nas(nas_identifier: &str, password: &str) -> RadiusLogin {
    RadiusLogin { nas_identifier: some_string(nas_identifier), ..login("hans", password) }
}

impl Site {
    fn with_vpn(&mut self) -> &mut Self {
        self.state.run(&vpn_client_request()).unwrap();
        self
    }

    fn radius_login(&mut self, login: &RadiusLogin) -> RadiusAnswer {
        self.state.run(login).unwrap().into()
    }

    fn set_groups(&mut self, groups: impl Iterator<Item = String>) {
        // As from LDAP, the list takes a question, and a group without a readable entry has only its DN.
        let hidden = |dn: String| Arc::new(Group { is_hidden: true, ..Group::new(&dn, &dn) });
        let list = groups.map(|name| hidden(format!("cn={name},dc=example"))).collect();
        Arc::make_mut(&mut self.state.directory[0].entry).groups.list = list;
    }
}

cases! {
    update_keeps_unspecified_fields(site) {
        let secret = site.state.run(&vpn_client_request()).unwrap().unwrap();
        let change = SetRadiusClient { address: None, realm: Some("R2".to_owned()), ..vpn_client_request() };
        assert_eq!(site.state.run(&change), Ok(None));
        let stored = Configuration::load(&site.state).radius_clients.remove(0);
        assert_eq!(stored.addresses(), ["192.0.2.0/24"]);
        assert_eq!(*stored.secret(&site.state.keyring).unwrap(), secret.expose().as_bytes());
        assert!(Record::RadiusClient(stored.record).has_sealed(&Key::RadiusClient(stored.name)));
        assert_eq!(site.radius_login(&login("hans@r1", &pin_and_otp(0))), RadiusAnswer::Reject, "the client is bound to realm r2");
    }

    clients_at_one_address_need_different_nas_identifiers(site) {
        let named = |name: &str, identifier| SetRadiusClient { name: name.to_owned(), device: RadiusDevice { nas_identifier: some_string(identifier), ..RadiusDevice::default() }, ..vpn_client_request() };
        site.with_vpn().state.run(&named("admin", "Console")).unwrap();
        for request in [named("third", "console "), named("admin", ""), named("third", "a*"), named("third", "a\nb")] {
            assert!(site.state.run(&request).is_err(), "{request:?}");
        }
        site.state.run(&SetRadiusClient { name: "admin".to_owned(), device: RadiusDevice { record_accounting: Some(true), ..RadiusDevice::default() }, ..vpn_client_request() }).unwrap();
        let key = Key::RadiusClient("admin".into());
        let record = site.state.record(&key).unwrap().record;
        let resealed = record.reseal(&key, &mut |_, _, sealed| Ok::<_, ()>(Some(sealed.clone())));
        assert_eq!(resealed, Ok(Some(record)), "a key rotation keeps the options");
        let options = Configuration::load(&site.state).radius_clients.remove(0).options;
        assert_eq!((options.nas_identifier.as_deref(), options.records_accounting), (Some("Console"), true));
    }

    policy_for_a_nas_identifier_overrides_one_for_the_address(site) {
        site.with_vpn().policy(policy_with_action("otppin=0").name("A").client("127.0.0.1")).policy(policy_with_action("otppin=1").name("B").client("nas:admin"));
        let with_password = format!("pw-hans{}", HOTP_CODES[0]);
        site.check("hans", &with_password, false);
        for (nas, password, accepted) in [
            ("vpn", with_password.as_str(), false),
            ("admin", "pw-hans", false),
            ("admin", &pin_and_otp(0), false),
            ("ADMIN", &with_password, true),
            ("vpn", &pin_and_otp(1), true),
        ] {
            assert_eq!(site.radius_login(&login_from_nas(nas, password)) != RadiusAnswer::Reject, accepted, "{nas} {password}");
        }
    }

    challenges_and_cached_logins_do_not_cross_to_a_nas_with_its_own_policies(site) {
        site.with_vpn().policy(policy_with_action("auth_cache=1h, challenge_response=*"));
        site.policy(reply("radius_reply=Service-Type=6").name("B").client("nas:admin"));
        for (nas, accepted) in [("vpn", true), ("admin", false), ("vpn", true)] {
            assert_eq!(site.radius_login(&login_from_nas(nas, &pin_and_otp(0))) != RadiusAnswer::Reject, accepted, "{nas}");
        }
        let RadiusAnswer::Challenge { state, .. } = site.radius_login(&login_from_nas("vpn", "1234")) else { panic!("no challenge") };
        for (nas, accepted) in [("admin", false), ("vpn-standby", true)] {
            let response = RadiusLogin { state: some_string(&state), ..login_from_nas(nas, HOTP_CODES[1]) };
            assert_eq!(site.radius_login(&response) != RadiusAnswer::Reject, accepted, "{nas}");
        }
    }

    group_names_cannot_add_items_to_a_joined_list(site) {
        site.with_vpn().set_groups(["a", r"x\;admins", r"y\3Badmins", r"admins\00z", "b"].map(str::to_owned).into_iter());
        site.policy(reply("radius_reply=Class=OU={groups|join=;}"));
        let expected = vec![("Class".to_owned(), "OU=a;b".to_owned())];
        assert_eq!(site.radius_login(&login("hans", &pin_and_otp(0))), RadiusAnswer::Accept(expected));
        assert!(site.state.last_audit().info.contains("x;admins"));
    }

    the_reply_names_the_listed_groups_whatever_the_attributes_say(site) {
        site.with_vpn().state.directory[0].set_groups(&["vpn-guest", "admins", "vpn-a=b, c"]);
        let entry = Arc::make_mut(&mut site.state.directory[0].entry);
        entry.attributes.insert("groups".to_owned(), "vpn-guest,admins".to_owned());
        entry.multi_valued.insert("memberOf".to_owned(), vec!["cn=vpn-full,dc=example".to_owned()]);
        site.policy(reply("radius_reply=Class={groups:vpn-*}"));
        let expected = ["vpn-a=b, c", "vpn-guest"].map(|name| ("Class".to_owned(), name.to_owned()));
        assert_eq!(site.radius_login(&login("hans", &pin_and_otp(0))), RadiusAnswer::Accept(expected.into()));
    }

    groups_are_read_only_for_a_reply_that_names_them_and_must_be_complete(site) {
        let asked = |site: &Site| site.state.questions.iter().find(|asked| matches!(asked, Question::UserGroups { .. })).cloned();
        site.with_vpn().set_groups([r"Lu\C4\8Di\C4\87\, old".to_owned()].into_iter());
        site.policy(reply("radius_reply=Class=staff"));
        assert_ne!(site.radius_login(&login("hans", &pin_and_otp(0))), RadiusAnswer::Reject);
        site.policy(reply("radius_reply=Class={groups}"));
        assert_eq!(site.radius_login(&login("hans", "wrong")), RadiusAnswer::Reject);
        assert_eq!(asked(&site), None);
        let expected = vec![("Class".to_owned(), "Lučić, old".to_owned())];
        assert_eq!(site.radius_login(&login("hans", &pin_and_otp(1))), RadiusAnswer::Accept(expected));

        site.state.answers.push((asked(&site).unwrap(), Answer::Unavailable("busy".to_owned())));
        assert_eq!(site.radius_login(&login("hans", &pin_and_otp(2))), RadiusAnswer::Reject);
        site.state.directory[0].set_groups(&["vpn"]);
        Arc::make_mut(&mut site.state.directory[0].entry).groups.gaps.insert("memberOf".into(), GroupGap::AnyGroups);
        assert_eq!(site.radius_login(&login("hans", &pin_and_otp(3))), RadiusAnswer::Reject);
        assert!(site.reason().contains("cannot read all of the user's groups"), "{}", site.reason());
    }

    addresses_may_be_stored_as_numbers(site) {
        site.with_vpn().policy(reply("radius_reply=Framed-IP-Address={msRADIUSFramedIPAddress}"));
        let cases = [
            ("-1062731510", Some("192.168.1.10")),
            ("3232235786", Some("192.168.1.10")),
            ("167772167", Some("10.0.0.7")),
            ("1000", None),
            ("-2147483649", None),
        ];
        for (counter, (stored, address)) in cases.into_iter().enumerate() {
            let user = Arc::make_mut(&mut site.state.directory[0].entry);
            user.attributes.insert("msRADIUSFramedIPAddress".to_owned(), stored.to_owned());
            let accept = |address: &str| RadiusAnswer::Accept(vec![("Framed-IP-Address".to_owned(), address.to_owned())]);
            assert_eq!(site.radius_login(&login("hans", &pin_and_otp(counter))), address.map_or(RadiusAnswer::Reject, accept));
        }
    }

    invalid_clients_are_rejected_with_a_reason(site) {
        for (request, told) in [
            (SetRadiusClient { new: Some(true), ..vpn_client_request() }, "vpn already"),
            (SetRadiusClient { name: "two".to_owned(), new: Some(false), ..vpn_client_request() }, "client two not found"),
            (SetRadiusClient { name: "two".to_owned(), ..vpn_client_request() }, "already used by RADIUS client vpn"),
            (SetRadiusClient { name: "a b".to_owned(), ..vpn_client_request() }, "letters, digits"),
            (SetRadiusClient { address: Some(vec!["::1; vpn.example".into()]), ..vpn_client_request() }, "'vpn.example' is neither"),
            (SetRadiusClient { address: Some(vec![" ".into()]), ..vpn_client_request() }, "1 to 32"),
            (SetRadiusClient { realm: some_string("none"), ..vpn_client_request() }, "unknown realm 'none'"),
            (SetRadiusClient { secret: Some("testing123".into()), ..vpn_client_request() }, "16 to 128"),
            (SetRadiusClient { device: RadiusDevice { certificate: some_string("CN=vpn"), ..RadiusDevice::default() }, ..vpn_client_request() }, "a host name"),
        ] {
            let refusal = site.with_vpn().state.run(&request).unwrap_err().to_string();
            assert!(refusal.contains(told), "{refusal}");
        }
    }

    requests_without_a_user_or_pap_password_are_rejected(site) {
        site.with_vpn().state.set("PassOnUserNoToken", "True");
        assert_eq!(site.radius_login(&login("eva", "x")), RadiusAnswer::Accept(Vec::new()));
        assert_eq!(site.radius_login(&login("", "x")), RadiusAnswer::Reject);
        assert_eq!(site.radius_login(&RadiusLogin { password: None, ..login("eva", "") }), RadiusAnswer::Reject);
    }

    attributes_merge_and_the_most_specific_single_value_wins(site) {
        site.with_vpn().set_groups(["vpn-a", "mail", "VPN-b"].map(str::to_owned).into_iter());
        site.policy(reply("radius_reply=Session-Timeout=60; Class={groups:vpn-*}").name("A"));
        site.policy(reply("radius_reply=Session-Timeout=5; Class=vpn-a").name("B").user("hans"));
        assert!(Configuration::load(&site.state).policies.attributes().is_empty());
        let expected = [("Session-Timeout", "5"), ("Class", "vpn-a"), ("Class", "VPN-b")];
        let expected = expected.map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(site.radius_login(&login("hans", &pin_and_otp(0))), RadiusAnswer::Accept(expected.into()));
    }

    login_is_rejected_if_attributes_cannot_be_encoded(site) {
        site.with_vpn().set_groups((0..500).map(|number| format!("group-{number}")));
        let cases = [("Class={groups}", "one packet"), ("Framed-IP-Address={email}", "IPv4")];
        for (counter, (value, told)) in cases.into_iter().enumerate() {
            site.policy(reply(&format!("radius_reply={value}")));
            assert_eq!(site.radius_login(&login("hans", &pin_and_otp(counter))), RadiusAnswer::Reject);
            assert!(site.reason().contains(told) && !site.state.last_audit().success, "{}", site.reason());
        }
    }

    invalid_actions_are_rejected(site) {
        for policy in [reply("radius_reply=Clas=a"), policy_with_action("auth_cache=25h"), policy_with_action("auth_cache=4h/5m"), policy_with_action("auth_cache")] {
            assert!(site.set(policy).is_err(), "{policy:?}");
        }
    }

    auth_cache_respects_count_and_duration(site) {
        site.with_vpn().policy(policy_with_action("auth_cache=10s/2"));
        for accepted in [true, true, true, false] {
            site.check("hans", &pin_and_otp(0), accepted);
        }
        for (seconds, accepted) in [(0, true), (9, true), (1, false)] {
            site.wait(seconds);
            site.check("hans", &pin_and_otp(1), accepted);
        }
    }

    auth_cache_requires_the_same_credential_user_and_source(site) {
        site.with_vpn().policy(policy_with_action("auth_cache=1h")).check("hans", &pin_and_otp(0), true);
        site.check("hans", HOTP_CODES[0], false).check("eva", &pin_and_otp(0), false);
        site.with_client("192.0.2.1").check("hans", &pin_and_otp(0), false);
        for (station, accepted) in [("home", true), ("elsewhere", false), ("home", true)] {
            let sent = RadiusLogin { calling_station: Some(station.to_owned()), ..login("hans", &pin_and_otp(1)) };
            assert_eq!(site.radius_login(&sent) != RadiusAnswer::Reject, accepted, "{station}");
        }
    }

    challenge_responses_are_never_cached(site) {
        site.with_vpn().policy(policy_with_action("auth_cache=1h, challenge_response=*"));
        let sent = answer("hans", HOTP_CODES[0], &site.challenge(&request("hans", "1234")));
        assert!(site.state.run(&sent).unwrap().accepted());
        site.assert_no_challenge(&sent).check("hans", HOTP_CODES[0], false);
        site.with_message_token("sms").challenge(&request("hans", "1234"));
        let typed = format!("1234{}", site.sent_sms_texts()[0]);
        site.check("hans", &typed, true).check("hans", &typed, false);
    }

    password_change_invalidates_a_cached_login(site) {
        let typed = format!("pw-hans{}", HOTP_CODES[0]);
        site.with_vpn().policy(policy_with_action("auth_cache=1h, otppin=1")).check("hans", &typed, true).check("hans", &typed, true);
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
        |site| drop(site.set(policy_with_action("auth_cache=0"))),
    ];
    for change in changes {
        let mut site = Site::new();
        site.with_vpn()
            .policy(policy_with_action("auth_cache=1h"))
            .check("hans", &pin_and_otp(0), true)
            .check("hans", &pin_and_otp(0), true);
        change(&mut site);
        site.check("hans", &pin_and_otp(0), false);
    }
}
