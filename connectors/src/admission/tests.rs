//! Open-loop load on simulated resources, with a paused clock.

use std::net::{IpAddr, Ipv4Addr};
use std::pin::pin;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::join_all;
use tessera_core::decision::facts::Caller;
use tokio::sync::Semaphore;
use tokio::time::{sleep, sleep_until};

use super::*;
use tessera_core::context::login_origin::Source;

const WAIT: Duration = Duration::from_millis(2500);
const CLIENT_TIMEOUT: Duration = Duration::from_secs(5);
const LOAD_SECONDS: u32 = 20;

const fn address(number: u32) -> Source {
    Source::new(IpAddr::V4(Ipv4Addr::from_bits(number)))
}

const fn client(number: u32) -> Sender {
    Sender::Client(address(number))
}

fn ticket(sender: Sender) -> Ticket {
    Ticket::new(sender, Instant::now() + WAIT)
}

/// A server that has some workers, and queues the other calls in order of arrival.
struct Server {
    workers: Semaphore,
    service_time: Duration,
}

impl Server {
    fn new(workers: usize, millis: u64) -> Self {
        Self { workers: Semaphore::new(workers), service_time: Duration::from_millis(millis) }
    }

    /// Returns the latency, or `None` if the call was turned away.
    async fn call(&self, gate: &Gate, sender: Sender) -> Option<Duration> {
        let arrived = Instant::now();
        let _permit = gate.enter(&ticket(sender)).await.ok()?;
        let _worker = self.workers.acquire().await;
        sleep(self.service_time).await;
        Some(arrived.elapsed())
    }

    /// Offers `rate` calls a second, and returns the latencies of those that were served.
    async fn offer(&self, gates: &[Gate], rate: u32, sender: impl Fn(u32) -> Sender) -> Vec<Duration> {
        let (start, sender) = (Instant::now(), &sender);
        let calls = (0..rate * LOAD_SECONDS).zip(gates.iter().cycle()).map(|(number, gate)| async move {
            sleep_until(start + Duration::from_secs(1) * number / rate).await;
            self.call(gate, sender(number)).await
        });
        join_all(calls).await.into_iter().flatten().collect()
    }
}

fn gates(nodes: usize) -> Vec<Gate> {
    (0..nodes).map(|_| Gate::new(8..=256)).collect()
}

