//! `admin/loadtokens`: imports tokens from a file, one batch per transaction.
//!
//! Batches are idempotent: a token that already has the file's seed keeps its owner and PIN, and its counter never
//! decreases. An interrupted import can therefore be rerun in full without making any OTP valid again. Another seed
//! replaces a stored one only on request, and the undo journal keeps the old token.

mod existing;
mod limits;
mod owners;
mod serial_choice;
mod used_otps;

use super::undo_journal;
use crate::algo::hotp::DIGITS;
use crate::algo::seed::key_bytes;
use crate::audit::AuditRowV1;
use crate::audit::account::account_of;
use crate::audit::detail::format_token_count;
use crate::decide::directory::subject;
use crate::decide::directory::user::UserParams;
use crate::decide::enrollment::draft::{load_draft, store};
use crate::decide::enrollment::policies::{EnrollmentScope, PinStorage, random_pin, stored_pin};
use crate::decide::otp_key::is_same_seed;
use crate::decide::prelude::*;
use crate::decide::reports::recorded_counts::token_count;
use crate::decide::rights::device_routes::ForwardTokens;
use crate::decide::rights::reach::{Reach, is_placeholder};
use crate::decide::rights::token_effects::affected_realms;
use crate::decide::rights::{GrantedRealms, permission_denied, use_permission};
use crate::import::{ImportProblem, Row};
use crate::policy::catalogue::admin;
use crate::token::init::Init;
use crate::token::{NewSeed, TokenDraft, serial, tan};

pub use limits::AddedTokens;
use limits::{IncomingToken, Limits};
use owners::ResolvedOwners;
use serial_choice::KnownSeeds;

/// The range of plausible time steps, in seconds. A smaller number is probably an OTP length in the wrong column.
const TIME_STEPS: std::ops::RangeInclusive<u64> = 10..=86_400;

/// Token rows in file order.
pub type Rows = Arc<[Row]>;

#[derive(Clone, Debug, Default)]
pub struct ImportBatch {
    pub rows: Rows,
    /// The target realm, which must exist.
    pub realm: Option<RealmName>,
    pub enable: bool,
    /// Stores the file's counters even if they are behind, which makes used OTPs valid again.
    pub resets_counters: bool,
    /// Reports what would happen without changing anything.
    pub dry_run: bool,
    /// Tokens that earlier batches of this dry run would have added.
    pub added_earlier: Arc<AddedTokens>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BatchReport {
    /// The result for each token.
    pub rows: Vec<RowReport>,
    pub added: AddedTokens,
}

/// The target realm, owners and permissions for a batch.
struct ImportTarget<'r> {
    /// The realm of tokens without an owner.
    realm: Option<RealmName>,
    owners: ResolvedOwners<'r>,
    import: GrantedRealms,
    forwards: ForwardTokens,
}

