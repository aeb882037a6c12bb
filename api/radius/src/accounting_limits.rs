//! Limits the number of audit rows written for RADIUS accounting, and skips retransmitted requests.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tessera_core::algo::radius::accounting::AccountingEvent;
use tessera_core::user::RadiusClientName;
use tokio::sync::OnceCell;

const WINDOW: Duration = Duration::from_secs(60);
/// The maximum number of events that a node records for one client within [`WINDOW`].
const EVENTS_MAX: usize = 600;

/// Initialized once an event's audit row is committed. Retransmissions of the event share this signal.
type CommitSignal = Arc<OnceCell<()>>;

struct Entry {
    received_at: Instant,
    event: AccountingEvent,
    committed: CommitSignal,
}

#[derive(Default)]
pub(crate) struct RecentEvents(Mutex<BTreeMap<RadiusClientName, VecDeque<Entry>>>);

impl RecentEvents {
    /// Registers an event. Returns `None` if the event is new and the client has reached its limit.
    pub(crate) fn register(
        &self,
        client: &RadiusClientName,
        event: &AccountingEvent,
        now: Instant,
    ) -> Option<CommitSignal> {
        let is_recent = |entry: &Entry| now.duration_since(entry.received_at) < WINDOW;
        let mut clients = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        clients.retain(|_, entries| entries.back().is_some_and(is_recent));
        let entries = clients.entry(client.clone()).or_default();
        entries.retain(is_recent);
        if let Some(entry) = entries.iter().find(|entry| entry.event == *event) {
            return Some(entry.committed.clone());
        }
        (entries.len() < EVENTS_MAX).then(|| {
            let committed = CommitSignal::default();
            entries.push_back(Entry { received_at: now, event: event.clone(), committed: committed.clone() });
            committed
        })
    }
}

#[cfg(test)]
mod tests {
    use tessera_core::algo::radius::accounting::AccountingStatus;

    use super::*;

    fn session_start_event(session: usize) -> AccountingEvent {
        AccountingEvent {
            status: AccountingStatus::Start,
            session: Some(session.to_string()),
            user: None,
            station: None,
            addresses: Vec::new(),
            seconds: None,
            bytes_from_user: None,
            bytes_to_user: None,
            terminate_cause: None,
        }
    }

    #[test]
    fn limit_is_per_client_and_minute_and_ignores_retransmissions() {
        let (recent, now) = (RecentEvents::default(), Instant::now());
        let register =
            |client: &str, session, at| recent.register(&client.into(), &session_start_event(session), at);
        register("vpn", 0, now).unwrap().set(()).unwrap();
        for session in 1..EVENTS_MAX {
            assert!(!register("vpn", session, now + WINDOW / 2).unwrap().initialized());
            assert!(register("vpn", 0, now + WINDOW / 2).unwrap().initialized());
        }
        assert!(register("vpn", EVENTS_MAX, now + WINDOW / 2).is_none());
        assert!(!register("wlan", 0, now + WINDOW / 2).unwrap().initialized());
        assert!(register("vpn", EVENTS_MAX, now + WINDOW).is_some());
        assert!(register("vpn", EVENTS_MAX + 1, now + WINDOW).is_none());
    }
}
