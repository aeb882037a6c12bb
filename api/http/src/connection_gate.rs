//! Starts only a few new connections in each round of the scheduler, taking client addresses in turn.
//!
//! A request reaches the node's gate only after its TLS handshake and its parsing. Without this gate, a flood of
//! connections would put all that work ahead of health checks and other clients.

use std::net::IpAddr;
use std::time::Duration;

use tessera_node::admission::{Gate, Sender, Ticket};
use tokio::task::yield_now;
use tokio::time::Instant;

const STARTS_PER_ROUND: usize = 64;
/// Half of the node's connections. A waiting connection costs no CPU time, while a closed one is usually opened again.
const WAITERS_PER_ADDRESS_MAX: usize = 8192;
/// Clients have given up by then.
const WAIT_MAX: Duration = Duration::from_secs(20);

#[derive(Clone)]
pub(crate) struct ConnectionGate(Gate);

/// How long a connection's first request has waited before it was read.
#[derive(Clone, Copy, Default)]
pub(crate) struct StartDelay(pub(crate) Duration);

impl ConnectionGate {
    pub(crate) fn new() -> Self {
        Self(Gate::new(STARTS_PER_ROUND..=STARTS_PER_ROUND).with_waiters_per_sender(WAITERS_PER_ADDRESS_MAX))
    }

    /// Returns `None` if the connection should be closed.
    pub(crate) async fn pass(&self, peer: IpAddr) -> Option<StartDelay> {
        let ticket = Ticket::new(Sender::client(peer), Instant::now() + WAIT_MAX);
        let _permit = self.0.enter(&ticket).await.ok()?;
        // Holding the permit any longer would let silent clients block the gate.
        yield_now().await;
        Some(StartDelay(ticket.waited()))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn another_address_overtakes_a_flood() {
        let (gate, started) = (ConnectionGate::new(), Arc::new(AtomicUsize::new(0)));
        let connect = |host: u8| {
            let (gate, started) = (gate.clone(), Arc::clone(&started));
            async move {
                gate.pass([192, 0, 2, host].into()).await.map(|_| started.fetch_add(1, Ordering::Relaxed))
            }
        };
        let connections = (0..3000).map(|_| connect(1)).chain([connect(2)]);
        let positions = futures::future::join_all(connections).await;
        assert!(positions.iter().all(Option::is_some));
        assert!(positions[3000] < Some(4 * STARTS_PER_ROUND), "{:?}", positions[3000]);
    }
}
