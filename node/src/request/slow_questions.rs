//! The questions that may take longer than the usual timeout.

use std::time::Duration;

use tessera_core::decision::facts::Question;

/// Each lookup in a batch has its own timeout, so only a resolver that keeps answering can use this time.
const TIME_PER_USER: Duration = Duration::from_millis(50);
/// The most extra time for reading many users.
const LISTING_TIME: Duration = Duration::from_secs(20);

/// Extra time for verifying a foreign hash, whose cost another server has chosen.
const FOREIGN_HASH_TIME: Duration = Duration::from_secs(10);

/// Returns how much time a question gets in addition to the usual timeouts.
pub(super) fn extra_time(question: &Question) -> Duration {
    if let Question::ForwardLogin { login, .. } = question {
        Duration::from_secs(login.timeout_seconds.unwrap_or(0))
    } else if let Question::UsersById { user_ids, .. } = question {
        LISTING_TIME.min(TIME_PER_USER.saturating_mul(u32::try_from(user_ids.len()).unwrap_or(u32::MAX)))
    } else if matches!(question, Question::SearchUsers { terms, .. } if terms.is_empty())
        || matches!(question, Question::TestResolver { .. })
    {
        LISTING_TIME
    } else if matches!(question, Question::VerifyForeignHash { .. }) {
        FOREIGN_HASH_TIME
    } else {
        Duration::ZERO
    }
}

/// Returns true if a question may let another server judge a password or an OTP.
pub(super) const fn sends_credential(question: &Question) -> bool {
    question.consumes_otp() || matches!(question, Question::CheckPassword { .. })
}

pub(super) const fn checks_password(question: &Question) -> bool {
    matches!(
        question,
        Question::CheckPassword { .. }
            | Question::VerifyForeignHash { .. }
            | Question::VerifyPasswordHash { .. }
    )
}
