//! Supervision of background tasks.

use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use tokio::time::sleep;

use crate::replica::raft_handle::Raft;

/// Initial restart delay. It doubles after each panic, because the same data is likely to cause another panic.
const BACKOFF_MIN: Duration = Duration::from_millis(250);
const BACKOFF_MAX: Duration = Duration::from_secs(60);

/// Runs a job to completion, restarting it after each panic. `name` identifies it in the log.
///
/// Stopping the node would not help: most jobs run on the leader, so the panic would take down each new leader in turn.
pub fn supervise<'a, Job>(name: &'static str, mut start: impl FnMut() -> Job + Send + 'a) -> BoxFuture<'a, ()>
where
    Job: Future<Output = ()> + Send + 'static,
{
    // Boxed, so that the loop and the task around it are not compiled for every job.
    restart_after_panics(name, Box::new(move || start().boxed())).boxed()
}

async fn restart_after_panics(
    name: &'static str,
    mut start: Box<dyn FnMut() -> BoxFuture<'static, ()> + Send + '_>,
) {
    let mut pause = BACKOFF_MIN;
    while AssertUnwindSafe(start()).catch_unwind().await.is_err() {
        tracing::error!(job = name, pause_ms = pause.as_millis(), "background job panicked; restarting it");
        sleep(pause).await;
        pause = (pause * 2).min(BACKOFF_MAX);
    }
}

/// Spawns a task and shuts down Raft if the task panics, so that the node exits and is restarted. Otherwise the node
/// could remain leader and report ready without committing anything.
pub(crate) fn spawn_critical(raft: &Raft, task: impl Future<Output = ()> + Send + 'static) {
    let (raft, task) = (raft.clone(), tokio::spawn(task));
    tokio::spawn(async move {
        if task.await.is_err_and(|error| error.is_panic()) {
            // An error means that Raft has already stopped.
            let _ = raft.shutdown().await;
        }
    });
}

#[cfg(test)]
mod tests {
    use tokio::task::yield_now;
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn job_restarts_with_backoff_until_it_completes() {
        let mut starts = Vec::new();
        supervise("test", || {
            starts.push(Instant::now());
            let round = starts.len();
            async move {
                yield_now().await;
                assert!(round >= 3, "injected panic");
            }
        })
        .await;
        let [first, second, third] = starts[..] else { panic!("{} starts", starts.len()) };
        assert!(second - first >= BACKOFF_MIN && third - second >= 2 * BACKOFF_MIN);
    }
}
