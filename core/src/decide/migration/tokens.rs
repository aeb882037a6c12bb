//! `migration/tokens`: creates and updates a batch of tokens in one transaction.

use super::draft::{ConvertedToken, References, convert, parse_serial};
use super::fields::{Field, FieldReader};
use super::outcome::{Outcome, finish_batch};
use super::require_owner;
use super::source::SourceToken;
use crate::audit::AuditRowV1;
use crate::decide::otp_key::is_same_seed;
use crate::decide::prelude::*;
use crate::decide::usage::lockout;
use crate::record::MigratedTokenV1;
use crate::secret::constant_time_eq;
use crate::token::{seed_text, tan};

#[derive(Clone, Debug, Default)]
pub struct MigrateTokens {
    pub tokens: Vec<SourceToken>,
    /// Reports what would happen without changing anything.
    pub dry_run: bool,
}

impl Request for MigrateTokens {
    /// One outcome for each token.
    type Reply = Vec<Outcome>;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<Outcome>, Stop> {
        require_owner(cx)?;
        cx.intent = Intent::Migration;
        let references = if self.dry_run { References::Optional } else { References::Required };
        let mut outcomes = Vec::with_capacity(self.tokens.len());
        for source in &self.tokens {
            let outcome = Outcome::catch_refusal(migrate(cx, source, references))?;
            if outcome.is_written() {
                cx.rows.push(audit_row(source, &outcome));
            }
            outcomes.push(outcome);
        }
        finish_batch(cx, &outcomes, self.dry_run);
        Ok(outcomes)
    }
}

/// Migrates one token, running all checks before any write.
fn migrate(cx: &mut Context<'_>, source: &SourceToken, references: References) -> Result<Outcome, Stop> {
    if was_deleted(cx, &parse_serial(source)?) {
        return Ok(Outcome::DeletedInTessera);
    }
    let mut converted = convert(cx, source, references)?;
    // Deleting a realm on the old server leaves its tokens without a realm, which would mean all realms.
    if converted.token.realms.is_empty()
        && converted.token.owner.is_some()
        && let Some(stored) = cx.view.token(&converted.serial).filter(|stored| stored.owner.is_some())
    {
        converted.token.realms.clone_from(&stored.realms);
    }
    let Some(existing) = ExistingToken::find(cx, source, &converted)? else {
        store(cx, source, converted)?;
        return Ok(Outcome::Created);
    };
    if existing.baseline.is_none() && existing.differences.contains(&Field::Seed) {
        return Err(Refusal::Conflict("a different token in Tessera already has this serial".into()).into());
    }
    if !existing.is_changed_locally && !existing.differences.is_empty() {
        store(cx, source, existing.merge_into(converted))?;
        return Ok(Outcome::Updated);
    }
    // Even a token that was changed in Tessera must not accept an OTP that was used at the old server.
    if existing.is_behind {
        cx.view.put_usage(&converted.serial, existing.merged_usage);
    }
    let source_fail_count = source.usage.fail_count;
    if let Some(baseline) =
        existing.baseline.filter(|baseline| baseline.source_fail_count != source_fail_count)
    {
        let baseline = MigratedTokenV1 { source_fail_count, ..Arc::unwrap_or_clone(baseline) };
        cx.view.put(key::MigratedToken(converted.serial.clone()), baseline);
    }
    Ok(match (existing.is_changed_locally, existing.is_behind) {
        (true, _) => Outcome::ChangedInTessera,
        (false, true) => Outcome::Updated,
        (false, false) => Outcome::Unchanged,
    })
}

/// A token in Tessera, compared with the old server's token that has the same serial.
pub(super) struct ExistingToken {
    token: Arc<TokenV1>,
    /// `None` if the token was not created by a migration.
    baseline: Option<Arc<MigratedTokenV1>>,
    is_changed_locally: bool,
    /// The fields in which the two tokens differ.
    pub(super) differences: Vec<Field>,
    /// The token's usage. Includes logins on the old server if both tokens have the same seed.
    merged_usage: UsageV1,
    /// Whether `merged_usage` differs from the stored usage.
    pub(super) is_behind: bool,
}

impl ExistingToken {
    pub(super) fn find(
        cx: &mut Context<'_>,
        source: &SourceToken,
        converted: &ConvertedToken,
    ) -> Result<Option<Self>, Stop> {
        let serial = &converted.serial;
        let Some(token) = cx.view.token(serial) else { return Ok(None) };
        let (baseline, stored_usage) = (find_baseline(cx, serial), cx.view.usage(serial));
        let reader = FieldReader { keyring: cx.facts.keyring, serial };
        let (mut known_equal, mut is_changed_locally) = (Vec::new(), true);
        if let Some(baseline) = &baseline {
            // Hashes and generated seeds cannot be compared directly. They match if neither side has changed them.
            let local_changes = reader.local_changes(baseline, &token)?;
            let (seed, pin) = reader.source_secrets(baseline.key, source)?;
            known_equal.extend((seed == baseline.source_seed).then_some(Field::Seed));
            known_equal.extend((pin == baseline.source_pin).then_some(Field::Pin));
            known_equal.retain(|field| !local_changes.contains(field));
            is_changed_locally = !local_changes.is_empty();
        }
        let mut merged_usage = UsageV1::clone(&stored_usage);
        if sync_tan_list(cx, converted, &token, &mut merged_usage)? || has_same_key(cx, converted, &token) {
            known_equal.push(Field::Seed);
        }
        let mut differences = Vec::new();
        for field in Field::ALL {
            if !known_equal.contains(&field) && !reader.is_equal(field, &token, &converted.token)? {
                differences.push(field);
            }
        }
        if !differences.contains(&Field::Seed) {
            advance_usage(&mut merged_usage, &token, converted);
            if let Some(baseline) = &baseline {
                sync_fail_count(&mut merged_usage, baseline.source_fail_count, source.usage.fail_count);
            }
        }
        let is_behind = merged_usage != *stored_usage;
        Ok(Some(Self { token, baseline, is_changed_locally, differences, merged_usage, is_behind }))
    }

