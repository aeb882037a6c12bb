//! `tan`: ten single-use recovery codes, for users who have lost their device.
//!
//! The codes themselves are not stored. Their salted, keyed hashes are encrypted in the seed field.

use std::collections::BTreeSet;

use serde_json::json;

use super::pw::{parse_stored, stored_form};
use super::{
    Attempt, InfoUpdate, LoginModes, OTP_PROMPT, Profile, Proof, RestoreWindow, ResyncUpdate, TokenDraft,
    TokenError, TokenRules, Verification, seed_text,
};
use crate::context::{Context, PHONE_TOKENS_LEVEL};
use crate::decision::{Refusal, Stop};
use crate::record::{InfoValue, TokenV1, UsageV1};
use crate::secret::SecretText;
use crate::token::init::{EnrollmentDetail, Init};
use crate::{random_text, token_info};

pub(super) struct Tan;

const CODE_COUNT: usize = 10;
/// With ten eight-digit codes, a guess succeeds with a probability of one in ten million.
const DIGITS: u32 = 8;
/// Users are warned when this many codes or fewer remain.
const FEW_CODES_LEFT_THRESHOLD: usize = 2;
/// The Tessera-specific key in the usage record's `info` map that stores the indexes of used codes, one digit per
/// index.
const USED_CODES_KEY: &str = "used_codes";

impl TokenRules for Tan {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            pin_triggers_challenge: true,
            prompt: OTP_PROMPT,
            format_level: PHONE_TOKENS_LEVEL,
            ..Profile::new("tan", "tan", "KITN", LoginModes::Both)
        };
        &PROFILE
    }

    /// Generates new codes, which replace any unused ones.
    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        if request.seed.provided.is_some() {
            return Err(Refusal::invalid("otpkey", "recovery codes cannot be set manually").into());
        }
        let mut codes: Vec<SecretText> = Vec::with_capacity(CODE_COUNT);
        while codes.len() < CODE_COUNT {
            let code = random_text::generate(&mut cx.random, DIGITS, "0123456789");
            if !codes.contains(&code) {
                codes.push(code);
            }
        }
        let mut stored = Vec::with_capacity(CODE_COUNT);
        for code in &codes {
            let salt = cx.random.bytes();
            stored.push(stored_form(&cx.facts.keyring.hash_pin(code.expose(), salt)?));
        }
        let lines: Vec<&str> = stored.iter().map(SecretText::expose).collect();
        draft.seed = Some(SecretText::new(lines.join("\n")));
        draft.usage.info.remove(USED_CODES_KEY);
        draft.token.digits = DIGITS;
        let plaintext: Vec<&str> = codes.iter().map(SecretText::expose).collect();
        draft.detail = vec![("codes", EnrollmentDetail::Json(json!(plaintext).to_string()))];
        Ok(())
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let stored = seed_text(attempt.keyring, attempt.serial, attempt.token)?;
        let used = used_indexes(attempt.usage);
        for (number, line) in stored.split(|byte| *byte == b'\n').enumerate() {
            let hash = parse_stored(line).ok_or(TokenError::Unusable("a stored code is malformed"))?;
            if !used.contains(&number) && attempt.keyring.verify_pin(&hash, attempt.otp)? {
                let numbers = used.into_iter().chain([number]);
                let value =
                    InfoValue::Text(numbers.map(|number| number.to_string()).collect::<String>().into());
                let updates = vec![InfoUpdate { key: USED_CODES_KEY, value }];
                return Ok(Verification::Accepted(Proof { info_updates: updates, ..Proof::NO_COUNTER }));
            }
        }
        Ok(Verification::Refused(ResyncUpdate::Keep))
    }

    fn is_last_accepted_otp(&self, attempt: &Attempt<'_>) -> Result<bool, TokenError> {
        let stored = seed_text(attempt.keyring, attempt.serial, attempt.token)?;
        // The last entry in the list is the index of the most recently used code.
        let number = token_info::text(&attempt.usage.info, USED_CODES_KEY)
            .and_then(|used| used.chars().last()?.to_digit(10));
        let last =
            number.and_then(|number| stored.split(|byte| *byte == b'\n').nth(usize::try_from(number).ok()?));
        let Some(hash) = last.and_then(parse_stored) else { return Ok(false) };
        Ok(attempt.keyring.verify_pin(&hash, attempt.otp)?)
    }

    /// Any code may have been used since the backup, so invalidate all of them.
    fn invalidate_after_restore(
        &self,
        _: &TokenV1,
        usage: &mut UsageV1,
        _: RestoreWindow<'_>,
    ) -> Result<(), TokenError> {
        let all: String = (0..CODE_COUNT).map(|number| number.to_string()).collect();
        usage.info.insert(USED_CODES_KEY.into(), InfoValue::Text(all.into()));
        Ok(())
    }

    fn codes_left(&self, usage: &UsageV1) -> Option<usize> {
        Some(CODE_COUNT.saturating_sub(used_indexes(usage).len()))
    }

    fn warning(&self, usage: &UsageV1) -> Option<String> {
        match self.codes_left(usage)? {
            0 => Some("that was your last recovery code; generate new ones".to_owned()),
            1 => Some("one recovery code left; generate new ones".to_owned()),
            left if left <= FEW_CODES_LEFT_THRESHOLD => {
                Some(format!("{left} recovery codes left; generate new ones"))
            }
            _ => None,
        }
    }
}

/// Returns the indexes of the used codes.
fn used_indexes(usage: &UsageV1) -> BTreeSet<usize> {
    let digits = token_info::text(&usage.info, USED_CODES_KEY).unwrap_or_default().chars();
    digits.filter_map(|digit| digit.to_digit(10)).filter_map(|digit| usize::try_from(digit).ok()).collect()
}
