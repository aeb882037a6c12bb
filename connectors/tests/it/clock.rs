//! A test-controlled clock that makes timeouts independent of machine speed.

use std::pin::Pin;
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use tokio::task::spawn_blocking;
use tokio::time::{advance, pause};

use super::support::TEST_TIMEOUT;

/// How far the clock advances per step. All tasks get a chance to run between steps.
const STEP: Duration = Duration::from_millis(10);
/// Minimum real time per step of [`Clock::run`]. It is longer than the simulated time per step, so that the system
/// clock always stays ahead of the test clock.
const SLOW_TICK: Duration = Duration::from_millis(12);
/// Minimum real time per step of [`Clock::fast_forward_through`].
const FAST_TICK: Duration = Duration::from_millis(1);

/// Stops tokio's clock. Requires a single-threaded runtime.
///
/// Pausing is not enough: tokio auto-advances a paused clock whenever all tasks are waiting on sockets. A running
/// blocking task prevents that, so this type keeps one alive.
pub(crate) struct Clock(Sender<()>);

impl Clock {
    /// Stops the clock for the rest of the test, so that slow servers cannot cause timeouts.
    pub(crate) fn stop() -> Self {
        pause();
        let (sender, receiver) = channel();
        spawn_blocking(move || receiver.recv_timeout(TEST_TIMEOUT));
        Self(sender)
    }

    /// Runs the clock at nearly real speed until `work` is done, for code that also reads the system clock.
    pub(crate) fn run<F: Future>(&self, work: F) -> impl Future<Output = F::Output> {
        self.run_while(|| true, work)
    }

    /// Like [`Self::run`], but pauses the clock whenever `condition` returns false.
    pub(crate) fn run_while<F: Future>(
        &self,
        condition: impl Fn() -> bool,
        work: F,
    ) -> impl Future<Output = F::Output> {
        advance_clock_during(Box::pin(work), SLOW_TICK, condition)
    }

    /// Fast-forwards the clock until `work` is done. Any server that needs to respond must run on the test's runtime.
    pub(crate) fn fast_forward_through<F: Future>(&self, work: F) -> impl Future<Output = F::Output> {
        self.skip_time_while(|| true, work)
    }

    /// Like [`Self::fast_forward_through`], but pauses the clock while `condition` is false, giving external servers time to respond.
    pub(crate) fn skip_time_while<F: Future>(
        &self,
        condition: impl Fn() -> bool,
        work: F,
    ) -> impl Future<Output = F::Output> {
        advance_clock_during(Box::pin(work), FAST_TICK, condition)
    }
}

impl Drop for Clock {
    /// Fails the test if `TEST_TIMEOUT` has elapsed in real time. The clock then auto-advances again, so all timeouts
    /// fire regardless of the test's logic.
    fn drop(&mut self) {
        let was_stopped = self.0.send(()).is_ok();
        assert!(was_stopped || std::thread::panicking(), "the test hung while the clock was stopped");
    }
}

#[expect(clippy::disallowed_methods, reason = "real time passes on a thread of the blocking pool")]
async fn advance_clock_during<F: Future>(
    mut work: Pin<Box<F>>,
    tick: Duration,
    condition: impl Fn() -> bool,
) -> F::Output {
    let started = std::time::Instant::now();
    loop {
        tokio::select! {
            biased;
            output = &mut work => return output,
            _ = spawn_blocking(move || std::thread::sleep(tick)) => {}
        }
        assert!(started.elapsed() < TEST_TIMEOUT, "the test timed out");
        if condition() {
            advance(STEP).await;
        }
    }
}
