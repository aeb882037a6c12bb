//! Timers that share their wake-ups.
//!
//! Waking a thread costs more than most periodic checks. So checks that only a timer can start, such as those of files,
//! run at multiples of their period, counted from one instant in the process.

use std::sync::LazyLock;
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep_until};

/// The period of frequent checks. Other periods should be multiples of it.
pub const TICK: Duration = Duration::from_secs(1);
/// The period at which a task that waits for events looks for work anyway.
pub const SWEEP: Duration = Duration::from_secs(10);

static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);

/// Waits for the first multiple of `period` after this call.
pub fn next_tick(period: Duration) -> Sleep {
    let (origin, now) = (*ORIGIN, Instant::now());
    let past = now.duration_since(origin).as_nanos().checked_rem(period.as_nanos()).unwrap_or(0);
    sleep_until(now.max(origin) + period.saturating_sub(Duration::from_nanos_u128(past)))
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn timers_that_start_at_different_times_end_together() {
        let start = next_tick(SWEEP).deadline();
        advance(start - Instant::now()).await;
        let sweep = next_tick(SWEEP).deadline();
        assert_eq!((next_tick(TICK).deadline(), sweep), (start + TICK, start + SWEEP));
        advance(Duration::from_millis(9300)).await;
        for seconds in [1, 2, 5, 10] {
            assert_eq!(next_tick(Duration::from_secs(seconds)).deadline(), sweep);
        }
    }
}
