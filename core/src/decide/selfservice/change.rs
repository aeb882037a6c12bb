//! Changes that users make to their own tokens.

use std::collections::BTreeSet;

use crate::context::Context;
use crate::decide::directory::user::UserParams;
use crate::decide::messages::notice::{News, announce};
use crate::decide::pin::store_device_pin;
use crate::decide::rights::selection::note_serials;
use crate::decide::selfservice::pin_rule::set_pin;
use crate::decide::selfservice::session::{Errand, Session};
use crate::decide::stored::tokens::{change_token, clear_failures, remove_token};
use crate::decide::tokens::enroll::cut;
use crate::decide::tokens::enrollment_policies::{TokenPlace, limit_realms};
use crate::decide::tokens::first_code::is_awaited;
use crate::decide::tokens::lifecycle::hashed_pin;
use crate::decide::tokens::resync::Resync;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::selfservice::{
    DELETE, DISABLE, ENABLE, RESET, RESYNC, SET_DESCRIPTION, SET_MOTP_PIN, SET_OTP_PIN, UNASSIGN,
};
use crate::record::{Stage, TokenType, TokenV1};
use crate::secret::SecretText;
use crate::user::Serial;

/// Changes one of the user's tokens. Replies false only if a resync did not find the two codes.
#[derive(Clone, Debug)]
pub struct ChangeToken {
    /// Not needed for changes that apply to all tokens.
    pub serial: Option<String>,
    pub change: Change,
}

/// A change to a token. `None` means that the parameter was missing.
#[derive(Clone, Debug)]
pub enum Change {
    Enable,
    Disable,
    /// Disables a lost device and ends all other sessions, since the device may be signed in.
    Block,
    Delete,
    /// Resets the fail counter.
    Reset,
    /// Unassigns the token, and sets or clears its PIN.
    Unassign(Option<SecretText>),
    /// Sets the token's PIN.
    Pin(Option<SecretText>),
    /// Sets the PIN of all tokens.
    PinOfAll(SecretText),
    /// Sets the PIN that is typed into an mOTP app.
    DevicePin(Option<SecretText>),
    Describe(Option<String>),
    /// Resynchronizes the token from two consecutive codes.
    Resync(Option<SecretText>, Option<SecretText>),
    /// Resynchronizes whichever token matches, and unlocks it if permitted. Allowed after the password step, because an
    /// out-of-sync token cannot complete a sign-in.
    Mend(SecretText, SecretText),
}

impl Change {
    /// Returns the required permission, whether a recent second factor is required, and the notification to send.
    ///
    /// Blocking a lost phone needs no second factor. Unlocking does, or the password alone would allow unlimited
    /// guesses.
    const fn terms(&self) -> (&'static str, bool, Option<News>) {
        match self {
            Self::Enable => (ENABLE.name, true, Some(News::Enabled)),
            Self::Disable | Self::Block => (DISABLE.name, false, Some(News::Disabled)),
            Self::Delete => (DELETE.name, true, Some(News::Removed)),
            Self::Reset => (RESET.name, true, None),
            Self::Unassign(_) => (UNASSIGN.name, true, Some(News::Removed)),
            Self::Pin(_) | Self::PinOfAll(_) => (SET_OTP_PIN.name, true, Some(News::Pin)),
            Self::DevicePin(_) => (SET_MOTP_PIN.name, true, Some(News::Pin)),
            Self::Describe(_) => (SET_DESCRIPTION.name, false, None),
            Self::Resync(..) | Self::Mend(..) => (RESYNC.name, false, None),
        }
    }
}

impl Errand for ChangeToken {
    type Reply = bool;

