//! Runs blocking work without stalling the other tasks on the thread.
//!
//! The Raft runtime has one thread by default, because moving its short tasks between threads costs more than running
//! them. That thread also handles heartbeats, so all slow work must go through this module.

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::block_in_place;

/// Commands up to this size are decoded or applied within a few milliseconds.
const QUICK_BYTES: usize = if cfg!(debug_assertions) { 4 * 1024 } else { 32 * 1024 };

/// Runs `work` after moving this thread's other tasks to another worker.
pub fn apart<T>(work: impl FnOnce() -> T) -> T {
    let has_others =
        Handle::try_current().is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread);
    if has_others { block_in_place(work) } else { work() }
}

/// Runs `work` inline if `bytes` is small, otherwise through [`run_blocking`].
pub(crate) fn by_size<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    if bytes > QUICK_BYTES { apart(work) } else { work() }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::sync_channel;
    use std::time::Duration;

    use super::*;

    const HANG_GUARD: Duration = Duration::from_secs(60);

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_of_the_only_thread_go_on_beside_long_work() {
        let long = tokio::spawn(async {
            let (beat, heard) = sync_channel(1);
            tokio::spawn(async move { beat.send(()) });
            by_size(QUICK_BYTES + 1, || heard.recv_timeout(HANG_GUARD))
        });
        assert_eq!(long.await.unwrap(), Ok(()));
    }

    #[test]
    fn work_is_done_without_a_runtime_too() {
        assert_eq!(apart(|| 7), 7);
    }
}
