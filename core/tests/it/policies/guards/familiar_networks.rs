//! Failures from unfamiliar networks lock out only those networks.

use tessera_core::decide::diagnosis::{Diagnose, Diagnosis, DiagnosisReason};
use tessera_core::decide::login::transaction::CheckTransaction;
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decide::tokens::lifecycle::{Remove, Reset};
use tessera_core::settings::protection;
use tessera_core::state::txn::Outcome;

use super::*;
use crate::policies::site::{HOTP_CODES, init_request_with_type, pin_and_otp, request};

pub(super) const HOME: &str = "198.51.100.7";
pub(super) const ATTACKER: &str = "203.0.113.66";
pub(super) const GATEWAY: &str = "192.0.2.1";
const WRONG: &str = "1234000000";
const DAY: u64 = 86_400;

/// Creates a site on which hans has logged in from home with his first code.
pub(super) fn protected_site() -> Site {
    let mut site = site();
    site.list_gateway();
    assert!(site.log_in_from(HOME, "hans", &pin_and_otp(0)));
    site
}

impl Site {
    pub(super) fn list_gateway(&mut self) {
        self.state.set(protection::GATEWAYS, GATEWAY);
    }

    pub(super) fn log_in_from(&mut self, station: &str, user: &str, pass: &str) -> bool {
        let check = with_calling_station(request(user, pass), station);
        self.with_client(GATEWAY).log_in_at(EntryPoint::Radius, check).accepted()
    }

    pub(super) fn why(&mut self, user: &str, client: &str) -> Diagnosis {
        self.state
            .run(&Diagnose {
                user: UserParams::login(user),
                client: Some(client.to_owned()),
                application: None,
            })
            .unwrap()
    }

    fn guess_from(&mut self, station: &str, times: usize) {
        for _ in 0..times {
            assert!(!self.log_in_from(station, "hans", WRONG));
        }
    }

    /// Returns the number of attempts from unfamiliar networks, and how many of them were checked.
    fn unfamiliar_attempts(&mut self) -> (u64, u32) {
        self.why("hans", "").protection.tokens.first().map_or((0, 0), |token| (token.attempts, token.checked))
    }

    pub(super) fn familiar_networks(&mut self) -> Vec<String> {
        self.why("hans", "").protection.familiar_networks.iter().map(ToString::to_string).collect()
    }
}

/// Submits an OTP for hans from an address, and returns whether it was accepted.
type Login = fn(&mut Site, &str, &str) -> bool;

fn via_gateway(site: &mut Site, entry: EntryPoint, from: &str, otp: &str) -> bool {
    let check = with_calling_station(request("hans", &[PIN, otp].concat()), from);
    site.with_client(GATEWAY).log_in_at(entry, check).accepted()
}

const LOGINS: [(&str, Login); 7] = [
    ("validate", |site, from, otp| via_gateway(site, EntryPoint::Validate, from, otp)),
    ("RADIUS", |site, from, otp| via_gateway(site, EntryPoint::Radius, from, otp)),
    ("privacyIDEA", |site, from, otp| via_gateway(site, EntryPoint::Plugin, from, otp)),
    ("check_s", |site, from, otp| site.with_client(from).check_s("H1", &[PIN, otp].concat()).unwrap()),
    ("portal", |site, from, otp| {
        let (mut session, _) =
            site.with_client(from).start_sign_in(SessionKind::Portal, "hans", "", false).unwrap();
        site.step(&mut session, VerifyStep::Answer(otp.into()), None, None).accepted
    }),
    ("userservice", |site, from, otp| {
        site.with_client(from).start_sign_in(SessionKind::Userservice, "hans", otp, false).is_some()
    }),
    ("admin", |site, from, otp| {
        site.state.add_realm(ADMIN_REALM, &["res1"]);
        site.state.change_token("H1", |token| token.realms = vec!["r1".into(), ADMIN_REALM.into()]);
        matches!(
            site.with_client(from).admin_sign_in("res1", &[PIN, otp].concat()),
            SecondFactorResult::Accepted(..)
        )
    }),
];

