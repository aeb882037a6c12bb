//! Splits the submitted credential into PIN and OTP, and checks the PIN.

use super::auth_context::AuthContext;
use super::foreign_pin;
use super::password::{self, PasswordResult};
use super::policy_lookup::{PolicyTarget, all_values, value, value_for_entry_point};
use crate::decide::directory::user::KnownUser;
use crate::decide::prelude::*;
use crate::decide::token_holder::TokenHolder;
use crate::policy::catalogue::authentication::OTPPIN;
use crate::policy::value::OtpPinMode;
use crate::record::FirstFactor;
use crate::secret::{SealError, Sealed, constant_time_eq};
use crate::user::user_input::unicode_forms;

/// Returns the PIN mode of the login's application, or else from the policies of the user's realm. Without a user, uses
/// the tokens' realms or the default realm.
///
/// # Errors
/// Fails if an unassigned token is in several realms, or if the realms have different PIN modes.
pub fn otp_pin_mode(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    serials: &[Serial],
) -> Result<OtpPinMode, Stop> {
    if let Some(first_factor) = cx.login_rules().first_factor {
        return Ok(match first_factor {
            FirstFactor::Password => OtpPinMode::Password,
            FirstFactor::Pin => OtpPinMode::TokenPin,
            FirstFactor::Application => OtpPinMode::OnlyOtp,
        });
    }
    if let Some(user) = auth.user {
        return Ok(
            value_for_entry_point(cx, auth.entry, &OTPPIN, PolicyTarget::user(user))?.unwrap_or_default()
        );
    }
    for serial in serials {
        let Some(token) = cx.view.token(serial) else { continue };
        if token.owner.is_none() && token.realms.len() > 1 {
            let text = text!(error_token_serial_in_several, serial);
            return Err(Refusal::Conflict(text).into());
        }
    }
    let (holder, mut modes) = (TokenHolder::of_first(cx, &OTPPIN, serials)?, Vec::new());
    for realm in &policy_realms(cx, serials) {
        modes.push(mode_by_serial(cx, &holder, realm)?);
    }
    match modes.split_first() {
        Some((mode, others)) if others.iter().all(|other| other == mode) => Ok(*mode),
        None => Ok(OtpPinMode::default()),
        Some(_) => Err(Refusal::Conflict(text!(error_tokens_realms_different_otppin)).into()),
    }
}

/// As in LinOTP, a policy that names the owner does not outrank one that asks everyone for the PIN. Clients that log in by
/// serial send that PIN.
fn mode_by_serial(cx: &mut Context<'_>, holder: &TokenHolder, realm: &RealmName) -> Result<OtpPinMode, Stop> {
    let own = holder.in_realm(realm);
    let mode = value(cx, &OTPPIN, own)?.unwrap_or_default();
    let keeps_pin = mode != OtpPinMode::TokenPin
        && all_values(cx, &OTPPIN, own)?.contains(&OtpPinMode::TokenPin)
        && value(cx, &OTPPIN, PolicyTarget::realm(realm))? == Some(OtpPinMode::TokenPin);
    Ok(if keeps_pin { OtpPinMode::TokenPin } else { mode })
}

/// Returns the realms whose policies apply when there is no user: the tokens' realms, or else the default realm.
pub(crate) fn policy_realms(cx: &mut Context<'_>, serials: &[Serial]) -> Vec<RealmName> {
    let mut realms: Vec<RealmName> = Vec::new();
    for serial in serials {
        let Some(token) = cx.view.token(serial) else { continue };
        let new = token.realms.iter().filter(|realm| !realms.contains(realm)).cloned().collect::<Vec<_>>();
        realms.extend(new);
    }
    if realms.is_empty() {
        realms.extend(cx.view.configuration().settings.default_realm());
    }
    realms
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PinOtpSplit<'p> {
    pub pin: &'p str,
    pub otp: &'p str,
    pub pin_first: bool,
    /// Whether there is no OTP at all, as with `spass`.
    pub pin_only: bool,
}

impl<'p> PinOtpSplit<'p> {
    /// Splits the input according to the PIN mode. Most token types use this.
    #[must_use]
    pub fn by_mode(submitted: &'p str, mode: OtpPinMode, digits: u32, prepend_pin: bool) -> Self {
        match mode {
            OtpPinMode::OnlyOtp => Self { pin: "", otp: submitted, pin_first: true, pin_only: false },
            OtpPinMode::TokenPin | OtpPinMode::Password | OtpPinMode::IgnorePin => {
                Self::by_digits(submitted, digits, prepend_pin)
            }
        }
    }

