//! Cluster maintenance: audit log retention and log levels.

use crate::decide::prelude::*;
use crate::decide::stored::settings::{remove_setting, set_plaintext_setting};
use crate::record::AuditAnchorV1;

/// Removes audit log rows up to the given one on every node. The leader has verified the hash chain up to that row.
///
/// That row's number and hash are kept, so that the rest of the chain can still be verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TrimAuditLog {
    /// Number of the last row to remove.
    pub number: u64,
    pub hash: [u8; 32],
}

impl Request for TrimAuditLog {
    /// Whether any rows were removed.
    type Reply = bool;

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let trimmed_to = cx.view.get(&key::AuditAnchor).map_or(0, |anchor| anchor.number);
        cx.audit.success = true;
        if self.number <= trimmed_to {
            cx.note("nothing to remove");
            return Ok(false);
        }
        let anchor = AuditAnchorV1 { number: self.number, hash: self.hash, at: cx.facts.now };
        cx.view.put(key::AuditAnchor, anchor);
        cx.note(&format!("rows {} to {} removed", trimmed_to + 1, self.number));
        Ok(true)
    }
}

/// Key of the global log level setting. Per-target settings append a dot and the log target.
pub const LOG_LEVEL: &str = "log_level";

/// `maintenance/setLogLevel`: sets a log level on all nodes, on top of their local configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetLogLevel {
    /// The log target, or empty for all targets.
    pub logger: String,
    /// A Python log level: 10 debug, 20 info, 30 warning, 40 error. 0 removes the setting.
    pub level: u32,
}

impl Request for SetLogLevel {
    type Reply = ();
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | ':' | '.' | '-');
        if !self.logger.chars().all(is_allowed) {
            let problem = "only letters, digits, '_', ':', '.' and '-' are allowed";
            return Err(Refusal::invalid("loggerName", problem).into());
        }
        let key = match self.logger.as_str() {
            "" => LOG_LEVEL.to_owned(),
            logger => format!("{LOG_LEVEL}.{logger}"),
        };
        match self.level {
            0 => remove_setting(cx, &key),
            1..=9 => set_plaintext_setting(cx, &key, "trace"),
            10..=19 => set_plaintext_setting(cx, &key, "debug"),
            20..=29 => set_plaintext_setting(cx, &key, "info"),
            30..=39 => set_plaintext_setting(cx, &key, "warn"),
            40..=49 => set_plaintext_setting(cx, &key, "error"),
            50.. => set_plaintext_setting(cx, &key, "off"),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::test_state::TestState;
    use crate::record::{Key, Record};

    fn record(state: &TestState, key: &Key) -> Option<Record> {
        state.record(key).map(|slot| slot.record)
    }

    #[test]
    fn audit_log_trimming_is_monotonic_and_audited() {
        let mut state = TestState::new();
        assert_eq!(state.run(&TrimAuditLog { number: 9, hash: [9; 32] }), Ok(true));
        assert_eq!(state.run(&TrimAuditLog { number: 9, hash: [8; 32] }), Ok(false));
        assert_eq!(state.run(&TrimAuditLog { number: 5, hash: [5; 32] }), Ok(false));
        let Some(Record::AuditAnchor(anchor)) = record(&state, &Key::AuditAnchor) else { panic!() };
        assert_eq!((anchor.number, anchor.hash, anchor.at), (9, [9; 32], state.now));
        assert_eq!(state.run(&TrimAuditLog { number: 12, hash: [1; 32] }), Ok(true));
        let messages: Vec<&str> = state.audit.iter().map(|row| &*row.info).collect();
        assert_eq!(
            messages,
            ["rows 1 to 9 removed", "nothing to remove", "nothing to remove", "rows 10 to 12 removed"]
        );
    }
}
