//! Checks resolver passwords without locking the user's directory account.
//!
//! Directories count failed binds, so a request sends at most one password per directory user. Callers therefore try the
//! most likely candidate first: a valid OTP shows where the password ends. Without a valid OTP, the input may be either
//! a password alone or a password plus a mistyped OTP, and [`verify_whole_input`] uses [`hints`] to choose between the
//! two.
//!
//! Hints only select the text to send. A password is accepted only if the resolver accepts it.

mod hints;
mod otp_format;

use self::hints::Hints;
pub(crate) use self::otp_format::OtpFormat;
use self::otp_format::{PasswordPart, candidate_splits, split_by_format};
use crate::configuration::fields::resolver::CHECK_PASSWORDS;
use crate::decide::directory::user::{KnownUser, resolver_ref};
use crate::decide::prelude::*;
use crate::decision::LoginSubject;
use crate::decision::facts::Answer;
use crate::record::{FirstFactor, Parameter};
use crate::user::user_input::is_garbled;

/// If the input is a known password followed by fewer than this many characters, the whole input is treated as a new
/// password.
const EXTRA_CHARS_MIN: usize = 3;

const CHECKS_OFF_MESSAGE: &str = "password not checked: CHECK_PASSWORDS is off for the resolver";
const ENCODING_ERROR_MESSAGE: &str = "password not checked: it contains undecodable characters (U+FFFD); the client must send UTF-8 or Latin-1";

