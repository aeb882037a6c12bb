//! The questions that may take longer than the usual timeout.

use std::time::Duration;

use tessera_core::facts::Question;

/// Extra time for verifying a foreign hash. These slow hashes queue up when many users log in for the first time after
/// a migration.
const FOREIGN_HASH_TIME: Duration = Duration::from_secs(10);

/// Returns how much time a question gets in addition to the usual timeouts.
pub(super) fn extra_time(question: &Question) -> Duration {
    if let Question::ForwardLogin { login, .. } = question {
        Duration::from_secs(login.timeout_seconds.unwrap_or(0))
    } else if matches!(question, Question::VerifyForeignHash { .. }) {
        FOREIGN_HASH_TIME
    } else {
        Duration::ZERO
    }
}
