//! A source that fails for many users is blocked; a gateway never is.

use std::ops::ControlFlow;

use tessera_core::audit::event::{Event, EventRow};
use tessera_core::audit::reason::FailureReason;
use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decide::diagnosis::DiagnosisReason;
use tessera_core::decide::protection::dropped_rows::{Sender, SummarizeDroppedRows};
use tessera_core::decide::system::blocked_sources::{ListBlockedSources, UnblockSource};
use tessera_core::decision::facts::ClientKind;
use tessera_core::record::SinkFormat;
use tessera_core::settings::protection;

use super::familiar_networks::{ATTACKER, GATEWAY, HOME, protected_site};
use super::*;
use crate::policies::site::{pin_and_otp, request};

impl Site {
    pub(super) fn spray(&mut self, station: &str, users: std::ops::Range<usize>) {
        for user in users {
            assert!(!self.log_in_from(station, &format!("user{user}"), "Winter2026"));
        }
    }

    pub(super) fn blocked_sources(&mut self) -> Vec<String> {
        self.state.run(&ListBlockedSources).unwrap().iter().map(|(source, _)| source.to_string()).collect()
    }
}

#[test]
fn the_twentieth_user_blocks_the_source_at_every_entry_point() {
    let mut site = protected_site();
    site.spray(ATTACKER, 0..19);
    site.spray(ATTACKER, 0..19);
    assert!(site.blocked_sources().is_empty());
    site.spray(ATTACKER, 19..50);
    let events = site.state.audit.iter().filter(|row| row.action == "protection/block");
    assert_eq!(events.map(|row| row.client.as_str()).collect::<Vec<_>>(), [ATTACKER]);
    for entry in LOGIN_ENTRY_POINTS {
        site.log_in_at(entry, with_calling_station(request("hans", &pin_and_otp(1)), ATTACKER));
        assert_eq!(site.state.last_audit().failure_reason(), Some(FailureReason::SourceBlocked));
    }
    assert_eq!(site.why("hans", ATTACKER).reason, DiagnosisReason::SourceBlocked);
    for kind in [SessionKind::Portal, SessionKind::Userservice] {
        assert!(site.with_client(ATTACKER).start_sign_in(kind, "hans", "", false).is_none());
    }
    site.state.add_realm(ADMIN_REALM, &["res1"]);
    let admin = AdminLogin { login: "hans".to_owned(), password: PASSWORD.into() };
    assert_eq!(site.state.run(&admin).unwrap(), None);
    assert_eq!((site.password_checks(), site.failures("H1")), (0, 0));
    site.wait(15 * 60);
    assert!(site.state.run(&admin).unwrap().is_some());
    assert!(site.log_in_from(ATTACKER, "hans", &pin_and_otp(1)));
}

#[test]
fn only_an_end_users_address_is_blocked() {
    use ClientKind::{Forwarded, Peer, Proxy, Reported};
    use EntryPoint::{Admin, Plugin, Portal, Radius, Validate};
    for (entry, client, kind, station, expected) in [
        (Radius, "192.0.2.2", Peer, ATTACKER, Some(ATTACKER)),
        (Radius, "192.0.2.2", Peer, "", None),
        (Radius, "192.0.2.2", Peer, "vpn.example.com", None),
        (Radius, "192.0.2.2", Peer, GATEWAY, None),
        (Radius, GATEWAY, Peer, "192.0.2.2", None),
        (Validate, GATEWAY, Peer, ATTACKER, Some(ATTACKER)),
        (Validate, GATEWAY, Peer, "", None),
        (Validate, ATTACKER, Peer, "", None),
        (Validate, ATTACKER, Forwarded, HOME, None),
        (Plugin, ATTACKER, Reported, "", Some(ATTACKER)),
        (Portal, ATTACKER, Peer, "", Some(ATTACKER)),
        (Portal, ATTACKER, Proxy, "", None),
        (Portal, GATEWAY, Peer, "", None),
        (Portal, "10.0.0.1", Peer, "", None),
        (Portal, "10.0.0.1", Forwarded, "", Some("10.0.0.1")),
        (Admin, ATTACKER, Peer, "", Some(ATTACKER)),
    ] {
        let mut site = protected_site();
        site.state.add_realm(ADMIN_REALM, &["res2"]);
        site.with_client(client).state.caller.client_kind = kind;
        for login in (0..20).map(|user| format!("user{user}")) {
            if entry == Portal {
                site.start_sign_in(SessionKind::Portal, &login, "", false);
            } else if entry == Admin {
                site.add_user("res2", &login, &[]);
                site.state.run(&AdminLogin { login, password: "wrong".into() }).unwrap();
            } else {
                site.log_in_at(entry, with_calling_station(request(&login, "wrong"), station));
            }
        }
        assert_eq!(site.blocked_sources(), expected.as_slice(), "{entry:?} {client} {kind:?} {station}");
    }
}

