//! Keeps the server's timeouts from expiring while a test uses real sockets.

use std::sync::mpsc;

use crate::server::PATIENCE;

/// No timer of this runtime expires while this exists, for [`PATIENCE`] at most. The runtime must have a single thread.
pub(crate) struct StoppedClock {
    _running: mpsc::Sender<()>,
}

impl StoppedClock {
    pub(crate) fn new() -> Self {
        let (running, dropped) = mpsc::channel();
        // An idle runtime advances its paused clock to the next timer, except while a blocking task runs.
        tokio::task::spawn_blocking(move || dropped.recv_timeout(PATIENCE));
        tokio::time::pause();
        Self { _running: running }
    }
}

impl Drop for StoppedClock {
    fn drop(&mut self) {
        tokio::time::resume();
    }
}
