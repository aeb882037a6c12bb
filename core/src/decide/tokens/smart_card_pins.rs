//! Smart card PINs of the eToken NG-OTP, a combined smart card and OTP device.
//!
//! The PINs unlock the card and are unrelated to OTPs. They are stored with the token because the operator who
//! initializes the cards cannot remember hundreds of them. The record has one device PIN field, so both are encrypted
//! as a single string.

use crate::decide::pin::store_device_pin;
use crate::decide::prelude::*;
use crate::secret::Sealed;
use crate::token::init::CardPins;

/// Separates the two PINs. A PIN cannot contain this character.
const SEPARATOR: char = '\n';

impl CardPins {
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.user.is_none() && self.security_officer_pin.is_none()
    }

    /// Joins both PINs into one string for encryption.
    pub(crate) fn to_text(&self) -> SecretText {
        let text = |pin: &Option<SecretText>| {
            pin.as_ref().map_or_else(String::new, |pin| pin.expose().replace(SEPARATOR, ""))
        };
        SecretText::new(format!("{}{SEPARATOR}{}", text(&self.user), text(&self.security_officer_pin)))
    }

    fn split(text: &str) -> Self {
        let (user, officer) = text.split_once(SEPARATOR).unwrap_or((text, ""));
        let pin = |text: &str| (!text.is_empty()).then(|| SecretText::from(text));
        Self { user: pin(user), security_officer_pin: pin(officer) }
    }

    /// Replaces the given PINs and keeps the others.
    pub(crate) fn store(
        self,
        cx: &mut Context<'_>,
        serial: &Serial,
        token: &TokenV1,
    ) -> Result<Sealed, Stop> {
        let stored = Self::decrypt(cx, serial, token)?;
        let all = Self {
            user: self.user.or(stored.user),
            security_officer_pin: self.security_officer_pin.or(stored.security_officer_pin),
        };
        Ok(store_device_pin(cx, serial, &all.to_text())?)
    }

    /// Decrypts the PINs stored with a token.
    pub fn decrypt(cx: &Context<'_>, serial: &Serial, token: &TokenV1) -> Result<Self, Stop> {
        let Some(sealed) = &token.user_pin else { return Ok(Self::default()) };
        let opened = cx.facts.keyring.open(Purpose::UserPin, serial.as_str(), sealed)?;
        Ok(Self::split(&String::from_utf8_lossy(&opened)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pins_round_trip() {
        for (user, officer) in [("1234", "987654"), ("1234", ""), ("", "987654"), ("", "")] {
            let pin = |text: &str| (!text.is_empty()).then(|| SecretText::from(text));
            let pins = CardPins { user: pin(user), security_officer_pin: pin(officer) };
            assert_eq!(CardPins::split(pins.to_text().expose()), pins);
        }
        let with_newline = CardPins { user: Some(SecretText::from("12\n34")), security_officer_pin: None };
        assert_eq!(CardPins::split(with_newline.to_text().expose()).user, Some(SecretText::from("1234")));
    }
}
