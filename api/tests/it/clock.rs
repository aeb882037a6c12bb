//! Keeps the server's timeouts from expiring while a test uses real sockets.

use std::sync::mpsc;

use crate::server::TEST_TIMEOUT;

/// Pauses the runtime's timers until dropped, for at most `TEST_TIMEOUT`. Requires a single-threaded runtime.
pub(crate) struct PausedClock {
    _running: mpsc::Sender<()>,
}

impl PausedClock {
    pub(crate) fn new() -> Self {
        let (running, dropped) = mpsc::channel();
        // An idle runtime advances its paused clock to the next timer, except while a blocking task runs.
        tokio::task::spawn_blocking(move || dropped.recv_timeout(TEST_TIMEOUT));
        tokio::time::pause();
        Self { _running: running }
    }
}

impl Drop for PausedClock {
    fn drop(&mut self) {
        tokio::time::resume();
    }
}