#[tokio::test(start_paused = true)]
async fn an_overloaded_server_works_at_capacity_and_only_for_clients_that_still_wait() {
    // Each server handles 40 calls a second.
    for (workers, millis, nodes) in [(1, 25, 1), (1, 25, 5), (16, 400, 1), (16, 400, 3)] {
        for (rate, is_one_client) in [(40, true), (120, true), (400, true), (400, false)] {
            let (server, gates) = (Server::new(workers, millis), gates(nodes));
            let served =
                server.offer(&gates, rate, |number| client(if is_one_client { 0 } else { number })).await;
            let case =
                format!("{workers} workers, {nodes} nodes, {rate} a second, one client: {is_one_client}");
            assert!(served.len() >= 40 * LOAD_SECONDS as usize * 95 / 100, "{case}: {}", served.len());
            assert!(
                served.iter().all(|latency| *latency < CLIENT_TIMEOUT),
                "{case}: {:?}",
                served.iter().max()
            );
            assert_eq!(server.call(&gates[0], client(0)).await, Some(server.service_time), "{case}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_limit_grows_for_a_distant_server() {
    let served = Server::new(1000, 200).offer(&gates(1), 500, |_| client(0)).await;
    assert_eq!(served.len(), 500 * LOAD_SECONDS as usize);
    assert_eq!(served.last(), Some(&Duration::from_millis(200)));
}

#[tokio::test(start_paused = true)]
async fn a_backlog_stays_at_the_gate_and_the_limit_follows_a_server_that_moves_away() {
    let (gates, near, far) = (gates(1), Server::new(1, 10), Server::new(1000, 400));
    near.offer(&gates, 10, client).await;
    let (_, others) =
        tokio::join!(near.offer(&gates, 300, |_| client(0)), near.offer(&gates, 5, |_| client(1)));
    assert!(others.iter().all(|latency| *latency < Duration::from_millis(500)), "{others:?}");
    let served = far.offer(&gates, 100, |_| client(0)).await;
    assert!(served.len() >= 90 * LOAD_SECONDS as usize, "{}", served.len());
    assert_eq!(served.last(), Some(&far.service_time));
}

#[tokio::test(start_paused = true)]
async fn a_slow_but_idle_server_is_not_throttled() {
    // The server's delay before and during the load. Without an earlier one, the node has just started.
    for (before, millis) in [(None, 700), (None, 1200), (None, 2000), (None, 3000), (Some(20), 1200)] {
        let (gates, server) = ([Gate::new(2..=256)], Server::new(1000, millis));
        if let Some(millis) = before {
            Server::new(1000, millis).offer(&gates, 8, client).await;
        }
        let served = server.offer(&gates, 8, client).await;
        // The limit takes some rounds to grow.
        assert!(millis > 1200 || before.is_some() || served.len() >= 155, "{millis} ms: {}", served.len());
        let served = server.offer(&gates, 8, client).await;
        assert_eq!(served.len(), 8 * LOAD_SECONDS as usize, "{before:?}, {millis} ms");
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_first_call_does_not_move_the_backlog_to_the_server() {
    let (gates, server) = ([Gate::new(2..=256)], Server::new(1, 25));
    Server::new(1, 3000).call(&gates[0], client(0)).await;
    let (_, others) =
        tokio::join!(server.offer(&gates, 400, |_| client(0)), server.offer(&gates, 5, |_| client(1)));
    assert!(others[20..].iter().all(|latency| *latency < Duration::from_millis(1500)), "{others:?}");
}

#[tokio::test(start_paused = true)]
async fn one_slow_call_delays_no_other() {
    let (gates, server) = (gates(1), Server::new(8, 10));
    let slow = async {
        let _permit = gates[0].enter(&ticket(client(0))).await.unwrap();
        sleep(Duration::from_secs(6)).await;
    };
    let ((), served) = tokio::join!(slow, server.offer(&gates, 100, |_| client(0)));
    assert_eq!(served, vec![server.service_time; 100 * LOAD_SECONDS as usize]);
}

#[tokio::test(start_paused = true)]
async fn a_flood_starves_neither_another_client_nor_an_administrator() {
    let one: fn(u32) -> Sender = |_| client(0);
    for (flooder, other) in
        [(one, client(1)), (one, client(0).signing_in()), (client, Sender::Administrator(address(0)))]
    {
        let (gates, server) = (gates(1), Server::new(1, 25));
        let (_, served) =
            tokio::join!(server.offer(&gates, 400, flooder), server.offer(&gates, 5, |_| other));
        assert_eq!(served.len(), 5 * LOAD_SECONDS as usize, "{other:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_flooding_service_account_leaves_half_to_the_users() {
    let (gates, server) = (gates(1), Server::new(1, 25));
    let flood = server.offer(&gates, 400, |_| Sender::Administrator(address(0)));
    let (_, served) = tokio::join!(flood, server.offer(&gates, 15, client));
    assert_eq!(served.len(), 15 * LOAD_SECONDS as usize);
}

#[tokio::test(start_paused = true)]
async fn a_request_that_needs_three_calls_wastes_none() {
    let (gate, server, start) = (Gate::new(8..=256), Server::new(1, 25), Instant::now());
    let request = async |number| {
        sleep_until(start + Duration::from_millis(5) * number).await;
        server.call(&gate, client(0)).await?;
        for _ in 0..2 {
            assert!(server.call(&gate, client(0).started()).await.is_some());
        }
        Some(())
    };
    let served = join_all((0..200 * LOAD_SECONDS).map(request)).await.into_iter().flatten().count();
    assert!(served >= 40 * LOAD_SECONDS as usize / 3, "{served}");
}

#[tokio::test(start_paused = true)]
async fn a_burst_is_served_in_order_and_a_backlog_newest_first() {
    for (held, expected) in [(WAIT / 4, [0, 1, 2]), (WAIT * 3 / 4, [2, 1, 0])] {
        let (gate, order) = (Gate::new(1..=1), Mutex::new(Vec::new()));
        let permit = gate.enter(&ticket(client(0))).await.unwrap();
        let wait = async |number| {
            let _permit = gate.enter(&ticket(client(0))).await.unwrap();
            order.lock().push(number);
        };
        tokio::join!(join_all([0, 1, 2].map(wait)), sleep(held).map(|()| drop(permit)));
        assert_eq!(*order.lock(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_waiter_is_turned_away_when_its_ticket_expires_or_newer_ones_displace_it() {
    let gate = Gate::new(1..=1);
    let _permit = gate.enter(&ticket(client(0))).await.unwrap();
    let wait = async |sender| {
        let ticket = ticket(sender);
        assert!(gate.enter(&ticket).await.is_err());
        ticket.waited()
    };
    let senders = [client(1)].into_iter().chain([client(0); WAITERS_PER_SENDER_MAX + 1]);
    let waited = join_all(senders.map(wait)).await;
    assert_eq!(waited[..3], [WAIT, Duration::ZERO, WAIT]);
}

#[tokio::test(start_paused = true)]
async fn cancelled_work_loses_no_slot() {
    let (gate, ticket) = (Gate::new(1..=1), ticket(client(0)));
    for is_granted in [false, true] {
        let permit = gate.enter(&ticket).now_or_never().unwrap().unwrap();
        let mut waiter = Box::pin(gate.enter(&ticket));
        assert!(futures::poll!(waiter.as_mut()).is_pending());
        if is_granted {
            drop((permit, waiter));
        } else {
            drop((waiter, permit));
        }
    }
    let mut lender = gate.enter(&ticket).now_or_never().unwrap().unwrap();
    assert!(tokio::time::timeout(WAIT / 2, lender.lend_during(pin!(sleep(WAIT)))).await.is_err());
    let _permit = gate.enter(&ticket).now_or_never().unwrap().unwrap();
    drop(lender);
    assert!(gate.enter(&ticket).now_or_never().is_none(), "the lent slot was freed twice");
}

#[test]
fn a_client_cannot_multiply_its_share() {
    let sender = |connection: &str, reported: &str| {
        Sender::of(&Caller {
            connection: connection.parse().ok(),
            client: reported.into(),
            ..Caller::default()
        })
    };
    assert_eq!(sender("192.0.2.1", "198.51.100.1"), sender("", "192.0.2.1"));
    assert_eq!(sender("2001:db8::1", ""), sender("2001:db8::2", ""));
    assert_ne!(sender("2001:db8::1", ""), sender("2001:db8:0:1::1", ""));
    assert_ne!(sender("::ffff:192.0.2.1", ""), sender("::ffff:192.0.2.2", ""));
    assert_eq!(sender("", ""), Sender::Node);
}
