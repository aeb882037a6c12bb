//! `tan`: ten single-use recovery codes, for users who have lost their device.
//!
//! The codes themselves are not stored. Their salted, keyed hashes are encrypted in the seed field. An imported token
//! has a [`code_list`] there instead, which can have any number of codes.

use serde_json::json;

use super::pw::{parse_stored, stored_form};
use super::{InfoUpdate, OTP_PROMPT};
use crate::algo::code_list;
use crate::secret::random;
use crate::token::prelude::*;

pub(super) struct Tan;

const CODE_COUNT: usize = 10;
/// With ten eight-digit codes, a guess succeeds with a probability of one in ten million.
const DIGITS: u32 = 8;
/// Users are warned when this many codes or fewer remain.
const FEW_CODES_LEFT_THRESHOLD: usize = 2;
/// The usage info key for the indexes of the used codes. See [`format_indexes`].
const USED_CODES_KEY: &str = "used_codes";
/// The usage info key for the length of an imported list.
const CODE_COUNT_KEY: &str = "code_count";

impl TokenRules for Tan {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            pin_triggers_challenge: true,
            prompt: OTP_PROMPT,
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
            let code = random::generate(&mut cx.random, DIGITS, "0123456789");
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
        draft.usage.info.remove(CODE_COUNT_KEY);
        draft.token.digits = DIGITS;
        let plaintext: Vec<&str> = codes.iter().map(SecretText::expose).collect();
        draft.detail = vec![("codes", EnrollmentDetail::Json(json!(plaintext).to_string()))];
        Ok(())
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let mut used = used_indexes(attempt.usage);
        let Some(index) = find_code(attempt)?.filter(|index| !used.contains(index)) else {
            return Ok(Verification::WRONG);
        };
        used.push(index);
        let info_updates = vec![InfoUpdate { key: USED_CODES_KEY, value: format_indexes(&used) }];
        Ok(Verification::Accepted(Proof { info_updates, ..Proof::NO_COUNTER }))
    }

    fn is_last_accepted_otp(&self, attempt: &Attempt<'_>) -> Result<bool, TokenError> {
        let last = used_indexes(attempt.usage).pop();
        Ok(last.is_some() && find_code(attempt)? == last)
    }

    /// Any code may have been used since the backup, so invalidate all of them.
    fn invalidate_after_restore(
        &self,
        _: &TokenV1,
        usage: &mut UsageV1,
        _: RestoreWindow<'_>,
    ) -> Result<(), TokenError> {
        let all: Vec<usize> = (0..code_count(usage)).collect();
        usage.info.insert(USED_CODES_KEY.into(), format_indexes(&all));
        Ok(())
    }

    fn codes_left(&self, usage: &UsageV1) -> Option<usize> {
        Some(code_count(usage).saturating_sub(used_indexes(usage).len()))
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

/// Imports codes issued by another system into a new token.
pub(crate) fn adopt_codes(draft: &mut TokenDraft, list: &SecretText) -> Result<(), Refusal> {
    let count =
        code_list::entries(list.expose().as_bytes()).and_then(|entries| i64::try_from(entries.len()).ok());
    let count = count.ok_or_else(|| Refusal::invalid("otpkey", "expected a list of hashed codes"))?;
    draft.usage.info.insert(CODE_COUNT_KEY.into(), InfoValue::Integer(count));
    draft.seed = Some(list.clone());
    Ok(())
}

/// Marks the imported codes that are missing from `remaining` as used, because the other system removes a code when it
/// is used. Returns true if `remaining` is a version of the same list, rather than a new list.
pub(crate) fn sync_used_codes(
    keyring: &Keyring,
    serial: &Serial,
    token: &TokenV1,
    remaining: &SecretText,
    usage: &mut UsageV1,
) -> bool {
    let Ok(seed) = seed_text(keyring, serial, token) else { return false };
    let Some((stored, remaining)) =
        code_list::entries(&seed).zip(code_list::entries(remaining.expose().as_bytes()))
    else {
        return false;
    };
    let mut used = used_indexes(usage);
    for (index, entry) in stored.iter().enumerate() {
        if !remaining.contains(entry) && !used.contains(&index) {
            used.push(index);
        }
    }
    if !used.is_empty() {
        usage.info.insert(USED_CODES_KEY.into(), format_indexes(&used));
    }
    remaining.is_empty() || remaining.iter().any(|entry| stored.contains(entry))
}

/// Returns the salts of the imported codes that are still valid. They identify the codes in the other system.
pub(crate) fn unused_code_salts(
    keyring: &Keyring,
    serial: &Serial,
    token: &TokenV1,
    usage: &UsageV1,
) -> Vec<String> {
    if token.token_type != TokenType::Tan {
        return Vec::new();
    }
    let (seed, used) = (seed_text(keyring, serial, token).unwrap_or_default(), used_indexes(usage));
    let entries = code_list::entries(&seed).into_iter().flatten().enumerate();
    entries
        .filter(|(index, _)| !used.contains(index))
        .map(|(_, entry)| code_list::salt(entry).to_owned())
        .collect()
}

/// Returns the index of the submitted code, whether or not it has been used.
fn find_code(attempt: &Attempt<'_>) -> Result<Option<usize>, TokenError> {
    let stored = seed_text(attempt.keyring, attempt.serial, attempt.token)?;
    if let Some(entries) = code_list::entries(&stored) {
        return Ok(entries.iter().position(|entry| code_list::matches(entry, attempt.otp)));
    }
    for (index, line) in stored.split(|byte| *byte == b'\n').enumerate() {
        let hash = parse_stored(line).ok_or(TokenError::Unusable("a stored code is malformed"))?;
        if attempt.keyring.verify_pin(&hash, attempt.otp)? {
            return Ok(Some(index));
        }
    }
    Ok(None)
}

/// Marks an unused code as used.
pub(crate) fn mark_used(usage: &mut UsageV1, index: usize) {
    let mut used = used_indexes(usage);
    used.push(index);
    usage.info.insert(USED_CODES_KEY.into(), format_indexes(&used));
}

fn code_count(usage: &UsageV1) -> usize {
    token_info::number(&usage.info, CODE_COUNT_KEY).unwrap_or(CODE_COUNT)
}

/// Writes the indexes as single digits with no separator. If any index has several digits,
/// every index is followed by a comma.
fn format_indexes(indexes: &[usize]) -> InfoValue {
    let end = if indexes.iter().all(|index| *index < 10) { "" } else { "," };
    InfoValue::Text(indexes.iter().map(|index| index.to_string() + end).collect::<String>().into())
}

/// Returns the indexes of the used codes, with the most recent one last.
pub(crate) fn used_indexes(usage: &UsageV1) -> Vec<usize> {
    let text = token_info::text(&usage.info, USED_CODES_KEY).unwrap_or_default();
    text.split(if text.contains(',') { "," } else { "" }).filter_map(|index| index.parse().ok()).collect()
}
