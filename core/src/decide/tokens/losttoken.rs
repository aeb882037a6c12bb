//! `admin/losttoken`: issues a temporary replacement for a lost token.

mod submission;

use self::submission::RECEIPT_KEY;
pub use self::submission::Submission;
use crate::decide::foreign_pin;
use crate::decide::messages::compose::{Recipient, providers};
use crate::decide::person::factor::replaced_methods;
use crate::record::InfoValue;
use std::num::NonZeroU32;

use super::lost_device;
use crate::decide::directory::user::{UserLookup, user_by_id};
use crate::decide::enrollment::draft::{load_draft, store};
use crate::decide::enrollment::policies::EnrollmentScope;
use crate::decide::person::factor::has_completed_enrollment;
use crate::decide::person::factor::is_unverified;
use crate::decide::prelude::*;
use crate::decide::rights::require_permission_for_tokens;
use crate::decide::rights::token_selection::audit_tokens;
use crate::decide::stored::tokens::clear_failures;
use crate::decide::usage::limits::find_exceeded_limit;
use crate::policy::catalogue::admin;
use crate::policy::catalogue::enrollment::{LOST_TOKEN_PW_CONTENTS, LOST_TOKEN_PW_LEN, LOST_TOKEN_VALID};
use crate::policy::value::IntOrDuration;
use crate::record::token_info::{FORWARD_SERIAL, REPLACED_METHODS};
use crate::secret::random;
use crate::time::validity_date::format_validity;
use crate::token::init::{Init, SeedSource};
use crate::token::serial;

/// The limits that the admin UI and the CLI propose. LinOTP's own call has only those of its policies.
pub const DEFAULT_VALID_HOURS: u32 = 24;
pub const DEFAULT_MAX_LOGINS: u32 = 10;

