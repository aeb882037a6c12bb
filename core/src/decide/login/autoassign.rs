//! Automatically assigns a token at login to a user who has none.
//!
//! A realm may have many unassigned tokens, so the scan does not record them as preconditions. The commit requires only
//! that the user still has no tokens, and that the realm's token index and the chosen token are unchanged. This is
//! enough to prevent two users from getting the same token.

use crate::context::assumption::TokenlessRule;
use crate::decide::login::verdict::UsedToken;

use super::attempt::append_audit_detail;
use super::check_request::Check;
use super::verdict::Verdict;
use crate::decide::challenge::is_probably_challenge_response;
use crate::decide::directory::user::KnownUser;
use crate::decide::enrollment::key_counters::was_used_by_owner;
use crate::decide::enrollment::policies::check_limits_for_user;
use crate::decide::password::{self, OtpFormat, PasswordResult};
use crate::decide::person::enrollment::Enrollment;
use crate::decide::pin::{PinOtpSplit, store_pin};
use crate::decide::policy_lookup::{PolicyTarget, is_on, is_set, value};
use crate::decide::prelude::*;
use crate::decide::usage::limits::{UsageContext, UsageLimits, find_unusable_reason};
use crate::decide::usage::{last_access, lockout};
use crate::policy::catalogue::authentication::PASSTHRU;
use crate::policy::catalogue::enrollment::{
    AUTOASSIGNMENT, AUTOASSIGNMENT_FORWARD, AUTOASSIGNMENT_FROM_REALM, AUTOASSIGNMENT_WITHOUT_PASSWORD,
    IGNORE_AUTOASSIGNMENT_PIN,
};
use crate::policy::value::OtpPinMode;
use crate::state::stored_tokens;
use crate::token::{Attempt, Proof, Verification, autoassignment_query, is_accepted};

/// Maximum number of unassigned tokens to try per login. If the realm has more, nothing is assigned. The request is
/// unauthenticated and could otherwise tie up the node.
const TOKENS_MAX: usize = 10_000;
/// Maximum number of upstream servers to query per login.
const SERVERS_MAX: usize = 3;

struct TokenMatch {
    serial: Serial,
    token: Arc<TokenV1>,
    usage: Arc<UsageV1>,
    proof: Proof,
    /// The text before the OTP.
    pin: SecretText,
}

/// Applies `autoassignment_without_password`: succeeds if the OTP matches exactly one unassigned token.
pub(crate) fn try_with_otp(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
) -> Result<Option<Verdict>, Stop> {
    let target = PolicyTarget::user(user);
    let has_serial = check.serial.as_deref().is_some_and(|serial| !serial.is_empty());
    if has_serial || !is_on(cx, &AUTOASSIGNMENT_WITHOUT_PASSWORD, target)? {
        return Ok(None);
    }
    if !Enrollment::load(cx, user)?.any.is_tokenless(user) {
        return Ok(None);
    }
    cx.record_rule(TokenlessRule::AssignmentByCode);
    let from = value(cx, &AUTOASSIGNMENT_FROM_REALM, target)?;
    let from = from.as_deref().map(str::trim).filter(|realm| !realm.is_empty());
    let realm = from.map_or_else(|| user.realm.clone(), RealmName::normalized);
    let Some(hit) = unique_match(cx, &realm, check, OtpPinMode::OnlyOtp) else {
        cx.login.has_wrong_guess = true;
        return Ok(None);
    };
    assign(cx, user, hit, Some(Pin::Unset))
}

