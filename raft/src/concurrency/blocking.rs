//! Runs blocking work without stalling the other tasks on the thread.
//!
//! The Raft runtime has one thread by default, because moving its short tasks between threads costs more than running
//! them. That thread also handles heartbeats, so all slow work must go through this module.

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::block_in_place;

/// Commands up to this size are decoded or applied within a few milliseconds.
const MAX_INLINE_BYTES: usize = if cfg!(debug_assertions) { 4 * 1024 } else { 32 * 1024 };

/// Runs `work` after moving this thread's other tasks to another worker.
pub fn run_blocking<T>(work: impl FnOnce() -> T) -> T {
    let is_multi_thread =
        Handle::try_current().is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread);
    if is_multi_thread { block_in_place(work) } else { work() }
}

/// Runs `work` inline if `bytes` is small, otherwise through [`run_blocking`].
pub(crate) fn run_blocking_if_large<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    if bytes > MAX_INLINE_BYTES { run_blocking(work) } else { work() }
}

/// Nice value for background threads, between 0 (default) and 19 (lowest priority).
#[cfg(target_os = "linux")]
const NICENESS: i32 = 10;

/// Lowers the calling thread's priority, so that it does not compete with requests.
#[cfg(target_os = "linux")]
pub(crate) fn lower_priority() {
    if let Err(error) = rustix::process::setpriority_process(Some(rustix::thread::gettid()), NICENESS) {
        tracing::debug!(%error, "failed to lower the thread priority");
    }
}

/// Other systems have one nice value for the whole process, so the priority stays as it is.
#[cfg(not(target_os = "linux"))]
pub(crate) const fn lower_priority() {}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::sync_channel;
    use std::time::Duration;

    use super::*;

    const TEST_TIMEOUT: Duration = Duration::from_secs(60);

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn blocking_work_does_not_stall_other_tasks() {
        let long = tokio::spawn(async {
            let (sender, receiver) = sync_channel(1);
            tokio::spawn(async move { sender.send(()) });
            run_blocking_if_large(MAX_INLINE_BYTES + 1, || receiver.recv_timeout(TEST_TIMEOUT))
        });
        assert_eq!(long.await.unwrap(), Ok(()));
    }

    #[test]
    fn runs_without_a_runtime() {
        assert_eq!(run_blocking(|| 7), 7);
    }
}