#[test]
fn guesses_at_any_entry_point_lock_out_only_unfamiliar_networks() {
    for (name, log_in) in LOGINS {
        let mut site = protected_site();
        site.allow(RECOMMENDED_POLICY);
        for network in 0..12 {
            assert!(!log_in(&mut site, &format!("2001:db8:{network}::1"), "000000"), "{name}");
        }
        assert_eq!((site.unfamiliar_attempts(), site.failures("H1")), ((12, 10), 0), "{name}");
        assert!(!log_in(&mut site, ATTACKER, HOTP_CODES[1]), "{name}");
        assert!(log_in(&mut site, "198.51.100.200", HOTP_CODES[1]), "{name}");
        assert!(!log_in(&mut site, ATTACKER, HOTP_CODES[2]), "{name}");
        site.state.run(&Reset { selection: Selection::serial("H1") }).unwrap();
        assert_eq!(site.unfamiliar_attempts(), (0, 0), "{name}");
        assert!(log_in(&mut site, ATTACKER, HOTP_CODES[2]), "{name}");
        assert_eq!(site.familiar_networks(), ["203.0.113.0/24", "198.51.100.0/24"], "{name}");
    }
}

#[test]
fn answers_to_a_challenge_share_the_limit() {
    let mut site = protected_site();
    site.policy(policy_with_action("challenge_response=*"));
    let id = site.with_client(ATTACKER).challenge(&request("hans", PIN));
    for otp in ["000000"; 10].into_iter().chain([HOTP_CODES[1]]) {
        let answer = CheckTransaction(Check {
            transaction_id: Some(id.clone()),
            pass: Some(otp.into()),
            ..Check::default()
        });
        site.state.run(&answer).unwrap();
        assert!(!site.state.last_audit().success);
    }
    assert_eq!((site.unfamiliar_attempts(), site.failures("H1")), ((11, 10), 0));
}

#[test]
fn the_ordinary_counter_applies_where_the_owner_cannot_be_told_apart() {
    type Setup = fn(&mut Site);
    let cases: [(&str, Setup); 2] =
        [(HOME, |_| ()), (ATTACKER, |site| site.state.now = site.state.now.plus_seconds(90 * DAY))];
    for (from, prepare) in cases {
        let mut site = protected_site();
        prepare(&mut site);
        site.guess_from(from, 10);
        assert_eq!(site.failures("H1"), 10);
        assert!(!site.log_in_from(HOME, "hans", &pin_and_otp(1)));
        assert!(!site.log_in_from(ATTACKER, "hans", &pin_and_otp(1)));
    }
}

#[test]
fn the_owners_logins_give_the_attacker_no_new_guesses() {
    let mut site = protected_site();
    for counter in 1..4 {
        site.guess_from(ATTACKER, 3);
        let hotel = format!("2001:db8:{counter}::1");
        assert!(site.log_in_from(&hotel, "hans", &pin_and_otp(counter)));
    }
    site.guess_from(ATTACKER, 5);
    assert_eq!(site.unfamiliar_attempts(), (14, 10));
    // The locks last 15 and 30 minutes.
    for (counter, checked) in [(4, 13), (5, 13), (6, 16)] {
        assert!(site.log_in_from(HOME, "hans", &pin_and_otp(counter)));
        site.wait(15 * 60);
        site.guess_from(ATTACKER, 5);
        assert_eq!(site.unfamiliar_attempts().1, checked);
    }
    assert_eq!(site.why("hans", ATTACKER).reason, DiagnosisReason::Locked);
    assert_eq!(site.why("hans", HOME).reason, DiagnosisReason::Ready);
    site.wait(31 * DAY);
    site.guess_from(ATTACKER, 1);
    assert_eq!(site.unfamiliar_attempts(), (1, 1));
}

#[test]
fn the_owners_typos_in_a_new_network_are_refunded() {
    let mut site = protected_site();
    site.guess_from(ATTACKER, 2);
    site.guess_from("2001:db8::1", 3);
    assert!(site.log_in_from("2001:db8::1", "hans", &pin_and_otp(1)));
    assert_eq!(site.unfamiliar_attempts(), (2, 2));
}

#[test]
fn a_login_refunds_only_the_tokens_that_it_could_have_used() {
    for (realm, expected) in [("r1", 0), ("r12", 9)] {
        let mut site = protected_site();
        site.enroll("H2", "other", "hans", realm);
        site.guess_from(ATTACKER, 9);
        assert!(site.log_in_from(ATTACKER, &format!("hans@{realm}"), &format!("other{}", HOTP_CODES[5])));
        assert_eq!(site.unfamiliar_attempts().1, expected, "{realm}");
    }
}