/// Applies `autoassignment`: succeeds if the user's password is correct and the OTP matches exactly one unassigned
/// token.
pub(crate) fn try_with_password(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
) -> Result<Option<Verdict>, Stop> {
    let target = PolicyTarget::user(user);
    if !is_on(cx, &AUTOASSIGNMENT, target)? {
        return Ok(None);
    }
    cx.record_rule(TokenlessRule::Assignment);
    let hit = match unique_match(cx, &user.realm, check, OtpPinMode::TokenPin) {
        Some(hit) if !check.form.allows_password(hit.pin.expose()) => None,
        Some(hit) => match password::verify(cx, user, hit.pin.expose())? {
            PasswordResult::Correct => Some(hit),
            PasswordResult::NotAccepted => {
                cx.note("not assigned: wrong user password");
                None
            }
            PasswordResult::Unavailable => None,
        },
        None => {
            cx.login.has_wrong_guess = true;
            remote_match(cx, user, check)?
        }
    };
    let Some(hit) = hit else { return Ok(None) };
    let pin = match is_on(cx, &IGNORE_AUTOASSIGNMENT_PIN, target)? {
        true => None,
        false => Some(store_pin(cx, &hit.serial, hit.pin.expose(), false)?),
    };
    assign(cx, user, hit, pin)
}

/// For a user without tokens, returns the verified password if the submitted text is just the password, rather than the
/// password plus a mistyped OTP for `autoassignment`. If the password and a response were entered separately, the
/// response is ignored.
pub(super) fn verified_password<'c>(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &'c Check,
) -> Result<Option<&'c SecretText>, Stop> {
    if let Some(entered) = check.form.password() {
        return Ok(password::verify(cx, user, entered.expose())?.is_correct().then_some(entered));
    }
    let Some(submitted) = &check.pass else { return Ok(None) };
    let mut formats = Vec::new();
    if is_on(cx, &AUTOASSIGNMENT, PolicyTarget::user(user))? {
        let is_assignable = |kind| is_identifiable_by_otp(kind) || kind == TokenType::Remote;
        let tokens = unassigned_tokens(cx, &user.realm, check, is_assignable);
        formats.extend(tokens.iter().filter_map(|(_, token)| OtpFormat::for_token(token)));
        formats.dedup();
    }
    let text = submitted.expose();
    // With `passthru`, only the user directory counts failed password attempts, so wrong passwords must be sent to it.
    let is_answer = !is_set(cx, &PASSTHRU, PolicyTarget::user(user))?
        && is_probably_challenge_response(cx, user, check.transaction_id.as_deref(), text);
    let result = password::verify_whole_input(cx, user, text, &formats, is_answer)?;
    Ok(result.is_correct().then_some(submitted))
}

/// Returns true if a token of this type can be identified by its OTP.
const fn is_identifiable_by_otp(token_type: TokenType) -> bool {
    match token_type {
        TokenType::Hmac | TokenType::Totp | TokenType::Motp | TokenType::Pw | TokenType::Yubikey => true,
        TokenType::Spass | TokenType::Dpw | TokenType::Ocra2 | TokenType::Forward => false,
        TokenType::Sms | TokenType::Email | TokenType::Voice => false,
        TokenType::Fido2 | TokenType::U2f | TokenType::Qr | TokenType::Push | TokenType::Tan => false,
        // Checking a token of one of these types would require a query to an upstream server; see `remote_match`.
        TokenType::Remote | TokenType::Radius | TokenType::Yubico => false,
    }
}

/// Returns the realm's unassigned tokens of the eligible types, or an empty list if there are too many.
fn unassigned_tokens(
    cx: &mut Context<'_>,
    realm: &RealmName,
    check: &Check,
    is_eligible: fn(TokenType) -> bool,
) -> Vec<(Serial, Arc<TokenV1>)> {
    let requested = check.local_token_type().map(TokenType::find);
    let mut found = Vec::new();
    let keys = cx.view.index(&IndexKey::TokensInRealm(realm.clone()));
    for (serial, token) in stored_tokens(cx.view.untracked_state(), keys) {
        let is_match = requested.is_none_or(|requested| requested == Some(token.token_type));
        if token.owner.is_some() || !is_match || !is_eligible(token.token_type) {
            continue;
        }
        if found.len() == TOKENS_MAX {
            cx.note(&format!("not assigned: realm {realm} has more than {TOKENS_MAX} unassigned tokens"));
            return Vec::new();
        }
        found.push((serial, token));
    }
    found
}

