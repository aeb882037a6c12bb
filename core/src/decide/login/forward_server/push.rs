//! The input of a service that asks for a push, such as Duo: a password, perhaps followed by a comma and an answer.

use crate::decide::login::check_request::{Check, METHODS};
use crate::decide::pin::PinOtpSplit;
use crate::decide::prelude::*;

/// The length of the shortest code.
const DIGITS_MIN: usize = 6;
/// The length of the shortest YubiKey OTP.
const LETTERS_MIN: usize = 32;

/// Splits the input into password and answer. Returns `None` if it seems to be a password alone.
///
/// An answer after a comma is a code, or a method with an optional device number, as in `push2`.
pub(super) fn split_answer<'t>(
    check: &Check,
    text: &'t str,
    password_first: bool,
) -> Option<PinOtpSplit<'t>> {
    let (pin, otp) = match check.form.password().map(|password| password.expose().len()) {
        Some(length) if password_first => text.split_at_checked(length)?,
        Some(length) => {
            text.split_at_checked(text.len().checked_sub(length)?).map(|(otp, pin)| (pin, otp))?
        }
        None => text.rsplit_once(',').filter(|(_, answer)| is_answer(answer))?,
    };
    (!otp.is_empty()).then_some(PinOtpSplit { pin, otp, pin_first: password_first, pin_only: false })
}

fn is_answer(text: &str) -> bool {
    match text.trim_end_matches(|ch: char| ch.is_ascii_digit()).to_ascii_lowercase().as_str() {
        "push" | "phone" | "sms" => true,
        "" => text.len() >= DIGITS_MIN,
        _ => text.len() >= LETTERS_MIN && text.bytes().all(|byte| byte.is_ascii_alphabetic()),
    }
}

/// Returns the request with a comma between password and answer, if the two arrived separately.
pub(super) fn with_comma(cx: &mut Context<'_>, check: &Check) -> Option<Check> {
    let (password, joined) = (check.form.password()?.expose(), check.pass.as_ref()?.expose());
    let code = split_answer(check, joined, cx.view.configuration().settings.prepends_pin());
    let word =
        METHODS.into_iter().find_map(|(word, method)| (Some(method) == check.chosen_type).then_some(word));
    let answer = word.or(code.map(|split| split.otp))?;
    Some(Check { pass: Some(SecretText::new([password, answer].join(","))), ..check.clone() })
}