#[test]
fn the_owner_and_locked_out_attempts_never_conflict() {
    let mut site = protected_site();
    site.guess_from(ATTACKER, 10);
    let logins = [(ATTACKER, WRONG), (HOME, &pin_and_otp(1)), (ATTACKER, WRONG)];
    let txns =
        logins.map(|(from, pass)| site.state.decide(&with_calling_station(request("hans", pass), from)).txn);
    assert!(matches!(txns[1].writes.as_slice(), [(Key::Usage(_), _)]));
    for txn in txns {
        assert!(matches!(site.state.apply(txn), Outcome::Committed(_)));
    }
    assert_eq!(site.unfamiliar_attempts(), (12, 10));
}

#[test]
fn only_a_complete_login_with_a_second_factor_makes_a_network_familiar() {
    let mut site = protected_site();
    site.with_client(ATTACKER).add_phone("r1");
    site.start_sign_in(SessionKind::Portal, "hans", "", false).unwrap();
    site.init(&init_request_with_type("spass", "SP", "static", "hans")).unwrap();
    site.check("hans", "static", true);
    site.policy(policy_with_action("tokentype=totp").scope("authorization"));
    site.check("hans", &pin_and_otp(1), false);
    assert_eq!(site.familiar_networks(), ["198.51.100.0/24"]);
}

#[test]
fn a_phone_confirms_from_anywhere_during_an_attack() {
    let mut site = protected_site();
    site.add_phone("r1");
    for _ in 0..10 {
        site.log_in_from(ATTACKER, "hans", "wrong");
    }
    site.with_client(ATTACKER).assert_no_challenge(&request("hans", PIN));
    let verdict = site.with_client(HOME).verdict("hans", PIN);
    assert!(site.with_client("2001:db8::1").approve_push(verdict.challenges()));
}

#[test]
fn an_untrusted_client_cannot_claim_a_familiar_network() {
    let mut site = protected_site();
    site.with_client(ATTACKER)
        .log_in_at(EntryPoint::Validate, with_calling_station(request("hans", WRONG), HOME));
    assert_eq!((site.unfamiliar_attempts(), site.failures("H1")), ((1, 1), 0));
}

#[test]
fn stations_are_read_as_gateways_write_them() {
    for (station, network) in [
        ("203.0.113.9:4500", "203.0.113.0/24"),
        ("203.0.113.9[4500]", "203.0.113.0/24"),
        ("203.0.113.9=5B4500=5D", "203.0.113.0/24"),
        ("ip:source-ip=203.0.113.9", "203.0.113.0/24"),
        ("::ffff:203.0.113.9", "203.0.113.0/24"),
        ("[2001:db8:1:2ff::9]:443", "2001:db8:1:200::/56"),
        ("fe80::1%eth0", "fe80::/56"),
        ("00-00-5E-00-53-01", "00-00-5e-00-53-01"),
        (&"ä".repeat(100), &"ä".repeat(32)),
        ("0.0.0.0", "192.0.2.0/24"),
        ("", "192.0.2.0/24"),
    ] {
        let mut site = protected_site();
        assert!(site.log_in_from(station, "hans", &pin_and_otp(1)));
        assert_eq!(site.familiar_networks()[0], network);
    }
}

#[test]
fn a_user_keeps_sixteen_networks_and_those_in_use_stay() {
    let mut site = protected_site();
    for number in 0..20 {
        site.state.change_usage("H1", |usage| usage.next_counter = 0);
        assert!(site.log_in_from(&format!("host{number}"), "hans", &pin_and_otp(0)));
    }
    assert_eq!(site.familiar_networks().len(), 16);
    site.wait(60 * DAY);
    assert!(site.log_in_from("host10", "hans", &pin_and_otp(1)));
    site.wait(60 * DAY);
    assert_eq!(site.familiar_networks(), ["host10"]);
}

#[test]
fn owner_is_told_once_about_the_lock() {
    let mut site = protected_site();
    site.add_provider("email", "mail");
    site.guess_from(ATTACKER, 30);
    assert_eq!(site.notices(), ["A login method was locked for unfamiliar networks after failed logins"]);
}

