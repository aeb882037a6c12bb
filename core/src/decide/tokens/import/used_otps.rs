//! Invalidates OTPs that, according to the import file, have already been used.

use super::{ImportOutcome, RowReport};
use crate::algo::HashAlgorithm;
use crate::algo::hotp::Hotp;
use crate::algo::seed::key_bytes;
use crate::algo::totp::{step_at, window_around};
use crate::decide::enrollment::key_counters::resulting_counters;
use crate::decide::prelude::*;
use crate::import::Row;
use crate::import::device::LastUse;

/// Raises the token's counter to the one in the file. LinOTP parses this counter but ignores it.
pub(super) fn advance_counter(cx: &mut Context<'_>, serial: &Serial, token: &TokenV1, row: &Row) {
    let next = if token.token_type == TokenType::Hmac {
        row.counter
    } else {
        last_used_step(cx, token, row).map(|step| step.saturating_add(1))
    };
    let Some(next) = next.filter(|next| *next > 0) else { return };
    let mut usage = Arc::unwrap_or_clone(cx.view.usage(serial));
    if next > usage.next_counter {
        usage.next_counter = next;
        cx.view.put_usage(serial, usage);
    }
}

/// Adds the counters that the batch stores to the reports of its HOTP tokens.
pub(super) fn add_counters(
    cx: &mut Context<'_>,
    rows: &[Row],
    reports: &mut [RowReport],
) -> Result<(), Stop> {
    let counted = rows.iter().zip(reports).filter(|(row, report)| {
        TokenType::find(&row.token.token_type) == Some(TokenType::Hmac)
            && !matches!(report.outcome, ImportOutcome::Failed(_))
    });
    let counted: Vec<_> = counted.collect();
    let serials: Vec<Serial> = counted.iter().map(|(_, report)| report.serial.as_str().into()).collect();
    for ((row, report), counter) in counted.into_iter().zip(resulting_counters(cx, &serials)?) {
        // A file without counters says nothing about a token that is in use.
        let in_file = row.counter.or((!report.outcome.keeps_owner()).then_some(0));
        (report.counter, report.overtaken_counter) = (Some(counter), in_file.filter(|own| *own < counter));
    }
    Ok(())
}

fn last_used_step(cx: &Context<'_>, token: &TokenV1, row: &Row) -> Option<u64> {
    let last_use = row.token.last_use.as_deref()?;
    let seconds = token_info::number::<u64>(&token.info, "timeStep")?;
    // Time steps of different lengths are not comparable; mixing them could put the counter decades ahead.
    if row.token.time_step.is_some_and(|in_file| in_file != seconds) {
        return None;
    }
    match last_use {
        LastUse::Step(step) => Some(*step),
        LastUse::Otp(otp) => {
            let key = key_bytes(row.token.seed.expose().as_bytes()).ok()?;
            let (now, window) = (step_at(cx.facts.now.seconds(), 0, seconds)?, token.count_window.into());
            let hotp = Hotp::new(&key, HashAlgorithm::Sha1, token.digits).ok()?;
            hotp.find(otp.expose(), window_around(now, window, window))
        }
    }
}