    /// Splits off the last (or first) `digits` characters as the OTP. Shorter input is treated as an OTP with no PIN.
    #[must_use]
    pub fn by_digits(submitted: &'p str, digits: u32, prepend_pin: bool) -> Self {
        Self::by_character_count(submitted, digits, prepend_pin, |_| true)
    }

    /// Like [`Self::by_mode`], for OTPs that may be typed as space-separated groups of digits. Spaces in and after the
    /// OTP are not counted. Spaces between PIN and OTP stay with the PIN, which may end in spaces.
    #[must_use]
    pub fn by_mode_with_grouped_otp(
        submitted: &'p str,
        mode: OtpPinMode,
        digits: u32,
        prepend_pin: bool,
    ) -> Self {
        match mode {
            OtpPinMode::OnlyOtp => Self::by_mode(submitted, mode, digits, prepend_pin),
            OtpPinMode::TokenPin | OtpPinMode::Password | OtpPinMode::IgnorePin => {
                Self::by_character_count(submitted, digits, prepend_pin, |c| !c.is_whitespace())
            }
        }
    }

    fn by_character_count(
        submitted: &'p str,
        digits: u32,
        prepend_pin: bool,
        is_counted: impl Fn(char) -> bool,
    ) -> Self {
        let digits = usize::try_from(digits).unwrap_or(usize::MAX);
        let mut counted = submitted.char_indices().filter(|(_, c)| is_counted(*c));
        let (pin, otp) = if prepend_pin {
            let boundary = counted.rev().take(digits).last().map_or(submitted.len(), |(at, _)| at);
            submitted.split_at_checked(boundary).unwrap_or_default()
        } else {
            let boundary = match digits.checked_sub(1) {
                Some(before_last) => {
                    counted.nth(before_last).map_or(submitted.len(), |(at, c)| at + c.len_utf8())
                }
                None => 0,
            };
            let (otp, pin) = submitted.split_at_checked(boundary).unwrap_or_default();
            (pin, otp)
        };
        Self { pin, otp, pin_first: prepend_pin, pin_only: false }
    }

    /// Returns the PIN without the spaces that separate it from the OTP, or `None` if there are no such spaces.
    #[must_use]
    pub fn trimmed_pin(&self) -> Option<&'p str> {
        let pin = if self.pin_first { self.pin.trim_end() } else { self.pin.trim_start() };
        (!self.pin_only && pin.len() < self.pin.len()).then_some(pin)
    }

    #[must_use]
    pub const fn pin_only(submitted: &'p str) -> Self {
        Self { pin: submitted, otp: "", pin_first: true, pin_only: true }
    }

    /// Returns the length of each part in characters, in submission order, for `detail.auth_info`.
    #[must_use]
    pub fn lengths(&self) -> Vec<(String, u32)> {
        let length = |text: &str| u32::try_from(text.chars().count()).unwrap_or(u32::MAX);
        let mut lengths = vec![("pin_length".to_owned(), length(self.pin))];
        if !self.pin_only {
            lengths.push(("otp_length".to_owned(), length(self.otp)));
        }
        if !self.pin_first {
            lengths.reverse();
        }
        lengths
    }
}

/// Returns the stored form of a PIN: encrypted if `reversible`, otherwise hashed.
///
/// # Errors
/// Fails if this node lacks the active cluster key.
pub fn store_pin(
    cx: &mut Context<'_>,
    serial: &Serial,
    pin: &str,
    reversible: bool,
) -> Result<Pin, SealError> {
    if reversible {
        let sealed = cx.seal(Purpose::UserPin, serial.as_str(), pin.as_bytes())?;
        return Ok(Pin::Reversible(sealed));
    }
    let salt = cx.random.bytes();
    Ok(Pin::Hashed(cx.facts.keyring.hash_pin(pin, salt)?))
}

/// Encrypts a device PIN for storage. It cannot be hashed, because the OTP algorithms need the plaintext.
///
/// # Errors
/// Fails if this node lacks the active cluster key.
pub fn store_device_pin(
    cx: &mut Context<'_>,
    serial: &Serial,
    pin: &SecretText,
) -> Result<Sealed, SealError> {
    cx.seal(Purpose::UserPin, serial.as_str(), pin.expose().as_bytes())
}

