//! Long work in a task, without holding up the other tasks of its thread.
//!
//! Raft has one thread unless it is given more: handing its short tasks from thread to thread costs more than they do. That
//! thread also sends and answers heartbeats, so whatever may take long goes through here.

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::block_in_place;

/// Commands of so many bytes are read or applied within some milliseconds.
const QUICK_BYTES: usize = if cfg!(debug_assertions) { 4 * 1024 } else { 32 * 1024 };

/// Does work that takes long while another thread looks after the tasks that wait on this one.
pub fn apart<T>(work: impl FnOnce() -> T) -> T {
    let has_others =
        Handle::try_current().is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread);
    if has_others { block_in_place(work) } else { work() }
}

/// Does work on commands of so many bytes; [`apart`] unless they are few.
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