/// Returns the unassigned token that matches the submitted OTP, or `None` unless exactly one does.
fn unique_match(
    cx: &mut Context<'_>,
    realm: &RealmName,
    check: &Check,
    mode: OtpPinMode,
) -> Option<TokenMatch> {
    if cx.is_dry_run() {
        return assumed_match(cx, realm, check, is_identifiable_by_otp);
    }
    let submitted = check.pass.as_ref()?;
    let configuration = cx.view.configuration();
    let settings = &configuration.settings;
    let mut found: Option<TokenMatch> = None;
    for (serial, token) in unassigned_tokens(cx, realm, check, is_identifiable_by_otp) {
        let Some(usage) = usage_if_usable(cx, (&serial, &token)) else { continue };
        let rules = token.token_type.rules();
        let parts = rules.split(&token, mode, settings.prepends_pin(), submitted.expose());
        let otp = rules.normalize_otp(parts.otp);
        let attempt = Attempt::standalone((&serial, &*token, &*usage), otp.expose(), &cx.facts, settings);
        let Ok(Verification::Accepted(proof)) = rules.verify(&attempt) else { continue };
        if found.is_some() {
            cx.note("not assigned: the OTP matches several tokens");
            return None;
        }
        let pin = SecretText::from(parts.pin);
        found = Some(TokenMatch { serial, token, usage, proof, pin });
    }
    require_unchanged(cx, found?)
}

/// Returns the unassigned token that the user of a dry run is holding.
fn assumed_match(
    cx: &mut Context<'_>,
    realm: &RealmName,
    check: &Check,
    is_eligible: fn(TokenType) -> bool,
) -> Option<TokenMatch> {
    unassigned_tokens(cx, realm, check, is_eligible).into_iter().find_map(|(serial, token)| {
        let (usage, pin) = (usage_if_usable(cx, (&serial, &token))?, check.pass.clone()?);
        let is_held = cx.assumption()?.offer(&serial, token.token_type);
        is_held.then_some(TokenMatch { serial, token, usage, proof: Proof::NO_COUNTER, pin })
    })
}

/// Makes the transaction conditional on the matched token being unchanged. Returns `None` if the token has already
/// changed.
fn require_unchanged(cx: &mut Context<'_>, hit: TokenMatch) -> Option<TokenMatch> {
    let is_unchanged = cx.view.token(&hit.serial).as_ref() == Some(&hit.token);
    (is_unchanged && cx.view.usage(&hit.serial) == hit.usage).then_some(hit)
}

/// Applies `autoassignment_forward`: finds the unassigned `remote` token whose server accepts the full credential.
///
/// Servers are queried only if the password is correct. Tokens that would send the same query to the same server are
/// interchangeable, so the first is assigned.
fn remote_match(cx: &mut Context<'_>, user: &KnownUser, check: &Check) -> Result<Option<TokenMatch>, Stop> {
    let Some(submitted) = &check.pass else { return Ok(None) };
    if !is_on(cx, &AUTOASSIGNMENT_FORWARD, PolicyTarget::user(user))? {
        return Ok(None);
    }
    if cx.is_dry_run() {
        let hit = assumed_match(cx, &user.realm, check, |kind| kind == TokenType::Remote);
        let Some(hit) = hit else { return Ok(None) };
        return Ok(password::verify(cx, user, hit.pin.expose())?.is_correct().then_some(hit));
    }
    let configuration = cx.view.configuration();
    let settings = &configuration.settings;
    let mut candidates: Vec<(Question, TokenMatch)> = Vec::new();
    for (serial, token) in unassigned_tokens(cx, &user.realm, check, |kind| kind == TokenType::Remote) {
        let Some(usage) = usage_if_usable(cx, (&serial, &token)) else { continue };
        let owned = (&serial, &*token);
        let Some(question) =
            autoassignment_query(owned, &cx.facts, settings, user.upstream_login(), submitted)
        else {
            continue;
        };
        if candidates.iter().any(|(known, _)| *known == question) {
            continue;
        }
        if candidates.len() == SERVERS_MAX {
            cx.note(&format!("not assigned: more than {SERVERS_MAX} servers would have to be queried"));
            return Ok(None);
        }
        let (digits, prepends) = (token.digits, settings.prepends_pin());
        let parts = PinOtpSplit::by_mode(submitted.expose(), OtpPinMode::TokenPin, digits, prepends);
        let has_otp = OtpFormat::any_fits(OtpFormat::for_token(&token).as_slice(), parts.otp);
        if !check.form.allows_password(parts.pin)
            || (!has_otp && password::resolver_may_lock_accounts(cx, &user.owner))
        {
            continue;
        }
        let pin = SecretText::from(parts.pin);
        candidates.push((question, TokenMatch { serial, token, usage, proof: Proof::NO_COUNTER, pin }));
    }
    // Only one candidate password may be tried, so put the shortest password (and thus the longest OTP) first.
    // Otherwise the last digits of a long OTP could be mistaken for a short OTP.
    candidates.sort_by_key(|(_, hit)| hit.pin.expose().len());
    let mut claims = Vec::with_capacity(candidates.len());
    for (question, hit) in candidates {
        if password::verify_password_part(cx, user, submitted.expose(), hit.pin.expose())?.is_correct() {
            claims.push((question, hit));
        }
    }
    cx.ask_all(claims.iter().map(|(question, _)| question.clone()).collect())?;
    let mut found: Option<TokenMatch> = None;
    for (question, hit) in claims {
        let answer = cx.ask(question)?;
        if let Availability::Unavailable(outage) = answer.remote()? {
            cx.note_once(&format!("not assigned: {outage}"));
        }
        if !is_accepted(answer) {
            continue;
        }
        if found.is_some() {
            cx.note("not assigned: several servers accept the login");
            return Ok(None);
        }
        found = Some(hit);
    }
    Ok(found.and_then(|hit| require_unchanged(cx, hit)))
}

