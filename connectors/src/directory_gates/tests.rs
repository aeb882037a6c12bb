use std::sync::atomic::AtomicU32;

use futures::future::join_all;
use tokio::time::{sleep_until, timeout};

use super::*;
use crate::admission::Sender;
use crate::test_servers::support::resolver;

const LOOKUP_TIMEOUT: Duration = Duration::from_millis(3600);

fn ldap() -> ResolverRef {
    resolver(ResolverKind::Ldap, &BTreeMap::new())
}

fn ticket(millis: u64) -> Ticket {
    Ticket::new(Sender::Node, Instant::now() + Duration::from_millis(millis))
}

/// Makes a lookup that takes three seconds, and waits one second for its turn.
async fn look_up(gates: &DirectoryGates, resolver: &ResolverRef, is_answered: bool) -> &'static str {
    let call = async {
        sleep(Duration::from_secs(3)).await;
        if is_answered { Ok(()) } else { Err(outage(resolver)) }
    };
    match gates.call(resolver, CallKind::Lookup, &ticket(1000), || Box::pin(call)).await {
        Ok(Ok(())) => "answered",
        Ok(Err(_)) => "outage",
        Err(TurnedAway) => "busy",
    }
}

#[tokio::test(start_paused = true)]
async fn a_crowded_directory_is_busy_until_it_has_answered_nothing_for_a_while() {
    let (gates, ldap) = (DirectoryGates::default(), ldap());
    // Returns the results of the first call, and of one that finds no slot.
    let crowd = async |is_answered| {
        let results = join_all((0..10).map(|_| look_up(&gates, &ldap, is_answered))).await;
        (results[0], results[9], gates.last_outage(&ldap).is_some())
    };
    assert_eq!(look_up(&gates, &ldap, true).await, "answered");
    assert_eq!(look_up(&gates, &ldap, false).await, "outage", "there is no crowd");
    assert_eq!(crowd(true).await, ("answered", "busy", false));
    assert_eq!(crowd(false).await, ("busy", "busy", false));
    assert!(gates.is_busy(&ldap, CallKind::Lookup) && !gates.is_busy(&ldap, CallKind::PasswordCheck));
    sleep(RECENT).await;
    assert_eq!(crowd(false).await, ("outage", "outage", true));
    let draft = resolver(ResolverKind::Ldap, &[("LDAPURI".into(), "ldap://other".into())].into());
    assert_eq!(gates.last_outage(&draft), None);
    assert_eq!((look_up(&gates, &ldap, true).await, gates.last_outage(&ldap)), ("answered", None));
}

/// The server runs one search at a time, and also finishes those that nobody waits for. A node without a crowd of its own
/// takes any timeout for an outage, so the flooded nodes must leave room for it.
#[tokio::test(start_paused = true)]
async fn a_flood_cannot_make_a_slow_directory_look_dead() {
    for (search_millis, flooded, quiet) in [(500, 1, 0), (300, 3, 0), (300, 2, 1), (500, 2, 1), (200, 4, 1)] {
        let case = format!("{search_millis} ms, {flooded} flooded, {quiet} quiet");
        let (ldap, backlog_end) = (ldap(), Mutex::new(Instant::now()));
        let search = async || {
            let done = (*lock(&backlog_end)).max(Instant::now()) + Duration::from_millis(search_millis);
            *lock(&backlog_end) = done;
            timeout(LOOKUP_TIMEOUT, sleep_until(done)).await.map_err(|_| outage(&ldap))
        };
        let request = async |gates: &DirectoryGates, millis| {
            sleep(Duration::from_millis(millis)).await;
            let result = gates.call(&ldap, CallKind::Lookup, &ticket(2500), || Box::pin(search())).await;
            assert!(
                !matches!(result, Ok(Err(_))) && gates.last_outage(&ldap).is_none(),
                "{case}: {millis} ms"
            );
            result.is_ok()
        };
        let nodes: Vec<_> = (0..flooded + quiet).map(|_| DirectoryGates::default()).collect();
        let requests = nodes.iter().enumerate().flat_map(|(node, gates)| {
            (0..60_000).step_by(if node < flooded { 50 } else { 4000 }).map(move |millis| (gates, millis + 1))
        });
        let results = join_all(requests.map(|(gates, millis)| request(gates, millis))).await;
        let answered = results.into_iter().map(u64::from).sum::<u64>();
        assert!(answered * search_millis >= 54_000, "{case}: only {answered} were answered in a minute");
    }
}

#[tokio::test(start_paused = true)]
async fn calls_that_wait_for_a_dead_directory_leave_room_for_the_first_after_its_return() {
    let (gates, ldap) = (DirectoryGates::default(), ldap());
    assert_eq!(look_up(&gates, &ldap, false).await, "outage");
    let results = join_all([false, false, false, true].map(|is_back| look_up(&gates, &ldap, is_back))).await;
    assert_eq!(results.last(), Some(&"answered"));
}

#[tokio::test(start_paused = true)]
async fn one_probe_at_a_time_notices_a_return() {
    let (gates, ldap, probes) = (DirectoryGates::default(), ldap(), AtomicU32::new(0));
    let logins = async |is_answered: bool| {
        for _ in 0..5 {
            gates.probe_if_down(&ldap, || {
                probes.fetch_add(1, Ordering::Relaxed);
                let result = if is_answered { Ok(()) } else { Err(outage(&ldap)) };
                Box::pin(async {
                    sleep(Duration::from_secs(1)).await;
                    result
                })
            });
        }
        sleep(Duration::from_secs(2)).await;
        (probes.swap(0, Ordering::Relaxed), gates.last_outage(&ldap).is_some())
    };
    assert_eq!(look_up(&gates, &ldap, false).await, "outage");
    assert_eq!(logins(false).await, (1, true));
    assert_eq!(logins(true).await, (1, false));
    assert_eq!(logins(true).await, (0, false));
}