#[test]
fn a_block_spares_users_who_are_familiar_with_the_network() {
    let mut site = protected_site();
    site.spray(HOME, 0..19);
    assert!(site.log_in_from(HOME, "hans", &pin_and_otp(1)));
    site.spray(HOME, 19..20);
    assert_eq!(site.blocked_sources(), [HOME]);
    assert!(site.log_in_from(HOME, "hans", &pin_and_otp(2)));
}

#[test]
fn old_failures_corrected_typos_and_outages_do_not_count() {
    let mut site = protected_site();
    site.spray(ATTACKER, 100..119);
    site.wait(10 * 60);
    site.log_in_from(ATTACKER, "hans", "typo");
    site.spray(ATTACKER, 0..18);
    assert!(site.log_in_from(ATTACKER, "hans", &pin_and_otp(1)));
    site.state.unavailable_resolvers.insert(TestState::spec("res1"));
    site.spray(ATTACKER, 200..230);
    site.state.unavailable_resolvers.clear();
    site.spray(ATTACKER, 18..19);
    assert!(site.blocked_sources().is_empty());
    site.spray(ATTACKER, 19..20);
    assert_eq!(site.blocked_sources(), [ATTACKER]);
}

#[test]
fn an_ipv6_prefix_is_one_source() {
    let mut site = protected_site();
    for user in 0..20 {
        site.spray(&format!("2001:db8::{user}"), user..user + 1);
    }
    assert_eq!(site.blocked_sources(), ["2001:db8::/64"]);
    for (source, reply) in [("nonsense", None), ("2001:db8::/64", Some(true)), ("2001:db8::7", Some(false))] {
        assert_eq!(site.state.run(&UnblockSource { source: source.to_owned() }).ok(), reply);
    }
    site.spray("2001:db8::1", 20..21);
    assert!(site.log_in_from("2001:db8::1", "hans", &pin_and_otp(1)));
}

#[test]
fn a_flood_of_sources_stays_within_the_table_and_evicts_nothing_important() {
    let mut site = protected_site();
    site.spray(ATTACKER, 0..20);
    site.spray("203.0.113.67", 0..19);
    for source in 0..10_000 {
        site.spray(&format!("2001:db8:{source}::1"), source..source + 1);
    }
    let mut sizes = Vec::new();
    site.state.scan(&Key::SourceFailures("".into()), &mut |_, slot| {
        let Record::SourceFailures(bucket) = &slot.record else { return ControlFlow::Break(()) };
        sizes.push(bucket.sources.len());
        ControlFlow::Continue(())
    });
    assert!(sizes.len() <= 1024);
    assert_eq!(sizes.iter().max(), Some(&8));
    site.spray("203.0.113.67", 19..20);
    assert_eq!(site.blocked_sources(), [ATTACKER, "203.0.113.67"]);
}

#[test]
fn a_full_list_of_blocks_keeps_the_existing_ones() {
    let mut site = protected_site();
    site.state.set(protection::SPRAYING_USERS, "2");
    site.spray(ATTACKER, 0..2);
    let block = site.state.record(&Key::SourceBlock(ATTACKER.into())).unwrap().record;
    for source in 1..10_000 {
        site.state.put(Key::SourceBlock(format!("2001:db8:{source}::/64").into()), block.clone());
    }
    site.spray("203.0.113.67", 0..2);
    assert!(site.state.last_audit().info.contains("failed to block 203.0.113.67"));
    assert_eq!(site.blocked_sources().len(), 10_000);
    assert!(!site.log_in_from(ATTACKER, "hans", &pin_and_otp(1)));
}

#[test]
fn login_events_name_the_end_users_address() {
    let mut site = protected_site();
    for entry in LOGIN_ENTRY_POINTS {
        for station in [Some(ATTACKER), None] {
            site.log_in_at(
                entry,
                with_calling_station(request("hans", "wrong"), station.unwrap_or_default()),
            );
            let stored = site.state.last_audit();
            let row = EventRow { action: &stored.action, info: &stored.info, ..EventRow::default() };
            let mut json = Vec::new();
            Event::from_row("cluster", 1, row).write(SinkFormat::Json, &mut json);
            let event: serde_json::Value = serde_json::from_slice(&json).unwrap();
            assert_eq!(event["data"]["station"].as_str(), station, "{entry:?}");
        }
    }
}

#[test]
fn a_summary_of_dropped_rows_names_the_twenty_largest_senders_and_counts_the_rest() {
    let mut site = protected_site();
    let sender = |host: u8| Sender { client: GATEWAY.parse().ok(), source: Some([203, 0, 113, host].into()) };
    site.state.audit.clear();
    site.state
        .run(&SummarizeDroppedRows((1..=24).map(|host| (sender(host), host.into())).collect()))
        .unwrap();
    let rows = &site.state.audit;
    assert_eq!((rows.len(), &*rows[0].client, &*rows[0].action_detail), (21, GATEWAY, "203.0.113.24"));
    assert_eq!(&*rows[20].info, "requests from other addresses that were too frequent to audit: 10");
}
