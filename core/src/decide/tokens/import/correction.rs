//! Handles a row that has a stored token's seed but other OTP parameters.

use std::sync::Arc;

use crate::context::Context;
use crate::import::Device;
use crate::record::{TokenType, TokenV1, key, token_info};
use crate::user::Serial;

pub(super) struct Correction {
    /// The stored token with the file's parameters.
    pub(super) token: TokenV1,
    pub(super) differences: Vec<String>,
}

impl Correction {
    /// Compares the parameters that the row sets. `enrolled` has them in their stored form.
    pub(super) fn between(stored: &TokenV1, enrolled: &TokenV1, device: &Device) -> Option<Self> {
        let is_oath = matches!(stored.token_type, TokenType::Hmac | TokenType::Totp);
        let (mut token, mut differences) = (stored.clone(), Vec::new());
        let sets_length = device.ocra_suite.is_some()
            || (device.otplen.is_some() && (is_oath || stored.token_type == TokenType::Yubikey));
        if sets_length && stored.digits != enrolled.digits {
            token.digits = enrolled.digits;
            differences.push(format!("OTP length {} (file: {})", stored.digits, enrolled.digits));
        }
        for (label, key, is_set) in [
            ("hash", "hashlib", is_oath && device.hashlib.is_some()),
            ("time step", "timeStep", device.time_step.is_some()),
            ("OCRA suite", "ocrasuite", device.ocra_suite.is_some()),
        ] {
            let [old, new] = [stored, enrolled].map(|token| parameter(token, key));
            if is_set
                && !old.eq_ignore_ascii_case(&new)
                && let Some(value) = enrolled.info.get(key)
            {
                token.info.insert(key.into(), value.clone());
                differences.push(format!("{label} {old} (file: {new})"));
            }
        }
        (!differences.is_empty()).then_some(Self { token, differences })
    }

    /// Stores the new parameters. Used OTPs stay used.
    pub(super) fn apply(&self, cx: &mut Context<'_>, serial: &Serial, stored: &TokenV1) {
        let step = |token: &TokenV1| {
            token_info::limit(&token.info, "timeStep").ok().flatten().filter(|step| *step > 0)
        };
        if let Some((old, new)) = step(stored).zip(step(&self.token))
            && old != new
        {
            // The counter is a number of time steps, so it would otherwise be decades off.
            let mut usage = Arc::unwrap_or_clone(cx.view.usage(serial));
            usage.next_counter = usage.next_counter.saturating_mul(old).div_ceil(new);
            usage.auto_resync = None;
            cx.view.put_usage(serial, usage);
        }
        cx.view.put(key::Token(serial.clone()), self.token.clone());
    }
}

fn parameter(token: &TokenV1, key: &'static str) -> String {
    let number = token_info::integer(&token.info, key).ok().flatten();
    number.map_or_else(
        || token_info::text(&token.info, key).unwrap_or("unset").to_owned(),
        |number| number.to_string(),
    )
}