/// Checks PINs for one request.
#[derive(Debug)]
pub struct PinCheck<'a> {
    mode: OtpPinMode,
    user: Option<&'a KnownUser>,
    resolver_unavailable: bool,
    last_hash_failed: bool,
    verified_pins: Vec<(Serial, SecretText)>,
}

impl<'a> PinCheck<'a> {
    #[must_use]
    pub fn new(mode: OtpPinMode, user: Option<&'a KnownUser>) -> Self {
        Self { mode, user, resolver_unavailable: false, last_hash_failed: false, verified_pins: Vec::new() }
    }

    #[must_use]
    pub const fn mode(&self) -> OtpPinMode {
        self.mode
    }

    /// Returns true if a password could not be checked because the resolver was unavailable.
    #[must_use]
    pub const fn resolver_unavailable(&self) -> bool {
        self.resolver_unavailable
    }

    /// Returns true if `pin` is correct under the current mode.
    pub fn accepts(
        &mut self,
        cx: &mut Context<'_>,
        serial: &Serial,
        token: &TokenV1,
        pin: &str,
    ) -> Result<bool, Stop> {
        self.last_hash_failed = false;
        if self.uses_token_pin(token) {
            self.is_token_pin(cx, serial, token, pin)
        } else if self.mode == OtpPinMode::Password {
            self.verify_password(cx, pin)
        } else {
            Ok(pin.is_empty() || self.mode == OtpPinMode::IgnorePin)
        }
    }

    pub(crate) fn uses_token_pin(&self, token: &TokenV1) -> bool {
        match self.mode {
            OtpPinMode::TokenPin => true,
            OtpPinMode::Password => false,
            // Always check the PIN of a PIN-only token, or it would accept any input.
            OtpPinMode::OnlyOtp | OtpPinMode::IgnorePin => {
                token.token_type.rules().profile().always_checks_pin
            }
        }
    }

