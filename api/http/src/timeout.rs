//! A request timeout that can be extended while the request waits for a user.

use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::{Instant, timeout_at};

/// The total extension of a request's timeout, in milliseconds.
#[derive(Debug, Default)]
pub struct RequestTimeout(AtomicU64);

impl RequestTimeout {
    pub(crate) fn extend(&self, extra: Duration) {
        let extra = u64::try_from(extra.as_millis()).unwrap_or(u64::MAX);
        self.0.fetch_add(extra, Ordering::Relaxed);
    }

    /// Awaits the future. On timeout, returns the total limit including extensions.
    pub async fn wait<T>(
        &self,
        begin: Instant,
        limit: Duration,
        mut future: Pin<&mut impl Future<Output = T>>,
    ) -> Result<T, Duration> {
        let mut total = limit;
        loop {
            if let Ok(reply) = timeout_at(begin + total, future.as_mut()).await {
                return Ok(reply);
            }
            let total_limit = limit.saturating_add(Duration::from_millis(self.0.load(Ordering::Relaxed)));
            if total_limit <= total {
                return Err(total);
            }
            total = total_limit;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;
    use std::pin::pin;

    use tokio::time::sleep;

    use super::*;

    const LIMIT: Duration = Duration::from_millis(20);

    #[tokio::test(start_paused = true)]
    async fn timeout_includes_extensions() {
        let timeout = RequestTimeout::default();
        assert_eq!(timeout.wait(Instant::now(), LIMIT, pin!(pending::<()>())).await, Err(LIMIT));
        let slow_handler = async {
            timeout.extend(LIMIT * 10_000);
            sleep(LIMIT * 3).await;
        };
        assert_eq!(timeout.wait(Instant::now(), LIMIT, pin!(slow_handler)).await, Ok(()));
        let timeout = RequestTimeout::default();
        timeout.extend(LIMIT);
        assert_eq!(timeout.wait(Instant::now(), LIMIT, pin!(pending::<()>())).await, Err(LIMIT * 2));
    }
}