fn usage_if_usable(cx: &Context<'_>, (serial, token): (&Serial, &TokenV1)) -> Option<Arc<UsageV1>> {
    let usage = cx.view.untracked_state().usage(serial);
    let usage_context = UsageContext { now: cx.facts.now, realm: None, entry: EntryPoint::Validate };
    matches!(find_unusable_reason(token, &usage, usage_context), Ok(None)).then_some(usage)
}

/// Assigns the token, sets `pin` if given, and accepts the login. Returns `None` if a token limit would be exceeded.
fn assign(
    cx: &mut Context<'_>,
    user: &KnownUser,
    hit: TokenMatch,
    pin: Option<Pin>,
) -> Result<Option<Verdict>, Stop> {
    let TokenMatch { serial, token, usage, proof, .. } = hit;
    match check_limits_for_user(cx, user, &serial, token.token_type) {
        Err(Stop::Refuse(refusal)) => {
            cx.note(&format!("not assigned: {refusal}"));
            return Ok(None);
        }
        result => result?,
    }
    let rules = token.token_type.rules();
    let mut token = Arc::unwrap_or_clone(token);
    token.owner = Some(user.owner.clone());
    token.realms = vec![user.realm.clone()];
    token.pin = pin.unwrap_or(token.pin);
    let mut usage = Arc::unwrap_or_clone(usage);
    rules.advance(&mut usage, proof);
    if !cx.is_dry_run() && was_used_by_owner(cx, &serial, &token, &usage)? {
        cx.note("not assigned: the user has already used this OTP with another token");
        return Ok(None);
    }
    lockout::clear_lockout(&mut usage);
    let limits =
        UsageLimits::from_info(&token.info).map_err(|error| Refusal::Conflict(error.to_string().into()))?;
    limits.count_success(&mut usage);
    if let Some(stamp) = last_access::access_time_to_record(&cx.view.configuration().settings, cx.facts.now) {
        usage.last_match_at = Some(stamp);
        usage.last_success_at = Some(stamp);
    }
    cx.audit.success = true;
    let used = UsedToken::record(cx, &serial, token.token_type);
    append_audit_detail(
        cx,
        &format!("token {serial} was assigned to user '{}'@'{}'", user.login, user.realm),
    );
    cx.view.put_token(&serial, token);
    cx.view.put_usage(&serial, usage);
    Ok(Some(Verdict::verified_by(used)))
}
