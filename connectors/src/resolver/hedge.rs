//! Hedged requests: if a server is slow, the next one is tried in parallel, and the first success wins.

use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::time::timeout;

/// Returns the first success. The next attempt starts when one fails or the latest attempt's delay has elapsed.
///
/// Earlier attempts keep running, so each needs its own timeout.
///
/// # Errors
/// If all attempts fail, returns their errors in order of completion.
pub(super) async fn hedged<T, E, F>(attempts: Vec<(Duration, F)>) -> Result<T, Vec<E>>
where
    F: Future<Output = Result<T, E>>,
{
    let mut in_flight = FuturesUnordered::new();
    let mut problems = Vec::new();
    for (delay, attempt) in attempts {
        in_flight.push(attempt);
        match timeout(delay, in_flight.next()).await {
            Ok(Some(Ok(success))) => return Ok(success),
            Ok(Some(Err(problem))) => problems.push(problem),
            Ok(None) | Err(_) => {}
        }
    }
    while let Some(result) = in_flight.next().await {
        match result {
            Ok(success) => return Ok(success),
            Err(problem) => problems.push(problem),
        }
    }
    Err(problems)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::sync::Notify;

    use super::*;

    const LONG_DELAY: Duration = Duration::from_secs(3600);

    #[tokio::test]
    async fn next_attempt_starts_only_if_needed() {
        for (results, expected, expected_queries) in [
            (vec![Ok(1), Ok(2)], Ok(1), 1),
            (vec![Err(1), Ok(2), Ok(3)], Ok(2), 2),
            (vec![Err(1), Err(2)], Err(vec![1, 2]), 2),
            (vec![], Err(vec![]), 0),
        ] {
            let started = AtomicUsize::new(0);
            let attempt = async |result: Result<u8, u8>| {
                started.fetch_add(1, Ordering::Relaxed);
                result
            };
            let attempts = results.iter().map(|result| (LONG_DELAY, attempt(*result))).collect();
            assert_eq!(hedged(attempts).await, expected);
            assert_eq!(started.load(Ordering::Relaxed), expected_queries);
        }
    }

    /// The first server responds only after the second one has failed.
    #[tokio::test]
    async fn late_response_is_used() {
        let queried = Notify::new();
        let attempt = async |number: u8| {
            if number == 1 {
                queried.notified().await;
                return Ok(1);
            }
            queried.notify_one();
            Err(2)
        };
        let attempts = vec![(Duration::ZERO, attempt(1)), (LONG_DELAY, attempt(2))];
        assert_eq!(hedged(attempts).await, Ok(1));
    }
}
