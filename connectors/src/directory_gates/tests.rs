use std::sync::atomic::{AtomicU32, Ordering};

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

#[tokio::test(start_paused = true)]
async fn a_closed_port_or_missing_table_is_an_outage_even_in_a_crowd() {
    let (gates, ldap) = (DirectoryGates::default(), ldap());
    join_all((0..10).map(|_| look_up(&gates, &ldap, true))).await;
    assert!(gates.is_busy(&ldap, CallKind::Lookup));
    for cause in [FailureCause::ConnectionRefused, FailureCause::TableNotFound] {
        let source = ResolverFailure::other("gone");
        let call = async { Err::<(), _>(ResolverError::unavailable("", cause, source)) };
        let result = gates.call(&ldap, CallKind::Lookup, &ticket(1000), || Box::pin(call)).await;
        assert!(matches!(result, Ok(Err(_))), "no crowd causes this");
    }
}

/// The server runs one search at a time, and also finishes those that nobody waits for. A node without a crowd of its own
/// takes any timeout for an outage, so the flooded nodes must leave room for it.
#[tokio::test(start_paused = true)]
async fn a_flood_cannot_make_a_slow_directory_look_dead() {
    for (search_millis, flooded, quiet) in [(500, 1, 0), (300, 3, 0), (300, 2, 1), (500, 2, 1), (200, 4, 1)] {
        let case = format!("{search_millis} ms, {flooded} flooded, {quiet} quiet");
        let (ldap, backlog_end) = (ldap(), Mutex::new(Instant::now()));
        let search = async || {
            let done = (*backlog_end.lock()).max(Instant::now()) + Duration::from_millis(search_millis);
            *backlog_end.lock() = done;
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

/// Probes a resolver whose lookups take `millis`, or are lost. Returns whether the login found it up.
async fn probe(gates: &DirectoryGates, sent: &AtomicU32, millis: impl FnOnce() -> Option<u64>) -> bool {
    let ldap = ldap();
    let call = || -> ResolverFuture<'static, ()> {
        sent.fetch_add(1, Ordering::Relaxed);
        let (millis, error) = (millis(), outage(&ldap));
        Box::pin(async move {
            sleep(millis.map_or(LOOKUP_TIMEOUT, Duration::from_millis)).await;
            millis.map(drop).ok_or(error)
        })
    };
    gates.probe_while_down(&ldap, call).await.is_none_or(|result| result.is_ok())
}

#[tokio::test(start_paused = true)]
async fn a_flood_sends_one_probe_at_a_time_and_the_first_login_after_the_return_gets_through() {
    let (gates, sent) = (DirectoryGates::default(), AtomicU32::new(0));
    assert_eq!(look_up(&gates, &ldap(), false).await, "outage");
    let back = Instant::now() + Duration::from_secs(20);
    let login = async |number| {
        sleep(Duration::from_millis(100) * number).await;
        probe(&gates, &sent, || (Instant::now() >= back).then_some(10)).await
    };
    let results = join_all((0..300).map(login)).await;
    assert!(!results[..170].contains(&true) && !results[200..].contains(&false), "{results:?}");
    assert_eq!(sent.into_inner(), 7, "six time out in 20 seconds");
}

#[tokio::test(start_paused = true)]
async fn a_login_that_skips_the_resolver_still_notices_a_slow_return() {
    let (gates, sent) = (DirectoryGates::default(), AtomicU32::new(0));
    assert_eq!(look_up(&gates, &ldap(), false).await, "outage");
    assert!(timeout(Duration::from_millis(250), probe(&gates, &sent, || Some(1000))).await.is_err());
    sleep(Duration::from_secs(1)).await;
    assert_eq!(gates.last_outage(&ldap()), None);
}