/// Replaces a lost token with a temporary password, or with OTPs sent by email or SMS.
#[derive(Clone, Debug, Default)]
pub struct LostToken {
    pub serial: Option<String>,
    /// The replacement type: `password`, `email` or `sms`. Any other value is treated as `password`.
    pub kind: Option<String>,
    /// Overrides the owner's email address.
    pub email: Option<String>,
    /// Overrides the owner's mobile number.
    pub mobile: Option<String>,
    /// The owner's other tokens on the same device.
    pub also: Vec<Serial>,
    /// Shortens the validity that `lostTokenValid` allows.
    pub valid_hours: Option<NonZeroU32>,
    /// Limits the successful logins. `None` keeps the limit of an earlier replacement.
    pub max_logins: Option<NonZeroU32>,
    /// Fails instead of falling back to a password.
    pub requires_message: bool,
    /// The form that asks for the replacement. If it has done so before, it gets the same one.
    pub submission: Option<Submission>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replacement {
    /// The replacement token's serial: the prefix `lost` followed by the lost token's serial.
    pub serial: Serial,
    /// The type name used in the API.
    pub token_type: &'static str,
    /// The password, or a hint about where the OTPs are sent.
    pub password: SecretText,
    /// The last valid minute, as `DD/MM/YY HH:MM` in UTC.
    pub end_date: String,
    /// The same time as a timestamp.
    pub valid_until: UnixMillis,
    pub copies_pin: bool,
}

struct ReplacementRules {
    length: u32,
    /// Character classes to use in the generated password.
    character_classes: Box<str>,
    validity: IntOrDuration,
}

/// Looks up the settings for a lost token's owner and realms. Invalid numbers are ignored.
fn replacement_rules(cx: &mut Context<'_>, lost: &TokenV1) -> Result<ReplacementRules, Stop> {
    let policy_scope = EnrollmentScope::for_token(cx, lost)?;
    let length =
        policy_scope.first_value(cx, &LOST_TOKEN_PW_LEN)?.and_then(|length| u32::try_from(length).ok());
    Ok(ReplacementRules {
        length: length.filter(|length| *length > 0).unwrap_or(DEFAULT_LENGTH),
        character_classes: policy_scope.first_value(cx, &LOST_TOKEN_PW_CONTENTS)?.unwrap_or_default(),
        // A negative number of days means the default.
        validity: policy_scope.first_value(cx, &LOST_TOKEN_VALID)?.unwrap_or(IntOrDuration::Int(-1)),
    })
}

const DEFAULT_LENGTH: u32 = 10;
const DEFAULT_DAYS: u64 = 10;
const HOUR: u64 = 3600;

impl Request for LostToken {
    type Reply = Replacement;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Replacement, Stop> {
        let requested = self.serial.as_deref().filter(|serial| !serial.is_empty());
        let lost_serial =
            Serial::from(requested.ok_or(Refusal::Invalid(text!(error_serial_missing)).about("serial"))?);
        require_permission_for_tokens(cx, &admin::LOST_TOKEN, std::slice::from_ref(&lost_serial))?;
        let lost =
            cx.view.token(&lost_serial).ok_or_else(|| Refusal::UnknownSerial(lost_serial.to_string()))?;
        audit_tokens(cx, std::slice::from_ref(&lost_serial))?;
        let owner = owner_of(cx, &lost, &lost_serial)?;
        let ReplacementRules { length, character_classes: contents, validity } =
            replacement_rules(cx, &lost)?;
        let serial = serial::parse(&format!("lost{lost_serial}"))?;
        let existing = cx.view.token(&serial);
        if existing.is_some() {
            // A replacement token may already exist, and may since have been assigned to another user.
            require_permission_for_tokens(cx, &admin::LOST_TOKEN, std::slice::from_ref(&serial))?;
        }
        let mut receipt =
            self.submission.as_ref().map(|form| form.receipt(cx, existing.as_deref())).transpose()?;
        let source = receipt.as_mut().map_or(&mut cx.random, |receipt| &mut receipt.random);
        let password = random::generate(source, length, &random::alphabet(&contents));
        let (token_type, init, display_text) = self.choose_replacement(&owner, password);
        let copies_pin = lost.token_type != TokenType::Spass;
        let reply = |valid_until| Replacement {
            serial: serial.clone(),
            token_type: token_type.stored_name(),
            password: display_text,
            end_date: format_validity(valid_until),
            valid_until,
            copies_pin,
        };
        if let Some(issued) = existing.filter(|_| receipt.as_ref().is_some_and(|receipt| receipt.is_repeated))
        {
            return end_of_repeated(cx, &serial, &issued).map(reply);
        }
        self.require_delivery(cx, token_type, &lost)?;
        let end = expiry_time(validity, cx.facts.now)
            .ok_or_else(|| Refusal::Conflict("lostTokenValid is too large".into()))?;
        let end = self
            .valid_hours
            .map_or(end, |hours| end.min(cx.facts.now.plus_seconds(u64::from(hours.get()) * HOUR)));
        // This comes first, because `also` may name the earlier replacement that is about to be renewed.
        let revoked = lost_device::revoke_all(cx, &lost_serial, &self.also)?;
        let methods = method_names(cx, &revoked);
        cx.intent = Intent::Replacement(lost_serial.clone());
        let pin = if copies_pin { Some(copy_pin(cx, &lost_serial, &lost, &serial)?) } else { None };
        replace(cx, &serial, &lost, token_type, &init, |token| {
            token.description = format!("temporary replacement for {lost_serial}").into();
            token_info::set_text(&mut token.info, REPLACED_METHODS, &methods);
            token.pin = pin.unwrap_or_default();
            token_info::set_text(&mut token.info, "validity_period_end", &format_validity(end));
            token.info.remove(RECEIPT_KEY);
            token
                .info
                .extend(receipt.map(|receipt| (RECEIPT_KEY.into(), InfoValue::Text(receipt.text.into()))));
            if let Some(logins) = self.max_logins {
                token.info.insert("count_auth_success_max".into(), InfoValue::Integer(logins.get().into()));
            }
        })?;
        cx.note(&format!("replaced by {serial}"));
        cx.audit.success = true;
        Ok(reply(end))
    }
}

/// Returns the end of a replacement that is shown again. Fails if it no longer works.
fn end_of_repeated(cx: &mut Context<'_>, serial: &Serial, issued: &TokenV1) -> Result<UnixMillis, Stop> {
    let works =
        issued.active && find_exceeded_limit(issued, &cx.view.usage(serial), cx.facts.now) == Ok(None);
    let end = token_info::read_date(&issued.info, "validity_period_end").ok().flatten().filter(|_| works);
    let problem = text!(error_form_issued_token_serial, serial);
    let end = end.ok_or(Refusal::Conflict(problem))?;
    cx.note(&format!("replacement {serial} shown again"));
    cx.audit.success = true;
    Ok(end)
}

impl LostToken {
    fn require_delivery(
        &self,
        cx: &mut Context<'_>,
        token_type: TokenType,
        lost: &TokenV1,
    ) -> Result<(), Stop> {
        let channels = [(TokenType::Sms, Channel::Sms), (TokenType::Email, Channel::Email)];
        if let Some((_, channel)) = channels.into_iter().find(|(sent, _)| *sent == token_type) {
            // Check that a provider exists. Otherwise the owner would be locked out, waiting for a message.
            let recipient = Recipient::resolve(cx, None, lost)?;
            providers(cx, channel, &recipient)?;
        } else if self.requires_message {
            let missing = if self.kind.as_deref() == Some("sms") { "mobile number" } else { "email address" };
            return Err(Refusal::Conflict(text!(error_user_no_missing_choose, missing)).into());
        }
        Ok(())
    }