/// Returns true if an encoding error corrupted the input, and notes that in the audit row.
///
/// Such input is never checked or forwarded, because each attempt would count as a wrong password and could lock a
/// token or an account.
pub(crate) fn has_encoding_errors(cx: &mut Context<'_>, submitted: &str) -> bool {
    let is_undecodable = is_garbled(submitted);
    if is_undecodable {
        cx.note_once(ENCODING_ERROR_MESSAGE);
    }
    is_undecodable
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PasswordResult {
    Correct,
    /// The password is wrong, or it was not sent to the resolver.
    NotAccepted,
    Unavailable,
}

impl PasswordResult {
    pub(crate) const fn is_correct(self) -> bool {
        matches!(self, Self::Correct)
    }
}

/// Asks whether a password is correct. The cause of an outage goes to the audit row.
pub(crate) fn check(cx: &mut Context<'_>, question: Question) -> Result<PasswordResult, Stop> {
    Ok(match cx.ask(question)?.verdict()? {
        Availability::Available(true) => PasswordResult::Correct,
        Availability::Available(false) => {
            cx.login.has_wrong_guess = true;
            PasswordResult::NotAccepted
        }
        Availability::Unavailable(outage) => {
            cx.note_once(&outage.0);
            PasswordResult::Unavailable
        }
    })
}

/// Verifies the user's password, for cases where the input is known to be a password.
pub(crate) fn verify(cx: &mut Context<'_>, user: &KnownUser, password: &str) -> Result<PasswordResult, Stop> {
    let Some(question) = question(cx, &user.owner, password) else { return Ok(PasswordResult::NotAccepted) };
    if let Some(assumption) = cx.assumption() {
        assumption.first_factor = Some(FirstFactor::Password);
        let is_restricted = user.entry.account.restriction.is_some();
        return Ok(if is_restricted { PasswordResult::NotAccepted } else { PasswordResult::Correct });
    }
    let result = check(cx, question)?;
    if !result.is_correct() {
        return Ok(result);
    }
    cx.verified_subject = Some(LoginSubject::User(user.owner.clone()));
    if let Some(mut hints) = load_hints(cx, user) {
        hints.record_login(password)?;
        hints.store(cx);
    }
    Ok(PasswordResult::Correct)
}

/// Checks whether the entire input is the password, unless the input probably also contains an OTP.
///
/// In that case, only the part without the OTP is checked. If a password merely looks as if it contained an OTP, the
/// user has to submit it again. The entire input is then checked, because the shorter part is already known to be
/// wrong.
///
/// `formats` are those of the OTPs that the user might have entered together with the password.
pub(crate) fn verify_whole_input(
    cx: &mut Context<'_>,
    user: &KnownUser,
    text: &str,
    formats: &[OtpFormat],
    is_challenge_response: bool,
) -> Result<PasswordResult, Stop> {
    let hints = load_hints(cx, user);
    let is_known = hints.as_ref().map_or(Ok(false), |hints| hints.is_accepted(text))?;
    if is_known || cx.is_dry_run() || !resolver_may_lock_accounts(cx, &user.owner) {
        return verify(cx, user, text);
    }
    if is_challenge_response {
        return Ok(PasswordResult::NotAccepted);
    }
    let Some(mut hints) = hints else { return verify(cx, user, text) };
    let password_first = cx.view.configuration().settings.prepends_pin();
    let by_format = split_by_format(text, formats, password_first);
    let known = find_known_password(&hints, text, password_first)?;
    if let Some(known) = known.filter(|known| text.chars().count() < known.chars().count() + EXTRA_CHARS_MIN)
    {
        return verify_longer_password(cx, user, hints, text, known);
    }
    let Some(part) = known.map(|text| PasswordPart { text, is_likely: true }).or(by_format) else {
        return verify(cx, user, text);
    };
    let is_repeat = hints.record_input(text)?;
    let is_part_wrong = part.text.is_empty() || hints.is_rejected(part.text)?;
    // A new password may consist of the old password plus extra characters, and Active Directory still accepts the old
    // password for an hour. A successful check of part of the input is therefore conclusive only if the remainder looks
    // like an OTP.
    if is_repeat && (is_part_wrong || by_format.is_none()) && !hints.is_rejected(text)? {
        probe(cx, user, &mut hints, text)?;
        hints.store(cx);
        return verify(cx, user, text);
    }
    if !is_part_wrong && (part.is_likely || is_repeat) {
        probe(cx, user, &mut hints, part.text)?;
    }
    hints.store(cx);
    cx.note("the input was not checked as a password because it may include an OTP");
    Ok(PasswordResult::NotAccepted)
}

/// Verifies `part`, the portion of `input` that is assumed to be the password. If the same part was rejected recently,
/// it is skipped, so that the user's next attempt can be split differently.
pub(crate) fn verify_password_part(
    cx: &mut Context<'_>,
    user: &KnownUser,
    input: &str,
    part: &str,
) -> Result<PasswordResult, Stop> {
    if let Some(mut hints) = load_hints(cx, user)
        && !hints.is_accepted(part)?
    {
        if hints.is_accepted(input)? || hints.is_rejected(part)? {
            return Ok(PasswordResult::NotAccepted);
        }
        probe(cx, user, &mut hints, part)?;
        hints.store(cx);
    }
    verify(cx, user, part)
}

/// Verifies the password that was submitted along with a valid OTP. Input with a space or comma between the password
/// and the OTP is not sent to the resolver again once it has been rejected, because a user who types it that way does
/// so on every attempt.
pub(crate) fn verify_password_sent_with_otp(
    cx: &mut Context<'_>,
    user: &KnownUser,
    text: &str,
) -> Result<PasswordResult, Stop> {
    let password_first = cx.view.configuration().settings.prepends_pin();
    if let Some(hints) = load_hints(cx, user)
        && !hints.is_accepted(text)?
        && let Some(known) = find_known_password(&hints, text, password_first)?
    {
        verify_longer_password(cx, user, hints, text, known)
    } else if text.trim_matches([' ', ',']) == text {
        verify(cx, user, text)
    } else {
        verify_password_part(cx, user, text, text)
    }
}

/// Verifies input that consists of the `known` password plus extra characters. Such input is either a new password or a
/// typo.
///
/// If an earlier bind has failed, the known password is sent to the directory instead of the input. That resets the
/// directory's count of wrong passwords, so typos never add up to a lockout.
fn verify_longer_password(
    cx: &mut Context<'_>,
    user: &KnownUser,
    mut hints: Hints<'_>,
    text: &str,
    known: &str,
) -> Result<PasswordResult, Stop> {
    if !hints.has_rejections() || hints.is_rejected(known)? {
        hints.record_input(text)?;
        probe(cx, user, &mut hints, text)?;
        hints.store(cx);
        return verify(cx, user, text);
    }
    let result = probe(cx, user, &mut hints, known)?;
    if result.is_correct() && !hints.is_rejected(text)? {
        hints.clear_attempts();
    }
    hints.store(cx);
    cx.note("the input was not checked as a password because it may include a typo");
    Ok(if result == PasswordResult::Unavailable { result } else { PasswordResult::NotAccepted })
}

/// What a directory last said about a password, in ascending order of promise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum EarlierResult {
    Rejected,
    Untried,
    Accepted,
}

