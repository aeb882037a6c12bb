//! Hides the warnings and errors that openraft logs for failed requests to a peer, leader changes and shutdowns.
//!
//! `peer_monitor` reports an unreachable peer once instead. openraft logs storage failures from the same modules, so
//! they can be distinguished from routine messages only by their text. Any message that is not listed here is kept.

use std::fmt;

use tracing::field::Field;
use tracing::level_filters::LevelFilter;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::layer::{Context, Layer};

/// Substrings that identify routine Raft warnings.
const WARNINGS: [&str; 10] = [
    "recv RPCError",
    "update progress error",
    "heartbeat failed",
    "while requesting vote",
    "A message will be ignored because",
    "not found in progress tracker",
    "limited_get_log_entries",
    "ProgressResponder.",
    "failed to forward IO completion",
    "failed to get snapshot from state machine",
];
/// Substrings of errors that are also returned to the caller, or merely report that Raft has stopped. If Raft stopped
/// because of a failure, the cause is logged separately.
const ERRORS: [&str; 10] = [
    " step error: ",
    "raft stopped",
    "to-Raft tx send error",
    "rx recv error",
    "failed to receive from RaftCore",
    "failed to receive snapshot",
    "failed to send RaftMsg",
    "failed to send response to user",
    " to RaftCore; when:",
    "stream_append: RaftCore stopped",
];

/// Drops routine messages, unless debug logging is enabled for any target.
pub(super) struct HideRaftNoise;

impl<S: Subscriber> Layer<S> for HideRaftNoise {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        if !metadata.target().starts_with("openraft") || LevelFilter::current() >= LevelFilter::DEBUG {
            return true;
        }
        let mut message = String::new();
        event.record(&mut |field: &Field, value: &dyn fmt::Debug| {
            if field.name() == "message" {
                message = format!("{value:?}");
            }
        });
        !is_routine(*metadata.level(), &message)
    }
}

fn is_routine(level: Level, message: &str) -> bool {
    (level == Level::WARN && WARNINGS.iter().any(|fragment| message.contains(fragment)))
        || (level == Level::ERROR && ERRORS.iter().any(|fragment| message.contains(fragment)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn storage_failures_are_not_filtered_out() {
        assert!(is_routine(Level::WARN, "ReplicationCore recv RPCError: Unreachable node"));
        assert!(is_routine(Level::WARN, "timeout while requesting vote"));
        assert!(!is_routine(Level::ERROR, "error replication to target: 2"));
        assert!(!is_routine(Level::ERROR, "io_completed: IOFlushed error: timeout, while flushing IO: 7"));
        assert!(is_routine(Level::ERROR, "failed to send RaftMsg to RaftCore: AppendEntries"));
        assert!(!is_routine(Level::ERROR, "RaftCore::main error: when Write Logs"));
        assert!(!is_routine(Level::WARN, "failed to send snapshot"));
    }
}
