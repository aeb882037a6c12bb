//! Generates transaction ids.

use crate::decide::prelude::*;
use crate::secret::random::Random;

/// Maximum number of attempts to generate an unused ID.
const ATTEMPTS_MAX: u32 = 100;

/// Returns an unused numeric ID with no leading zero. The ID is `suffix_len` digits shorter than the configured length.
pub(crate) fn fresh_id(cx: &mut Context<'_>, suffix_len: u32) -> Result<TransactionId, Refusal> {
    let configured = cx.view.configuration().settings.transaction_id_length();
    for _ in 0..ATTEMPTS_MAX {
        let id = random_numeric_id(&mut cx.random, configured - suffix_len);
        let is_unused = cx.view.get(&Key::Challenge(id.clone())).is_none()
            && cx.view.index(&IndexKey::ChallengesOfTransaction(id.clone())).is_empty();
        if is_unused {
            return Ok(id);
        }
    }
    Err(Refusal::Unavailable("failed to find an unused transaction id".into()))
}

fn random_numeric_id(random: &mut Random, length: u32) -> TransactionId {
    let digit = |random: &mut Random, from: u32| {
        char::from_digit(from + random.next_below(10 - from), 10).unwrap_or('1')
    };
    let first = digit(random, 1);
    let rest = (1..length).map(|_| digit(random, 0));
    TransactionId::from(std::iter::once(first).chain(rest).collect::<String>())
}