    fn admits(&self, stage: Stage) -> bool {
        stage == Stage::Password && matches!(self.change, Change::Mend(..))
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<bool, Stop> {
        let (right, wants_factor, news) = self.change.terms();
        cx.audit.serial = self.serial.as_deref().unwrap_or_default().into();
        session.require(cx, right)?;
        let tokens = match matches!(self.change, Change::PinOfAll(_) | Change::Mend(..)) {
            true => session.tokens(cx)?,
            false => vec![session.token(cx, self.serial.as_deref())?],
        };
        if wants_factor {
            session.require_fresh(cx)?;
        }
        let mut changed = Vec::new();
        for (serial, token) in tokens {
            if self.apply(cx, session, &serial, &token)? {
                changed.push((cx.view.token(&serial) != Some(token), serial));
            }
        }
        if self.serial.is_none() {
            note_serials(cx, &changed.iter().map(|(_, serial)| serial.clone()).collect::<Vec<_>>());
        }
        if let (Some(news), Some((_, serial))) =
            (news, changed.iter().find(|(is_different, _)| *is_different))
        {
            announce(cx, &session.user, news, serial)?;
        }
        cx.audit.success = !changed.is_empty();
        Ok(cx.audit.success)
    }
}

impl ChangeToken {
    fn apply(
        &self,
        cx: &mut Context<'_>,
        session: &Session,
        serial: &Serial,
        token: &TokenV1,
    ) -> Result<bool, Stop> {
        match &self.change {
            Change::Enable => enable(cx, session, serial, token)?,
            Change::Disable => change_token(cx, serial, |token| token.active = false),
            Change::Block => {
                change_token(cx, serial, |token| token.active = false);
                session.end_others(cx);
                cx.note("reported as lost");
            }
            Change::Delete => remove_token(cx, serial),
            Change::Reset => clear_failures(cx, serial),
            Change::Unassign(pin) => {
                let pin = pin.as_ref().map(|pin| hashed_pin(cx, pin)).transpose()?;
                change_token(cx, serial, |token| (token.owner, token.pin) = (None, pin.unwrap_or_default()));
                clear_failures(cx, serial);
            }
            Change::Pin(pin) => set_pin(cx, session, serial, given(pin.as_ref(), "userpin")?)?,
            // This token's PIN is a complete credential, so it must not be set to the PIN that accompanies OTPs.
            Change::PinOfAll(_) if token.token_type.rules().profile().always_checks_pin => return Ok(false),
            Change::PinOfAll(pin) => set_pin(cx, session, serial, pin)?,
            Change::DevicePin(_) if token.token_type != TokenType::Motp => {
                return Err(Refusal::Unsupported {
                    operation: "setmpin",
                    token_type: token.token_type.name(),
                }
                .into());
            }
            Change::DevicePin(pin) => {
                let sealed = store_device_pin(cx, serial, given(pin.as_ref(), "pin")?)?;
                change_token(cx, serial, |token| token.user_pin = Some(sealed));
            }
            Change::Describe(text) => {
                let text = cut(given(text.as_ref(), "description")?);
                change_token(cx, serial, |token| token.description = text);
            }
            Change::Resync(first, second) => {
                return resync(cx, serial, given(first.as_ref(), "otp1")?, given(second.as_ref(), "otp2")?);
            }
            Change::Mend(first, second) => {
                if !token.active || !resync(cx, serial, first, second)? {
                    return Ok(false);
                }
                if session.may(cx, RESET.name)? {
                    clear_failures(cx, serial);
                }
            }
        }
        Ok(true)
    }
}

fn given<T>(value: Option<T>, name: &'static str) -> Result<T, Refusal> {
    value.ok_or(Refusal::MissingParameter(name))
}

fn enable(cx: &mut Context<'_>, session: &Session, serial: &Serial, token: &TokenV1) -> Result<(), Stop> {
    if token.active {
        return Ok(());
    }
    if is_awaited(&token.info) || token.token_type.rules().unfinished(&token.info).is_some() {
        return Err(
            Refusal::Other(format!("token {serial} cannot be enabled until its enrollment is complete")).into()
        );
    }
    let place = TokenPlace::of(cx, Some(&session.user), &UserParams::default());
    limit_realms(cx, &place, &BTreeSet::from([serial.clone()]), &token.realms)?;
    change_token(cx, serial, |token| token.active = true);
    Ok(())
}

fn resync(
    cx: &mut Context<'_>,
    serial: &Serial,
    first: &SecretText,
    second: &SecretText,
) -> Result<bool, Stop> {
    Resync { otp1: first.clone(), otp2: second.clone(), ..Resync::default() }.of_token(cx, serial)
}
