//! Handles a row whose token already exists.

use super::{ImportOutcome, ImportTarget, used_otps};
use crate::decide::directory::user::{KnownUser, UserParams};
use crate::decide::enrollment::draft::store;
use crate::decide::enrollment::policies::{EnrollmentScope, random_pin};
use crate::decide::prelude::*;
use crate::decide::rights::granted_realms;
use crate::import::{Device, ImportProblem, Row};
use crate::policy::catalogue::admin;
use crate::secret::constant_time_eq;
use crate::token::{TokenDraft, tan};

/// An import never enables a token, because its seed may be that of a lost device. A new owner does not inherit the PIN.
pub(super) fn carry_over(stored: &TokenV1, user: Option<&KnownUser>, replacement: &mut TokenV1) {
    replacement.active &= stored.active;
    if stored.owner.is_some() && is_other_owner(stored, user) {
        replacement.pin = Pin::Unset;
    }
}

fn is_other_owner(stored: &TokenV1, user: Option<&KnownUser>) -> bool {
    user.is_some_and(|user| user.owners().all(|owner| stored.owner.as_ref() != Some(owner)))
}

/// A correction needs the operator's consent, because the file may be the outdated side.
pub(super) fn reimport(
    cx: &mut Context<'_>,
    target: &ImportTarget<'_>,
    row: &Row,
    stored: &TokenV1,
    mut draft: TokenDraft,
) -> Result<ImportOutcome, Stop> {
    let correction = Correction::between(stored, &draft.token, &row.token);
    let (old, in_file) = (cx.view.usage(&draft.serial).next_counter, row.counter.unwrap_or(0));
    let resets = cx.intent == Intent::CounterReset && stored.token_type == TokenType::Hmac && in_file < old;
    let reset = resets.then(|| format!("counter reset from {old} to {in_file}"));
    if correction.is_none() && reset.is_none() {
        // Used OTPs become invalid even if the row fails.
        used_otps::advance_counter(cx, &draft.serial, stored, row);
        let new = cx.view.usage(&draft.serial).next_counter;
        return Ok(match assignment_conflict(cx, target, row, &draft.serial, stored)? {
            Some(problem) => ImportOutcome::Failed(problem),
            None if new == old => ImportOutcome::Unchanged,
            None => ImportOutcome::Corrected(format!("counter {old} (file: {new})")),
        });
    }
    if let Some(problem) = assignment_conflict(cx, target, row, &draft.serial, stored)? {
        return Ok(ImportOutcome::Failed(problem));
    }
    let mut differences = correction.as_ref().map(|found| found.differences.clone()).unwrap_or_default();
    if correction.is_some() && !row.token.may_update {
        return Ok(ImportOutcome::Failed(ImportProblem::OtherParameters(differences.join(", "))));
    }
    draft.token.clone_from(correction.as_ref().map_or(stored, |found| &found.token));
    target.check_reach(cx, Some(stored), &draft)?;
    let (serial, token) = (draft.serial.clone(), draft.token.clone());
    if let Some(reset) = reset {
        // Storing the seed again also clears what is remembered of its use.
        store(cx, draft)?;
        differences.push(reset);
    } else if let Some(correction) = correction {
        correction.apply(cx, &serial, stored);
    }
    used_otps::advance_counter(cx, &serial, &token, row);
    Ok(ImportOutcome::Corrected(differences.join(", ")))
}

/// Never replaces the codes: the owner may have used them or generated new ones.
pub(super) fn reimport_codes(
    cx: &mut Context<'_>,
    target: &ImportTarget<'_>,
    row: &Row,
    stored: &TokenV1,
    mut draft: TokenDraft,
) -> Result<ImportOutcome, Stop> {
    let before = draft.usage.info.clone();
    tan::sync_used_codes(cx.facts.keyring, &draft.serial, stored, &row.token.seed, &mut draft.usage);
    let is_same = before == draft.usage.info;
    cx.view.put_usage(&draft.serial, draft.usage);
    Ok(match assignment_conflict(cx, target, row, &draft.serial, stored)? {
        Some(problem) => ImportOutcome::Failed(problem),
        None if is_same => ImportOutcome::Unchanged,
        None => ImportOutcome::Corrected("the list of used codes".to_owned()),
    })
}

/// Compares the owner and the PIN. Neither is ever applied, because a corrected file looks the same as an old file
/// whose token has since been reassigned or given a new PIN.
fn assignment_conflict(
    cx: &mut Context<'_>,
    target: &ImportTarget<'_>,
    row: &Row,
    serial: &Serial,
    stored: &TokenV1,
) -> Result<Option<ImportProblem>, Stop> {
    let conflict = |difference: &str| {
        Some(ImportProblem::from(format!(
            "the token already exists with {difference}; change that on the token, or keep it with --owners ignored"
        )))
    };
    let user = target.owners.for_row(row)?;
    if is_other_owner(stored, user) {
        return Ok(conflict(if stored.owner.is_some() { "another owner" } else { "no owner" }));
    }
    let Some(pin) = row.token.enrollment().pin else { return Ok(None) };
    let params =
        UserParams { realm: stored.realms.first().map(ToString::to_string), ..UserParams::default() };
    let policy_scope = EnrollmentScope::new(cx, user, &params);
    // A policy for random PINs overrides the file.
    if random_pin(cx, &policy_scope)?.is_some() {
        return Ok(None);
    }
    // The result confirms a guess, so it is only for an administrator who has the seed and could set the PIN anyway.
    if stored.token_type == TokenType::Tan
        || !granted_realms(cx, &[admin::SET_OTP_PIN.name])?.covers_token(stored)
    {
        return Ok(conflict("a PIN that you may not compare"));
    }
    let (keyring, pin) = (cx.facts.keyring, pin.expose());
    let is_same = match &stored.pin {
        Pin::Unset => pin.is_empty(),
        Pin::Hashed(hash) => keyring.verify_pin(hash, pin)?,
        Pin::Reversible(sealed) => {
            constant_time_eq(&keyring.open(Purpose::UserPin, serial.as_str(), sealed)?, pin.as_bytes())
        }
        // These hashes are too slow to compute for a whole batch.
        Pin::Foreign(_) => return Ok(conflict("a migrated PIN, which was not compared")),
    };
    Ok((!is_same).then_some(ImportProblem::OtherPin))
}

/// A row that has a stored token's seed but other OTP parameters.
struct Correction {
    /// The stored token with the file's parameters.
    token: TokenV1,
    differences: Vec<String>,
}

impl Correction {
    /// Compares the parameters that the row sets. `enrolled` has them in their stored form.
    fn between(stored: &TokenV1, enrolled: &TokenV1, device: &Device) -> Option<Self> {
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
    fn apply(&self, cx: &mut Context<'_>, serial: &Serial, stored: &TokenV1) {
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
