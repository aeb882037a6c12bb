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
    "error replication to target",
    "backoff mode: drain events",
    "update progress error",
    "heartbeat error",
    "will be ignored because vote changed",
    "membership_log_id changed",
    "limited_get_log_entries",
    "weak_tx",
    "leader has removed target",
    "OneshotConsumer.tx.send",
];
/// The full message texts of errors that occur during normal operation.
const ROUTINE_ERRORS: [&str; 5] = [
    "RPCError",
    "fail to send HigherVote to RaftCore",
    "timeout",
    "while requesting vote",
    "timeout while confirming leadership for read request",
];
/// Substrings of error messages that merely report that Raft has stopped. If Raft stopped because of a failure, the
/// cause is logged separately.
const SHUTDOWN_ERRORS: [&str; 7] = [
    "error when ",
    "to-Raft tx send error",
    "failure sending",
    "failure receiving rx",
    "core_call fatal error",
    "rx recv error",
    "was cancelled",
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
        || (level == Level::ERROR && ROUTINE_ERRORS.contains(&message))
        || (level == Level::ERROR && SHUTDOWN_ERRORS.iter().any(|fragment| message.contains(fragment)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn storage_failures_are_not_filtered_out() {
        assert!(is_routine(Level::WARN, "error replication to target=2"));
        assert!(is_routine(Level::ERROR, "timeout"));
        assert!(!is_routine(Level::ERROR, "error replication to target=2"));
        assert!(!is_routine(Level::ERROR, "LogFlush error: timeout, while flushing upto 7"));
        assert!(is_routine(Level::ERROR, "failure sending RaftMsg to RaftCore; message: AppendEntries"));
        assert!(!is_routine(Level::ERROR, "quit RaftCore::main on error"));
        assert!(!is_routine(Level::WARN, "failed to send snapshot"));
    }
}