    /// Returns true if `pin` is the token's PIN in any Unicode normalization form. Each comparison is constant-time.
    fn is_token_pin(
        &mut self,
        cx: &mut Context<'_>,
        serial: &Serial,
        token: &TokenV1,
        pin: &str,
    ) -> Result<bool, Stop> {
        if pin.is_empty() && cx.login_rules().first_factor.is_some() {
            return Ok(false);
        }
        for spelling in unicode_forms(pin) {
            let is_match = match &token.pin {
                Pin::Unset => spelling.is_empty(),
                Pin::Hashed(hash) => cx.facts.keyring.verify_pin(hash, &spelling)?,
                Pin::Reversible(sealed) => {
                    let stored = cx.facts.keyring.open(Purpose::UserPin, serial.as_str(), sealed)?;
                    constant_time_eq(&stored, spelling.as_bytes())
                }
                Pin::Foreign(foreign) => {
                    let hash = foreign_pin::open(cx, serial, foreign)?;
                    let result = foreign_pin::verify(cx, hash, &spelling)?;
                    self.last_hash_failed = matches!(result, Availability::Unavailable(_));
                    if result == Availability::Available(true) {
                        self.verified_pins.push((serial.clone(), spelling.as_str().into()));
                    }
                    result == Availability::Available(true)
                }
            };
            if is_match {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns true if the last PIN was rejected because the node failed to compute its foreign hash in time.
    pub(crate) const fn last_hash_failed(&self) -> bool {
        self.last_hash_failed
    }

    /// Returns the PINs that have matched a foreign hash so far.
    pub(crate) fn take_verified_pins(&mut self) -> Vec<(Serial, SecretText)> {
        std::mem::take(&mut self.verified_pins)
    }

    /// Verifies a password that was entered separately, and so cannot include part of the OTP.
    pub(crate) fn accepts_exact_password(
        &mut self,
        cx: &mut Context<'_>,
        submitted: &str,
    ) -> Result<bool, Stop> {
        let Some(user) = self.user else { return Ok(false) };
        let result = password::verify(cx, user, submitted)?;
        self.resolver_unavailable |= result == PasswordResult::Unavailable;
        Ok(result.is_correct())
    }

    fn verify_password(&mut self, cx: &mut Context<'_>, submitted: &str) -> Result<bool, Stop> {
        let Some(user) = self.user else { return Ok(false) };
        let result = password::verify_password_sent_with_otp(cx, user, submitted)?;
        self.resolver_unavailable |= result == PasswordResult::Unavailable;
        Ok(result.is_correct())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(submitted: &str, prepend_pin: bool, pin: &str, otp: &str) {
        let split = PinOtpSplit::by_digits(submitted, 6, prepend_pin);
        assert_eq!((split.pin, split.otp, split.pin_first), (pin, otp, prepend_pin));
    }

    #[test]
    fn otp_is_the_suffix_or_prefix() {
        check("pin123456", true, "pin", "123456");
        check("123456pin", false, "pin", "123456");
        check("123456", true, "", "123456");
        check("123456", false, "", "123456");
    }

    #[test]
    fn characters_are_counted_not_bytes() {
        check("pïñ123456", true, "pïñ", "123456");
        check("äöüßéñ", true, "", "äöüßéñ");
        check("xäöüßéñ", true, "x", "äöüßéñ");
        check("äöüßéñx", false, "x", "äöüßéñ");
    }

    /// Only spaces in the OTP are ignored, since a PIN or password may contain spaces.
    #[test]
    fn spaces_in_an_otp_are_not_counted() {
        for (submitted, prepend_pin, pin, otp) in [
            ("pin123 456", true, "pin", "123 456"),
            ("my pin 123 456 ", true, "my pin ", "123 456 "),
            ("pin 123456", true, "pin ", "123456"),
            (" 123 456", true, " ", "123 456"),
            ("123 456 my pin", false, " my pin", "123 456"),
            (" 123456pin ", false, "pin ", " 123456"),
            ("12 345", true, "", "12 345"),
            ("12 345", false, "", "12 345"),
            ("", true, "", ""),
        ] {
            let split =
                PinOtpSplit::by_mode_with_grouped_otp(submitted, OtpPinMode::TokenPin, 6, prepend_pin);
            assert_eq!((split.pin, split.otp), (pin, otp), "{submitted:?}");
        }
        assert_eq!(PinOtpSplit::by_mode_with_grouped_otp("1 2", OtpPinMode::OnlyOtp, 1, true).otp, "1 2");
        assert_eq!(PinOtpSplit::by_mode_with_grouped_otp("1 2", OtpPinMode::TokenPin, 0, false).pin, "1 2");
    }

    #[test]
    fn trims_only_spaces_between_pin_and_otp() {
        let gap = |submitted, prepend_pin| {
            PinOtpSplit::by_mode_with_grouped_otp(submitted, OtpPinMode::TokenPin, 6, prepend_pin)
                .trimmed_pin()
        };
        assert_eq!(gap(" my pin 123456", true), Some(" my pin"));
        assert_eq!(gap("123456 my pin ", false), Some("my pin "));
        assert_eq!(gap(" 123456", true), Some(""));
        assert_eq!(gap("my pin123456", true), None);
        assert_eq!(PinOtpSplit::pin_only("pin ").trimmed_pin(), None);
    }

    #[test]
    fn short_input_is_treated_as_otp() {
        for prepend in [true, false] {
            check("12345", prepend, "", "12345");
            check("", prepend, "", "");
        }
    }

    #[test]
    fn impossible_lengths_do_not_panic() {
        let parts = |digits, prepend_pin| {
            let split = PinOtpSplit::by_digits("pin", digits, prepend_pin);
            (split.pin, split.otp)
        };
        assert_eq!((parts(0, true), parts(0, false)), (("pin", ""), ("pin", "")));
        assert_eq!(parts(u32::MAX, true), ("", "pin"));
    }

    #[test]
    fn lengths_are_reported_in_submission_order() {
        let lengths = |split: PinOtpSplit<'_>| split.lengths();
        let pin = |n| ("pin_length".to_owned(), n);
        let otp = |n| ("otp_length".to_owned(), n);
        assert_eq!(lengths(PinOtpSplit::by_digits("pïn123456", 6, true)), [pin(3), otp(6)]);
        assert_eq!(lengths(PinOtpSplit::by_digits("123456pïn", 6, false)), [otp(6), pin(3)]);
        assert_eq!(lengths(PinOtpSplit::by_mode("x123456", OtpPinMode::OnlyOtp, 6, true)), [pin(0), otp(7)]);
        assert_eq!(lengths(PinOtpSplit::pin_only("pïn")), [pin(3)]);
    }

    #[test]
    fn input_is_split_except_in_otp_only_mode() {
        for mode in [OtpPinMode::TokenPin, OtpPinMode::Password, OtpPinMode::IgnorePin] {
            assert_eq!(PinOtpSplit::by_mode("pin123456", mode, 6, true).otp, "123456", "{mode:?}");
        }
        assert_eq!(PinOtpSplit::by_mode("pin123456", OtpPinMode::OnlyOtp, 6, true).otp, "pin123456");
    }
}
