//! Turns termination signals into errors, so that an interrupted setup can remove its files.

use std::io;

use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::exit::Interrupted;

pub(super) struct InterruptSignals {
    interrupt: Signal,
    terminate: Signal,
    hangup: Signal,
}

impl InterruptSignals {
    /// Stops SIGINT, SIGTERM and SIGHUP from terminating the process. This is permanent, so ask all questions first.
    pub(super) fn install() -> io::Result<Self> {
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hangup: signal(SignalKind::hangup())?,
        })
    }

    /// Runs `work`, and cancels it if a signal has been caught or arrives in the meantime.
    pub(super) async fn run<T>(
        &mut self,
        work: impl Future<Output = anyhow::Result<T>>,
    ) -> anyhow::Result<T> {
        tokio::select! {
            biased;
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            _ = self.hangup.recv() => {}
            result = work => return result,
        }
        Err(Interrupted.into())
    }
}
