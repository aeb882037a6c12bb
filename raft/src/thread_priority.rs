//! Scheduling priority for background threads.

use rustix::process::setpriority_process;
use rustix::thread::gettid;

/// Nice value for background threads, between 0 (default) and 19 (lowest priority).
const NICENESS: i32 = 10;

/// Lowers the calling thread's priority, so that it does not compete with requests.
pub(crate) fn lower() {
    if let Err(error) = setpriority_process(Some(gettid()), NICENESS) {
        tracing::debug!(%error, "failed to lower the thread priority");
    }
}
