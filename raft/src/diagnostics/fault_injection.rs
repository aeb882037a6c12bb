//! Fault injection for failures that the chaos tests cannot cause from outside the process.
//!
//! In a debug build with `TESSERA_TEST_FAULTS=<file>` set, the node polls that file. Each line is one fault, as `name`
//! or `name number`; a missing file means no faults. Three faults are deliberate bugs, which prove that the chaos tests
//! would detect them.
//!
//! Release builds ignore the variable, so [`crate::state::State::apply`] remains deterministic.

use std::io;
use std::time::Duration;

/// A stage in processing a log entry. Each runs on its own task or thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// The leader builds the entry from queued commands.
    Batch,
    /// The Raft core appends the entry to the log.
    Append,
    /// The entry is written to disk.
    Write,
    /// The entry is applied to the state machine.
    Apply,
}

/// The currently injected faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent switches")]
pub(crate) struct Faults {
    /// Injected bug: applies transactions even if their read set has changed, so an OTP can be accepted twice.
    pub(crate) skip_revision_check: bool,
    /// Injected bug: disables deduplication, so a retried transaction gets a different outcome.
    pub(crate) drop_replies: bool,
    /// Reports entries as durable this long before writing them.
    report_before_flush_ms: u64,
    /// Offset added to the wall clock.
    pub(crate) clock_step_ms: i64,
    /// Latency added to every log write.
    sync_delay_ms: u64,
    /// Blocks log writes indefinitely.
    disk_hangs: bool,
    /// Fails log writes with `StorageFull`.
    disk_full: bool,
    /// A snapshot is triggered whenever this value changes.
    pub(crate) snapshot: u64,
    /// If non-zero, overrides the number of log entries retained after a snapshot.
    keep_entries: u64,
    /// The stage at which to panic.
    panic_at_step: Option<Step>,
}

/// Returns how early to acknowledge log writes. This injected bug can cause acknowledged writes to be lost.
pub(crate) fn early_ack_duration() -> Option<Duration> {
    Some(current().report_before_flush_ms).filter(|ms| *ms > 0).map(Duration::from_millis)
}

/// Simulates a slow, hung or full disk.
pub(crate) fn before_write() -> io::Result<()> {
    maybe_panic(Step::Write);
    while current().disk_hangs {
        pause(Duration::from_millis(20));
    }
    let faults = current();
    pause(Duration::from_millis(faults.sync_delay_ms));
    if faults.disk_full { Err(io::ErrorKind::StorageFull.into()) } else { Ok(()) }
}

/// Panics if a panic is injected at `step`, simulating a failed assertion in a library.
pub(crate) fn maybe_panic(step: Step) {
    assert!(current().panic_at_step != Some(step), "injected panic: {step:?}");
}

pub(crate) fn log_entries_to_keep() -> Option<u64> {
    Some(current().keep_entries).filter(|entries| *entries > 0)
}

pub(crate) fn pause(time: Duration) {
    let started = std::time::Instant::now();
    while let Some(rest) = time.checked_sub(started.elapsed()).filter(|rest| !rest.is_zero()) {
        std::thread::park_timeout(rest);
    }
}

#[cfg(not(debug_assertions))]
pub(crate) fn current() -> Faults {
    Faults::default()
}

#[cfg(debug_assertions)]
pub(crate) use watcher::current;

#[cfg(debug_assertions)]
mod watcher {
    use std::{
        env, fs,
        path::PathBuf,
        sync::{Arc, LazyLock, Weak},
        time::Duration,
    };

    use parking_lot::Mutex;

    use super::{Faults, Step};

    /// How often the file is read.
    const INTERVAL: Duration = Duration::from_millis(20);

    static WATCHED_FAULTS: LazyLock<Option<Arc<Mutex<Faults>>>> =
        LazyLock::new(|| watch(env::var_os("TESSERA_TEST_FAULTS")?.into()));

    pub(crate) fn current() -> Faults {
        WATCHED_FAULTS.as_ref().map_or_else(Faults::default, |faults| *faults.lock())
    }

    fn watch(file: PathBuf) -> Option<Arc<Mutex<Faults>>> {
        let read = move || parse(&fs::read_to_string(&file).unwrap_or_default());
        let faults = Arc::new(Mutex::new(read()));
        let weak_faults: Weak<Mutex<Faults>> = Arc::downgrade(&faults);
        let poll_file = move || {
            while let Some(faults) = weak_faults.upgrade() {
                *faults.lock() = read();
                super::pause(INTERVAL);
            }
        };
        std::thread::Builder::new().name("faults".to_owned()).spawn(poll_file).ok()?;
        Some(faults)
    }

    /// Parses the fault file, ignoring unknown lines.
    pub(super) fn parse(text: &str) -> Faults {
        let mut faults = Faults::default();
        for line in text.lines() {
            let (name, value) = line.split_once(' ').unwrap_or((line, ""));
            let number = value.trim().parse::<i64>().unwrap_or_default();
            let magnitude = number.unsigned_abs();
            match name {
                "skip-revision-check" => faults.skip_revision_check = true,
                "drop-replies" => faults.drop_replies = true,
                "report-before-flush-ms" => faults.report_before_flush_ms = magnitude,
                "clock-step-ms" => faults.clock_step_ms = number,
                "sync-delay-ms" => faults.sync_delay_ms = magnitude,
                "disk-hangs" => faults.disk_hangs = true,
                "disk-full" => faults.disk_full = true,
                "snapshot" => faults.snapshot = magnitude,
                "keep-entries" => faults.keep_entries = magnitude,
                "panic-in-batch" => faults.panic_at_step = Some(Step::Batch),
                "panic-in-append" => faults.panic_at_step = Some(Step::Append),
                "panic-in-write" => faults.panic_at_step = Some(Step::Write),
                "panic-in-apply" => faults.panic_at_step = Some(Step::Apply),
                _ => {}
            }
        }
        faults
    }
}

#[cfg(all(test, debug_assertions))]
mod tests {
    use super::*;

    #[test]
    fn no_faults_without_env_var() {
        assert_eq!(current(), Faults::default());
        assert!(before_write().is_ok());
    }

    #[test]
    fn parses_one_fault_per_line() {
        let text = "drop-replies\nclock-step-ms -120000\nsync-delay-ms 30\nunknown 7\n";
        let expected =
            Faults { drop_replies: true, clock_step_ms: -120_000, sync_delay_ms: 30, ..Faults::default() };
        assert_eq!(watcher::parse(text), expected);
        assert_eq!(watcher::parse(""), Faults::default());
    }
}