/// Looks up the hints for the password in `input`, which may include an OTP.
pub(crate) fn recall(cx: &mut Context<'_>, user: &KnownUser, input: &str) -> Result<EarlierResult, Stop> {
    let mut result = EarlierResult::Untried;
    let Some(hints) = load_hints(cx, user) else { return Ok(result) };
    let splits = candidate_splits(input, cx.view.configuration().settings.prepends_pin());
    for part in splits.into_iter().map(|(_, part)| part).chain([input]) {
        if hints.is_rejected(part)? {
            return Ok(EarlierResult::Rejected);
        }
        if hints.is_accepted(part)? {
            result = EarlierResult::Accepted;
        }
    }
    Ok(result)
}

/// Records the passwords that the user's directory rejected during this request, for [`recall`].
pub(crate) fn remember_rejections(cx: &mut Context<'_>, user: &KnownUser) -> Result<(), Stop> {
    let Some(mut hints) = load_hints(cx, user) else { return Ok(()) };
    for exchange in cx.facts.answers {
        if let (Question::CheckPassword { password, .. }, Answer::Verdict(false)) = exchange
            && !hints.is_rejected(password.expose())?
        {
            hints.record_result(password.expose(), false)?;
        }
    }
    hints.store(cx);
    Ok(())
}

/// Returns true if the user's resolver may lock accounts after wrong passwords.
pub(crate) fn resolver_may_lock_accounts(cx: &mut Context<'_>, owner: &Owner) -> bool {
    resolver_ref(cx, &owner.resolver).is_some_and(|resolver| resolver.definition.kind.may_lock_accounts())
}

fn load_hints<'a>(cx: &mut Context<'a>, user: &KnownUser) -> Option<Hints<'a>> {
    (!cx.is_dry_run() && resolver_may_lock_accounts(cx, &user.owner)).then(|| Hints::load(cx, &user.owner))
}

/// Finds the last accepted password at the start of `text`, or at its end if the OTP comes first.
fn find_known_password<'t>(
    hints: &Hints<'_>,
    text: &'t str,
    password_first: bool,
) -> Result<Option<&'t str>, Stop> {
    for (_, rest) in candidate_splits(text, password_first) {
        if hints.is_accepted(rest)? {
            return Ok(Some(rest));
        }
    }
    Ok(None)
}

/// Checks a candidate password and records the result in `hints`. This does not authenticate the user.
fn probe(
    cx: &mut Context<'_>,
    user: &KnownUser,
    hints: &mut Hints<'_>,
    candidate: &str,
) -> Result<PasswordResult, Stop> {
    let Some(question) = question(cx, &user.owner, candidate) else { return Ok(PasswordResult::NotAccepted) };
    let result = check(cx, question.clone())?;
    // If the account is locked, the answer does not reveal whether the candidate password is correct, so record no
    // hint.
    if let Answer::Verdict(is_correct) = cx.ask(question)? {
        hints.record_result(candidate, *is_correct)?;
    }
    Ok(result)
}

/// Returns the `Question` that checks `password`, or `None` if the password must not be sent to the resolver.
fn question(cx: &mut Context<'_>, owner: &Owner, password: &str) -> Option<Question> {
    // Directories treat an empty password as an anonymous bind.
    if password.is_empty() || has_encoding_errors(cx, password) {
        return None;
    }
    let (resolver, password) = (resolver_ref(cx, &owner.resolver)?, SecretText::from(password));
    if matches!(resolver.definition.parameters.get(CHECK_PASSWORDS.key), Some(Parameter::Plain(text)) if &**text == "False")
    {
        cx.note_once(CHECKS_OFF_MESSAGE);
        return None;
    }
    let mut is_settled = false;
    // Resolver answers are kept across a commit conflict, so the limit on password checks also applies when the request
    // is retried.
    for (asked, answer) in cx.facts.answers {
        if let Question::CheckPassword { resolver: queried, user_id, password: sent } = asked
            && queried.spec == resolver.spec
            && *user_id == owner.user_id
        {
            if *sent == password {
                return Some(asked.clone());
            }
            is_settled |= resolver.definition.kind.may_lock_accounts() || *answer == Answer::Verdict(true);
        }
    }
    (!is_settled).then(|| Question::CheckPassword { resolver, user_id: owner.user_id.clone(), password })
}
