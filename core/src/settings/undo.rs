//! Settings that limit what is kept for undoing token changes.

use super::Settings;

pub const RETENTION_DAYS: &str = "undo.retention_days";
pub const MAX_CHANGES: &str = "undo.max_changes";

pub(super) const DAYS_MAX: u32 = 365;
pub(super) const CHANGES_MAX: u32 = 2_000_000;

impl Settings {
    /// The number of days for which a new change can be undone; 0 keeps nothing.
    #[must_use]
    pub fn undo_days(&self) -> u32 {
        self.number(RETENTION_DAYS, 7).min(DAYS_MAX)
    }

    /// The number of token changes that the cluster keeps.
    #[must_use]
    pub fn undo_changes_max(&self) -> usize {
        usize::try_from(self.number(MAX_CHANGES, 200_000).min(CHANGES_MAX)).unwrap_or(0)
    }
}