    /// Returns the old server's token, but with Tessera's seed, usage and PIN hash where they still apply.
    fn merge_into(self, mut converted: ConvertedToken) -> ConvertedToken {
        if !self.differences.contains(&Field::Seed) {
            let next_counter = rescale_counter(self.merged_usage.next_counter, &self.token, &converted.token);
            converted.usage = UsageV1 { next_counter, ..self.merged_usage };
            converted.token.seed.clone_from(&self.token.seed);
            converted.token.created_at = self.token.created_at;
        }
        if !self.differences.contains(&Field::Pin) {
            converted.token.pin = self.token.pin.clone();
        }
        converted
    }
}

/// Returns true if the seeds are different spellings of one key.
fn has_same_key(cx: &Context<'_>, converted: &ConvertedToken, stored: &TokenV1) -> bool {
    let [Ok(old), Ok(new)] =
        [stored, &converted.token].map(|token| seed_text(cx.facts.keyring, &converted.serial, token))
    else {
        return false;
    };
    stored.token_type == converted.token.token_type
        && !constant_time_eq(&old, &new)
        && is_same_seed(stored, &old, &new)
}

/// Synchronizes a TAN list, from which the old server removes each code once it is used. If the old server's list is
/// what remains of the stored list, marks the removed codes as used and returns true.
fn sync_tan_list(
    cx: &Context<'_>,
    converted: &ConvertedToken,
    stored: &TokenV1,
    usage: &mut UsageV1,
) -> Result<bool, Stop> {
    if [stored, &converted.token].iter().any(|token| token.token_type != TokenType::Tan) {
        return Ok(false);
    }
    let remaining = seed_text(cx.facts.keyring, &converted.serial, &converted.token)?;
    let remaining = SecretText::new(String::from_utf8_lossy(&remaining).into_owned());
    Ok(tan::sync_used_codes(cx.facts.keyring, &converted.serial, stored, &remaining, usage))
}

/// Returns true if the token was migrated and then deleted.
pub(super) fn was_deleted(cx: &mut Context<'_>, serial: &Serial) -> bool {
    cx.view.token(serial).is_none() && find_baseline(cx, serial).is_some()
}

fn find_baseline(cx: &mut Context<'_>, serial: &Serial) -> Option<Arc<MigratedTokenV1>> {
    cx.view.get(&key::MigratedToken(serial.clone()))
}

fn store(cx: &mut Context<'_>, source: &SourceToken, converted: ConvertedToken) -> Result<(), Stop> {
    let ConvertedToken { serial, token, usage } = converted;
    let baseline = FieldReader { keyring: cx.facts.keyring, serial: &serial }.baseline(source, &token)?;
    cx.view.put(key::MigratedToken(serial.clone()), baseline);
    cx.view.put_token(&serial, token);
    cx.view.put_usage(&serial, usage);
    Ok(())
}

fn audit_row(source: &SourceToken, outcome: &Outcome) -> AuditRowV1 {
    AuditRowV1 {
        success: true,
        serial: source.serial.as_str().into(),
        token_type: TokenType::find(&source.token_type).map_or("", TokenType::stored_name).into(),
        realm: source.realms.first().map_or("", String::as_str).into(),
        info: outcome.name().into(),
        ..AuditRowV1::default()
    }
}

/// Advances `usage`, which belongs to `token`, past all logins that the old server has seen.
fn advance_usage(usage: &mut UsageV1, token: &TokenV1, source: &ConvertedToken) {
    let counter = rescale_counter(source.usage.next_counter, &source.token, token);
    let source = &source.usage;
    // The server that saw the latest OTP has the better estimate of the clock drift.
    if counter > usage.next_counter {
        (usage.next_counter, usage.time_shift, usage.auto_resync) = (counter, source.time_shift, None);
    }
    usage.count_auth = usage.count_auth.max(source.count_auth);
    usage.count_auth_success = usage.count_auth_success.max(source.count_auth_success);
    usage.last_match_at = usage.last_match_at.max(source.last_match_at);
    usage.last_success_at = usage.last_success_at.max(source.last_success_at);
}

/// Applies a change in the old server's fail counter from `before` to `now`. An unchanged counter does not undo a reset
/// in Tessera, and a reset on the old server does not erase failures that Tessera has counted.
fn sync_fail_count(usage: &mut UsageV1, before: u32, now: u32) {
    if now > before {
        usage.fail_count = usage.fail_count.max(now);
    } else if now < before && usage.fail_count == before {
        lockout::clear_lockout(usage);
        usage.fail_count = now;
    }
}

/// Converts a TOTP counter between two versions of a token, whose time steps may differ.
fn rescale_counter(counter: u64, from: &TokenV1, to: &TokenV1) -> u64 {
    let step = |token: &TokenV1| token_info::limit(&token.info, "timeStep").ok().flatten();
    match (step(from), step(to)) {
        (Some(old), Some(new)) if to.token_type == TokenType::Totp && old != new => {
            counter.saturating_mul(old).div_ceil(new)
        }
        _ => counter,
    }
}