impl ImportTarget<'_> {
    /// Applies the rule for token writes to one row, so that a forbidden row does not fail its batch.
    fn check_reach(
        &self,
        cx: &mut Context<'_>,
        stored: Option<&TokenV1>,
        draft: &TokenDraft,
    ) -> Result<(), Stop> {
        if self.import == GrantedRealms::Everywhere {
            return Ok(());
        }
        let reach = affected_realms(cx, &self.forwards, &draft.serial, None, Some(&draft.token));
        reach.union(stored.map_or(Reach::NOWHERE, Reach::of)).require(
            admin::IMPORT.name,
            &self.import,
            &draft.serial,
        )
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImportOutcome {
    Created,
    /// A token with this serial and type had a different seed and was re-enrolled.
    Replaced,
    /// A token with this serial, type and seed already exists.
    Unchanged,
    /// Such a token got the file's OTP parameters or counter. Holds the differences.
    Corrected(String),
    Failed(ImportProblem),
}

impl ImportOutcome {
    const fn keeps_owner(&self) -> bool {
        matches!(self, Self::Unchanged | Self::Corrected(_))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowReport {
    pub line: usize,
    pub serial: String,
    pub outcome: ImportOutcome,
    /// The counter that is stored for an imported HOTP token.
    pub counter: Option<u64>,
    /// The file's counter, if the stored one is ahead of it because the seed was used before.
    pub overtaken_counter: Option<u64>,
}

impl Request for ImportBatch {
    type Reply = BatchReport;
    /// The request itself is not audited, because each token gets its own audit row.
    const AUDITED: bool = false;
    /// Each row may name a user, and each user is looked up in every resolver of the realm, using up to two spellings
    /// of the name.
    const QUESTIONS_MAX: usize = 100_000;

    /// Runs the imports on a node one at a time. Import transactions have so many preconditions that concurrent imports
    /// would conflict.
    fn queue_key(&self) -> Option<String> {
        Some("import".to_owned())
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<BatchReport, Stop> {
        let import = use_permission(cx, &[admin::IMPORT.name])?;
        if import.is_empty() {
            return Err(permission_denied(admin::IMPORT.name, "any realm"));
        }
        cx.intent = if self.resets_counters { Intent::CounterReset } else { Intent::Import };
        let realm = self.target(cx, &import)?;
        let owners = ResolvedOwners::resolve(cx, &self.rows, self.realm.as_ref(), &import)?;
        let target = ImportTarget { realm, owners, import, forwards: ForwardTokens::default() };
        self.import(cx, &target)
    }
}

impl ImportBatch {
    fn import(&self, cx: &mut Context<'_>, target: &ImportTarget<'_>) -> Result<BatchReport, Stop> {
        let mut limits = Limits::new(cx, &self.added_earlier);
        let mut reports = Vec::with_capacity(self.rows.len());
        let mut stored = token_count(cx);
        let mut known_seeds = KnownSeeds::default();
        for row in self.rows.iter() {
            let known =
                target.owners.for_row(row).ok().flatten().and_then(|user| known_seeds.find(cx, row, user));
            let serial = match &known {
                Some(serial) => serial.as_str(),
                None => serial_choice::choose_serial(cx, row)?,
            };
            let outcome = match self.enroll(cx, target, (row, serial), &mut limits) {
                Ok(outcome) => outcome,
                Err(Stop::Refuse(refusal)) => ImportOutcome::Failed(refusal.into()),
                Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => return Err(stop),
            };
            stored += usize::from(outcome == ImportOutcome::Created);
            // Do not echo an invalid serial: if the columns are mixed up, it may be a seed.
            let safe_serial = serial::parse(serial).map_or("", |_| serial);
            let report = RowReport {
                line: row.line_number,
                serial: safe_serial.to_owned(),
                outcome,
                counter: None,
                overtaken_counter: None,
            };
            // A wrong PIN may be a guess, so it is audited even in a dry run.
            if !self.dry_run || report.outcome == ImportOutcome::Failed(ImportProblem::OtherPin) {
                let action_detail = format_token_count(stored).into();
                let mut audit = AuditRowV1 { action_detail, ..audit_row(row, &report, target) };
                if self.resets_counters && audit.success && report.outcome != ImportOutcome::Unchanged {
                    audit.info =
                        format!("{}; counter reset: any used OTPs are valid again", audit.info).into();
                }
                cx.rows.push(audit);
            }
            reports.push(report);
        }
        used_otps::add_counters(cx, &self.rows, &mut reports)?;
        let replaced = reports.iter().filter(|report| report.outcome == ImportOutcome::Replaced);
        undo_journal::record_replacements(
            cx,
            &replaced.map(|report| report.serial.as_str().into()).collect(),
        );
        if self.dry_run {
            cx.view.discard_writes();
        }
        Ok(BatchReport { rows: reports, added: limits.into_added_tokens() })
    }

    /// Returns the target realm. For a restricted administrator, it defaults to the first realm they may import into.
    fn target(&self, cx: &mut Context<'_>, granted: &GrantedRealms) -> Result<Option<RealmName>, Refusal> {
        let refuse = |problem: String| Refusal::Invalid(text!(error_target_realm_could_not, problem));
        let configuration = cx.view.configuration();
        let mut realms = configuration.realms.keys();
        match &self.realm {
            None if *granted == GrantedRealms::Everywhere => Ok(None),
            None => match realms.find(|realm| granted.has_realm(realm)) {
                Some(realm) => Ok(Some(realm.clone())),
                None => {
                    Err(refuse("you do not have permission to import into any existing realm".to_owned()))
                }
            },
            Some(realm) if !configuration.realms.contains_key(realm) => {
                Err(refuse(format!("unknown realm '{realm}'")))
            }
            Some(realm) if !granted.has_realm(realm) => {
                Err(refuse(format!("you do not have permission to import into realm {realm}")))
            }
            Some(realm) => Ok(Some(realm.clone())),
        }
    }

    /// Imports one token, running all checks before any write. Overwriting a token requires permission for that token,
    /// because whoever sets its seed can log in as its owner.
    fn enroll(
        &self,
        cx: &mut Context<'_>,
        target: &ImportTarget<'_>,
        (row, serial): (&Row, &str),
        limits: &mut Limits<'_>,
    ) -> Result<ImportOutcome, Stop> {
        let init = Init { enable: Some(self.enable && !row.token.is_disabled), ..row.token.enrollment() };
        let token_type = init.audited_type(cx)?;
        let serial = serial::parse(serial)?;
        let stored = cx.view.token(&serial);
        if stored.as_ref().is_some_and(|token| !target.import.covers_token(token)) {
            return Err(permission_denied(admin::IMPORT.name, &format!("token {serial}")));
        }
        let mut draft = load_draft(cx, token_type, &serial)?;
        init.set_common_fields(&mut draft.token)?;
        if token_type == TokenType::Tan {
            if let Some(stored) = &stored {
                return existing::reimport_codes(cx, target, row, stored, draft);
            }
            draft.token.digits = init.otplen.unwrap_or(draft.token.digits);
            tan::adopt_codes(&mut draft, &row.token.seed)?;
        } else {
            token_type.rules().enroll(cx, &init, &mut draft)?;
        }
        check_parameters(&init, &draft)?;
        check_seed_length(&draft)?;
        if !row.token.may_be_nonstandard {
            check_standard_parameters(&draft)?;
        }
        crate::decide::size_limits::check_token(&draft.token, stored.as_deref())?;
        if let (Some(stored), Some(seed)) = (&stored, &draft.seed)
            && has_seed(cx, &serial, stored, seed)?
        {
            return existing::reimport(cx, target, row, stored, draft);
        }
        if stored.is_some() && !row.token.may_update {
            return Ok(ImportOutcome::Failed(ImportProblem::OtherSeed));
        }
        let user = target.owners.for_row(row)?;
        if let Some(stored) = &stored {
            existing::carry_over(stored, user, &mut draft.token);
        }
        if user.is_some() || self.realm.is_some() || draft.token.owner.is_none() {
            draft.token.realms =
                user.map(|user| &user.realm).or(target.realm.as_ref()).into_iter().cloned().collect();
        }
        draft.token.active &= !draft.token.realms.iter().any(is_placeholder);
        target.check_reach(cx, stored.as_deref(), &draft)?;
        let first_realm = draft.token.realms.first().cloned();
        let realm = first_realm.as_ref();
        let params = UserParams { realm: realm.map(ToString::to_string), ..UserParams::default() };
        let policy_scope = EnrollmentScope::new(cx, user, &params);
        let owner = user.map(|user| &user.owner);
        let active_realm =
            realm.filter(|realm| draft.token.active && !counts_toward_realm_limit(stored.as_deref(), realm));
        limits.add(
            cx,
            &IncomingToken { serial: &serial, token_type, policy_scope: &policy_scope, owner, active_realm },
        )?;
        set_pin(cx, &policy_scope, &init, owner, &mut draft)?;
        if let Some(user) = user {
            draft.token.owner = Some(user.owner.clone());
            subject::follow_assignment(cx, user);
        }
        let token = store(cx, draft)?;
        used_otps::advance_counter(cx, &serial, &token, row);
        Ok(if stored.is_some() { ImportOutcome::Replaced } else { ImportOutcome::Created })
    }
}

/// Sets a random PIN if a policy requires it, as LinOTP does, or else the PIN from the file. Without a PIN, anyone who
/// finds the device can log in.
///
/// If the token already has a PIN or an owner, a random PIN is set only for a new owner.
fn set_pin(
    cx: &mut Context<'_>,
    policy_scope: &EnrollmentScope,
    init: &Init,
    owner: Option<&Owner>,
    draft: &mut TokenDraft,
) -> Result<(), Stop> {
    let stored = draft.token.owner.as_ref();
    let is_new = (draft.token.pin == Pin::Unset && stored.is_none()) || (owner.is_some() && owner != stored);
    let random = if is_new { random_pin(cx, policy_scope)? } else { None };
    if let Some(pin) = random.as_ref().or(init.pin.as_ref()) {
        let storage = PinStorage { reversible: init.encrypt_pin, realms: &draft.token.realms };
        draft.token.pin = stored_pin(cx, policy_scope, &draft.serial, pin, storage)?;
    }
    Ok(())
}

/// Returns true if the realm's limit (`tokencount`) already counts this token.
fn counts_toward_realm_limit(stored: Option<&TokenV1>, realm: &RealmName) -> bool {
    stored.is_some_and(|stored| stored.active && stored.realms.contains(realm))
}

fn audit_row(row: &Row, report: &RowReport, target: &ImportTarget<'_>) -> AuditRowV1 {
    let token_type = TokenType::find(&row.token.token_type);
    let info = match &report.outcome {
        ImportOutcome::Created => "imported".to_owned(),
        ImportOutcome::Replaced => "imported, replacing the existing seed".to_owned(),
        ImportOutcome::Corrected(differences) => format!("imported, replacing {differences}"),
        ImportOutcome::Unchanged => "already imported".to_owned(),
        ImportOutcome::Failed(problem) => format!("line {}: {problem}", row.line_number),
    };
    // An unchanged token keeps its owner, so do not audit the user named in the file.
    let user = target.owners.for_row(row).ok().flatten().filter(|_| !report.outcome.keeps_owner());
    let realm = user.map(|user| &user.realm).or(target.realm.as_ref());
    AuditRowV1 {
        success: !matches!(report.outcome, ImportOutcome::Failed(_)),
        serial: report.serial.as_str().into(),
        token_type: token_type.map_or("", TokenType::stored_name).into(),
        user: user.map_or("", |user| &user.login).into(),
        account: user.map(|user| account_of(&user.owner)).unwrap_or_default(),
        realm: realm.map_or("", RealmName::as_str).into(),
        info: info.into(),
        ..AuditRowV1::default()
    }
}

/// A shorter seed is a slip in the file, and a few codes would reveal it.
fn check_seed_length(draft: &TokenDraft) -> Result<(), Refusal> {
    /// The seeds of Google Authenticator, the shortest in use, have 80 bits.
    const BYTES_MIN: usize = 10;
    let seed =
        draft.seed.as_ref().filter(|_| matches!(draft.token.token_type, TokenType::Hmac | TokenType::Totp));
    match seed.map(|hex| hex.expose().len() / 2).filter(|bytes| *bytes < BYTES_MIN) {
        Some(bytes) => Err(Refusal::Invalid(text!(error_seed_only_bytes_bytes, bytes, min = BYTES_MIN))),
        None => Ok(()),
    }
}

/// Runs the checks that `admin/init` makes when it builds the `otpauth` URI.
fn check_standard_parameters(draft: &TokenDraft) -> Result<(), Refusal> {
    let token_type = draft.token.token_type;
    let (TokenType::Hmac | TokenType::Totp, Some(seed)) = (token_type, &draft.seed) else { return Ok(()) };
    let new = NewSeed { token: &draft.token, seed, next_counter: 0, issuer: "", account: "" };
    let uri = token_type.rules().otpauth_uri(new);
    uri.map(drop).map_err(|refusal| Refusal::Invalid(text!(error_refusal_import_with_nonstandard, refusal)))
}

/// Rejects a seed, OTP length or time step that no device can have.
pub(crate) fn check_parameters(init: &Init, draft: &TokenDraft) -> Result<(), Refusal> {
    let token_type = draft.token.token_type;
    let Some(seed) = &draft.seed else { return Ok(()) };
    if !matches!(token_type, TokenType::Hmac | TokenType::Totp | TokenType::Ocra2) {
        return Ok(());
    }
    if token_type != TokenType::Ocra2 && !DIGITS.contains(&draft.token.digits) {
        return Err(Refusal::invalid(
            "otplen",
            text!(error_otp_must_start_end, start = DIGITS.start(), end = DIGITS.end()),
        ));
    }
    if token_type == TokenType::Totp && init.time_step.is_some_and(|seconds| !TIME_STEPS.contains(&seconds)) {
        return Err(Refusal::invalid(
            "timeStep",
            text!(error_time_step_must_start, start = TIME_STEPS.start(), end = TIME_STEPS.end()),
        ));
    }
    key_bytes(seed.expose().as_bytes()).map(drop).map_err(Refusal::InvalidSeed)
}

/// Returns true if a stored token already has this seed.
fn has_seed(cx: &Context<'_>, serial: &Serial, stored: &TokenV1, seed: &SecretText) -> Result<bool, Stop> {
    let Some(sealed) = &stored.seed else { return Ok(false) };
    let opened = cx.facts.keyring.open(Purpose::Seed, serial.as_str(), sealed)?;
    Ok(is_same_seed(stored, &opened, seed.expose().as_bytes()))
}
