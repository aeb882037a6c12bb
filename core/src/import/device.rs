//! A compact representation of an imported token.

use std::borrow::Cow;

use data_encoding::HEXUPPER;
use zeroize::Zeroizing;

use crate::algo::seed::{SeedError, clean_hex, key_bytes};
use crate::record::TokenType;
use crate::secret::{SecretText, hmac_sha256};
use crate::token::init::{Init, OcraParams, SeedSource};

/// Common strings that are shared instead of allocated for each row.
const INTERNED_STRINGS: [&str; 9] =
    ["hmac", "totp", "ocra2", "dpw", "yubikey", "sha1", "sha256", "sha512", super::DEFAULT_DESCRIPTION];

/// A token as described in a file. An [`Init`] takes about 1.5 KB, which is too much for files with a million tokens.
#[derive(Clone, Debug, Default)]
pub struct Device {
    /// The type name used in the API.
    pub token_type: Cow<'static, str>,
    pub serial: Box<str>,
    /// Whether the file has no serials, so that the owner and seed identify the token.
    pub has_derived_serial: bool,
    pub seed: SecretText,
    pub description: Option<Cow<'static, str>>,
    /// This field and the following ones have the same meaning as in [`Init`].
    pub otplen: Option<u32>,
    pub hashlib: Option<Cow<'static, str>>,
    /// The TOTP time step in seconds.
    pub time_step: Option<u64>,
    /// Clock drift in seconds.
    pub time_shift: Option<i64>,
    pub ocra_suite: Option<Box<str>>,
    /// The token's owner and PIN, if the file includes them.
    pub assignment: Option<Box<DeviceAssignment>>,
    pub last_use: Option<Box<LastUse>>,
    /// Whether the token or its owner was disabled in the exporting system.
    pub is_disabled: bool,
    /// Whether the token may have an OTP length or a time step that `admin/init` rejects.
    pub may_be_nonstandard: bool,
    /// Whether the seed and the OTP parameters may replace those of a stored token.
    pub may_update: bool,
}

/// The last login with a TOTP token in the exporting system.
#[derive(Clone, Debug)]
pub enum LastUse {
    Step(u64),
    /// The last OTP of a SHA-1 token, when the time step in which it was used is unknown.
    Otp(SecretText),
}

#[derive(Clone, Debug, Default)]
pub struct DeviceAssignment {
    /// The login or e-mail address.
    pub user: Option<Box<str>>,
    pub pin: Option<SecretText>,
}

impl Device {
    pub(super) fn new(token_type: &str, serial: &str, seed: &str) -> Self {
        Self {
            token_type: intern(token_type),
            serial: serial.into(),
            seed: SecretText::from(seed),
            description: Some(Cow::Borrowed(super::DEFAULT_DESCRIPTION)),
            ..Self::default()
        }
    }

    /// Creates a token with the OATH defaults, for a format that has no serials.
    ///
    /// The serial depends only on the type, owner and seed. Otherwise, importing a later export of the same token would
    /// create a second copy, and each OTP would be accepted twice.
    pub(super) fn for_account(token_type: &str, login: &str, seed: &SecretText) -> Self {
        let prefix = TokenType::find(token_type).map_or("", |known| known.rules().profile().serial_prefix);
        let key = Zeroizing::new(seed.expose().to_ascii_lowercase());
        let digest = HEXUPPER.encode(&hmac_sha256(key.as_bytes(), &[b"serial ", login.as_bytes()]));
        let mut token = Self {
            otplen: Some(6),
            has_derived_serial: true,
            hashlib: Some("sha1".into()),
            time_step: (token_type == "totp").then_some(30),
            ..Self::new(token_type, &format!("{prefix}{digest:.16}"), &key)
        };
        token.set_assignment(login, "");
        token
    }

    /// Sets the owner and PIN. Empty strings are ignored.
    pub(super) fn set_assignment(&mut self, user: &str, pin: &str) {
        let assignment = DeviceAssignment {
            user: (!user.is_empty()).then(|| user.into()),
            pin: (!pin.is_empty()).then(|| SecretText::from(pin)),
        };
        self.assignment =
            (assignment.user.is_some() || assignment.pin.is_some()).then(|| Box::new(assignment));
    }

    /// Returns why the seed is invalid, for the token types whose seed is hexadecimal.
    pub(super) fn seed_error(&self) -> Option<SeedError> {
        if !matches!(&*self.token_type, "hmac" | "totp" | "ocra2" | "yubikey") {
            return None;
        }
        clean_hex(&self.seed).and_then(|hex| key_bytes(hex.expose().as_bytes())).err()
    }

    /// Returns the enrollment parameters, without the owner.
    #[must_use]
    pub fn enrollment(&self) -> Init {
        let text = |text: &Option<Cow<'static, str>>| text.as_deref().map(str::to_owned);
        Init {
            token_type: Some(self.token_type.to_string()),
            serial: Some(self.serial.to_string()),
            seed: SeedSource { provided: Some(self.seed.clone()), generate: false },
            description: text(&self.description),
            otplen: self.otplen,
            hashlib: text(&self.hashlib),
            time_step: self.time_step,
            time_shift: self.time_shift,
            pin: self.assignment.as_ref().and_then(|assignment| assignment.pin.clone()),
            ocra: OcraParams {
                suite: self.ocra_suite.as_deref().map(str::to_owned),
                ..OcraParams::default()
            },
            ..Init::default()
        }
    }
}

/// Returns `text` without allocating if it is one of the common strings.
pub(super) fn intern(text: &str) -> Cow<'static, str> {
    match INTERNED_STRINGS.iter().find(|word| **word == text) {
        Some(word) => Cow::Borrowed(word),
        None => Cow::Owned(text.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::Row;

    /// A million rows must fit in memory alongside the cluster's tokens.
    #[test]
    fn row_size_stays_small() {
        assert!(size_of::<Row>() <= 256, "{}", size_of::<Row>());
    }
}
