//! Helpers that wait for a condition, with a timeout.

use std::future::Future;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};

const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// Timeout for all waits and requests. It guards against hangs and is not a performance target.
pub const TIMEOUT: Duration = Duration::from_secs(120);

/// Polls `probe` until it returns a value. `description` names the condition in the timeout error.
pub async fn until<T, F, P>(description: &str, mut probe: P) -> Result<T>
where
    P: FnMut() -> F,
    F: Future<Output = Option<T>>,
{
    let started = Instant::now();
    loop {
        if let Some(found) = probe().await {
            return Ok(found);
        }
        if started.elapsed() >= TIMEOUT {
            bail!("timed out after {} ms waiting for {description}", TIMEOUT.as_millis());
        }
        pause(POLL_INTERVAL).await;
    }
}

/// Sleeps for a fixed time. Use only if the scenario calls for a specific duration; otherwise poll with `until`.
pub async fn pause(duration: Duration) {
    tokio::time::sleep(duration).await;
}
