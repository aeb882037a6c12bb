//! Tracks the timing of log writes, so that election and readiness timeouts can adapt to slow disks.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// A new leader writes three times before contacting its followers: its vote, the committed vote and its first entry.
const WRITES_PER_ELECTION: u32 = 3;
/// Maximum extra timeout for disk latency, so that one very slow write cannot effectively disable the timeouts.
const EXTRA_TIMEOUT_MAX: Duration = Duration::from_secs(4);

#[derive(Clone, Copy, Debug, Default)]
struct WriteTiming {
    running_since: Option<Instant>,
    last_ended: Option<Instant>,
    last_duration: Duration,
}

#[derive(Debug, Default)]
pub(crate) struct DiskActivity(Mutex<WriteTiming>);

impl DiskActivity {
    /// Runs `write` and records its timing.
    pub(super) fn track<T>(&self, write: impl FnOnce() -> T) -> T {
        let started = Instant::now();
        self.0.lock().running_since = Some(started);
        let result = write();
        let ended = Instant::now();
        *self.0.lock() =
            WriteTiming { running_since: None, last_ended: Some(ended), last_duration: ended - started };
        result
    }

    /// Returns how long the current write has been running, or zero if idle.
    pub(crate) fn current_write_duration(&self) -> Duration {
        self.0.lock().running_since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    pub(crate) fn last_write_duration(&self) -> Duration {
        self.0.lock().last_duration
    }

    /// Returns the extra timeout to allow for disk latency, assuming that peers' disks are as slow as the local one.
    pub(crate) fn timeout_allowance(&self) -> Duration {
        latency_allowance(self.last_write_duration())
    }

    /// Estimates when the leader or candidate that triggered this node's last log write will have finished its own
    /// writes.
    pub(crate) fn busy_until(&self) -> Option<Instant> {
        let writes = *self.0.lock();
        match writes.running_since {
            Some(_) => Some(Instant::now() + Duration::from_millis(1)),
            None => writes.last_ended.map(|ended| ended + latency_allowance(writes.last_duration)),
        }
    }
}

/// Returns the extra timeout for a node with the given write latency.
pub(crate) fn latency_allowance(write: Duration) -> Duration {
    write.saturating_mul(WRITES_PER_ELECTION).min(EXTRA_TIMEOUT_MAX)
}