#[test]
fn an_attacker_gets_28_guesses_on_the_first_day_and_3_on_each_later_day() {
    let mut site = protected_site();
    for (counter, checked) in [(1, 28), (2, 31), (3, 34), (4, 37)] {
        site.guess_from(ATTACKER, 10);
        for _ in 0..24 * 4 {
            site.wait(15 * 60);
            site.guess_from(ATTACKER, 4);
        }
        assert_eq!(site.unfamiliar_attempts().1, checked);
        assert!(site.log_in_from(HOME, "hans", &pin_and_otp(counter)));
    }
}

#[test]
fn a_lock_or_block_does_not_turn_the_user_into_one_without_a_token() {
    for is_blocked in [false, true] {
        let mut site = protected_site();
        if is_blocked {
            site.spray(ATTACKER, 0..20);
        } else {
            site.guess_from(ATTACKER, 10);
        }
        site.enroll("STOCK", "", "", "r1");
        site.policy(policy_with_action("passthru, passOnNoToken"));
        site.policy(policy_with_action("autoenrollment=totp, autoassignment").name("E").scope("enrollment"));
        site.allow(RECOMMENDED_POLICY);
        site.state.set("PassOnUserNoToken", "True");
        for pass in [PASSWORD, &[PASSWORD, HOTP_CODES[0]].concat()] {
            site.assert_no_challenge(&with_calling_station(request("hans", pass), ATTACKER));
        }
        let session = site.with_client(ATTACKER).start_sign_in(SessionKind::Portal, "hans", "", false);
        assert_eq!(session.map(|(_, stage)| stage), (!is_blocked).then_some(SessionStage::Password));
    }
}

#[test]
fn cached_and_repeated_logins_make_no_network_familiar() {
    for (policy, key) in [("auth_cache=1h", None), ("otppin=0", Some("key".to_owned()))] {
        let mut site = site();
        site.policy(policy_with_action(policy)).with_client(HOME);
        let check = Check { idempotency_key: key, ..request("hans", &pin_and_otp(0)) };
        assert!(site.state.run(&check).unwrap().accepted());
        let owner = site.state.token("H1").owner.clone().unwrap();
        site.state.delete(Key::FamiliarNetworks(owner.key_text()));
        assert!(site.state.run(&check).unwrap().accepted());
        assert!(site.familiar_networks().is_empty());
    }
}

#[test]
fn a_forward_token_adds_no_guesses_at_its_target() {
    let mut site = protected_site();
    site.init(&Init { forward_serial: Some("H1".to_owned()), ..device_init_request("forward", "W1", "r1") })
        .unwrap();
    for serial in ["H1", "W1"].repeat(5) {
        assert_eq!(site.with_client(ATTACKER).check_s(serial, WRONG), Ok(false));
    }
    assert_eq!(site.check_s("W1", &pin_and_otp(1)), Ok(false));
    assert_eq!(site.unfamiliar_attempts(), (11, 10));
    assert_eq!(site.with_client(HOME).check_s("W1", &pin_and_otp(1)), Ok(true));
}

#[test]
fn resyncs_from_an_unfamiliar_network_share_the_limit() {
    let mut site = protected_site();
    site.allow("mfa_login, resync, reset");
    let (session, _) = site.start_sign_in(SessionKind::Portal, "hans", "", false).unwrap();
    let mut resync = |from, second: &str| {
        let change = Change::ResyncAnyToken(HOTP_CODES[5].into(), second.into());
        site.with_client(from).run_action(&session, ChangeToken { serial: None, change }).unwrap()
    };
    assert!((0..10).all(|_| !resync(ATTACKER, "000000")));
    assert!(!resync(ATTACKER, HOTP_CODES[6]));
    assert!(resync(HOME, HOTP_CODES[6]));
}

#[test]
fn the_counters_are_removed_with_the_token() {
    let mut site = protected_site();
    site.guess_from(ATTACKER, 11);
    let keys = [Key::UnfamiliarFailures("H1".into()), Key::LockedAttempts("H1".into())];
    assert!(keys.iter().all(|key| site.state.record(key).is_some()));
    site.state.run(&Remove { serials: vec!["H1".to_owned()], ..Remove::default() }).unwrap();
    assert!(keys.iter().all(|key| site.state.record(key).is_none()));
}