    /// Chooses the replacement and returns it with the password or hint to display. Falls back to a password if there
    /// is no email address or mobile number.
    fn choose_replacement(&self, owner: &UserEntry, password: SecretText) -> (TokenType, Init, SecretText) {
        let contact = |given: &Option<String>, attribute: &str| {
            let known = owner.attributes.get(attribute);
            given.iter().chain(known).map(|text| text.trim()).find(|text| !text.is_empty()).map(str::to_owned)
        };
        let init = Init { enable: Some(true), ..Init::default() };
        let kind = self.kind.as_deref().unwrap_or_default();
        if kind == "email"
            && let Some(address) = contact(&self.email, "email")
        {
            let init = Init { email_address: Some(address), ..init };
            return (TokenType::Email, init, "Please check your emails".into());
        }
        if kind == "sms"
            && let Some(number) = contact(&self.mobile, "mobile")
        {
            return (TokenType::Sms, Init { phone: Some(number), ..init }, "Please check your phone".into());
        }
        let seed = SeedSource { provided: Some(password.clone()), generate: false };
        (TokenType::Pw, Init { seed, ..init }, password)
    }
}

/// Lists the methods of lost tokens. A forward token has its target's, and a replacement passes on what it replaced.
fn method_names(cx: &mut Context<'_>, serials: &[Serial]) -> String {
    let mut methods = BTreeSet::new();
    for serial in serials {
        let Some(token) = cx.view.token(serial) else { continue };
        let target = token_info::text(&token.info, FORWARD_SERIAL).map(Serial::from);
        let source = target.map_or(Some(token), |target| cx.view.token(&target));
        if let Some(source) =
            source.filter(|source| has_completed_enrollment(source) && !is_unverified(&source.info))
        {
            let inherited = replaced_methods(&source);
            methods.extend(if inherited.is_empty() { vec![source.token_type] } else { inherited });
        }
    }
    methods.into_iter().map(TokenType::name).collect::<Vec<_>>().join(" ")
}

/// Looks up the lost token's owner. Fails if there is none, since the replacement would be unusable.
fn owner_of(cx: &mut Context<'_>, lost_token: &TokenV1, serial: &Serial) -> Result<Arc<UserEntry>, Stop> {
    let refuse = |problem: &str| Stop::from(Refusal::Conflict(format!("token {serial} {problem}").into()));
    let owner = lost_token
        .owner
        .as_ref()
        .ok_or_else(|| refuse("has no owner; only assigned tokens can be reported as lost"))?;
    match user_by_id(cx, owner)? {
        UserLookup::Entry(entry) if !entry.login.is_empty() => Ok(entry),
        UserLookup::Entry(_) | UserLookup::Absent => Err(refuse("belongs to a user who does not exist")),
        UserLookup::Unavailable(_) => {
            Err(Refusal::Unavailable(text!(error_token_serial_belongs_user, serial)).into())
        }
    }
}

/// Returns a copy of a token's PIN for storing in token `to`. An encrypted PIN is re-encrypted for the new serial.
pub(crate) fn copy_pin(
    cx: &mut Context<'_>,
    from: &Serial,
    token: &TokenV1,
    to: &Serial,
) -> Result<Pin, Stop> {
    Ok(match &token.pin {
        Pin::Unset => Pin::Unset,
        Pin::Foreign(foreign) => foreign_pin::copy(cx, foreign, from, to)?,
        Pin::Hashed(hash) => Pin::Hashed(hash.clone()),
        Pin::Reversible(sealed) => {
            let pin = cx.facts.keyring.open(Purpose::UserPin, from.as_str(), sealed)?;
            Pin::Reversible(cx.seal(Purpose::UserPin, to.as_str(), &pin)?)
        }
    })
}

/// Creates the replacement token, or re-enrolls an earlier one.
fn replace(
    cx: &mut Context<'_>,
    serial: &Serial,
    lost: &TokenV1,
    token_type: TokenType,
    init: &Init,
    change: impl FnOnce(&mut TokenV1),
) -> Result<(), Stop> {
    let mut draft = load_draft(cx, token_type, serial)?;
    init.set_common_fields(&mut draft.token)?;
    token_type.rules().enroll(cx, init, &mut draft)?;
    draft.token.owner.clone_from(&lost.owner);
    draft.token.realms.clone_from(&lost.realms);
    draft.usage.count_auth_success = None;
    change(&mut draft.token);
    store(cx, draft)?;
    clear_failures(cx, serial);
    Ok(())
}

/// Returns the expiry time. A period given in days ends at 23:59 on the last day; a negative value selects the default.
fn expiry_time(validity: IntOrDuration, now: UnixMillis) -> Option<UnixMillis> {
    let days = match validity {
        IntOrDuration::Seconds(seconds) => return Some(now.plus_seconds(seconds)),
        IntOrDuration::Int(days) => u64::try_from(days).unwrap_or(DEFAULT_DAYS),
    };
    let day = now
        .to_civil()
        .date()
        .checked_add(jiff::Span::new().try_days(i64::try_from(days).ok()?).ok()?)
        .ok()?;
    UnixMillis::from_civil(day.at(23, 59, 0, 0))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The current time is 2026-11-22T03:10:00Z. Expected values were computed with `date -u`.
    #[test]
    fn expiry_is_computed_from_days_or_duration() {
        let now = UnixMillis::from_seconds(1_795_317_000);
        let end = |valid| expiry_time(valid, now).map(format_validity);
        let days = |days| end(IntOrDuration::Int(days));
        assert_eq!(days(-1).as_deref(), Some("02/12/26 23:59"));
        assert_eq!(days(0).as_deref(), Some("22/11/26 23:59"));
        assert_eq!(days(40).as_deref(), Some("01/01/27 23:59"));
        assert_eq!(days(i64::MAX), None);
        assert_eq!(end(IntOrDuration::Seconds(26 * 3600)).as_deref(), Some("23/11/26 05:10"));
    }
}
