//! When the log was last written, and how long that took. Elections and readiness adapt to it.

use std::sync::Mutex;
use std::time::Duration;

use tokio::time::Instant;

use crate::lock::locked;

/// A new leader writes three times before the others hear from it: its vote, its win and its first entry.
const WRITES_PER_STEP: u32 = 3;
/// One very long write must not suspend the timeouts.
const ALLOWANCE_MAX: Duration = Duration::from_secs(4);

#[derive(Clone, Copy, Debug, Default)]
struct Writes {
    running_since: Option<Instant>,
    last_ended: Option<Instant>,
    last_took: Duration,
}

/// The writes of the log's thread.
#[derive(Debug, Default)]
pub(crate) struct Activity(Mutex<Writes>);

impl Activity {
    /// Does a write, and notes its start and end.
    pub(super) fn track<T>(&self, write: impl FnOnce() -> T) -> T {
        let began = Instant::now();
        locked(&self.0).running_since = Some(began);
        let result = write();
        let ended = Instant::now();
        *locked(&self.0) = Writes { running_since: None, last_ended: Some(ended), last_took: ended - began };
        result
    }

    /// How long the unfinished write has been running; zero if there is none.
    pub(crate) fn unfinished_for(&self) -> Duration {
        locked(&self.0).running_since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// How long the last write took.
    pub(crate) fn last_took(&self) -> Duration {
        locked(&self.0).last_took
    }

    /// What to add to a timeout for disks as slow as this one. The other nodes are likely to have the same kind.
    pub(crate) fn allowance(&self) -> Duration {
        allowance_for(self.last_took())
    }

    /// Until when the leader or candidate that caused the last write may be busy with its own disk.
    pub(crate) fn busy_until(&self) -> Option<Instant> {
        let writes = *locked(&self.0);
        match writes.running_since {
            Some(_) => Some(Instant::now() + Duration::from_millis(1)),
            None => writes.last_ended.map(|ended| ended + allowance_for(writes.last_took)),
        }
    }
}

/// What to add to a timeout for a node whose writes take this long.
pub(crate) fn allowance_for(write: Duration) -> Duration {
    write.saturating_mul(WRITES_PER_STEP).min(ALLOWANCE_MAX)
}
