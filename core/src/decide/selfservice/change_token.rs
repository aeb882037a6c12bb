//! Changes that users make to their own tokens.

use crate::decide::enrollment::policies::{EnrollmentScope, check_realm_limits};
use crate::decide::person::factor::is_unverified;
use crate::decide::pin::{store_device_pin, store_pin};
use crate::decide::prelude::*;
use crate::decide::protection::{self, unfamiliar};
use crate::decide::rights::token_selection::audit_serials;
use crate::decide::selfservice::pin_rule::set_pin;
use crate::decide::selfservice::session::{SelfServiceAction, Session};
use crate::decide::stored::tokens::{change_token, clear_failures, remove_token};
use crate::decide::tokens::enroll::truncate_description;
use crate::decide::tokens::lost_device;
use crate::decide::tokens::resync::Resync;
use crate::decide::tokens::undo_journal;
use crate::decide::usage::lockout;
use crate::policy::catalogue::selfservice::{
    DELETE, DISABLE, ENABLE, RESET, RESYNC, SET_DESCRIPTION, SET_MOTP_PIN, SET_OTP_PIN, UNASSIGN,
};
use crate::record::SessionStage;

/// Changes one of the user's tokens. The reply is false only if the two OTPs given for a resync do not match the token.
#[derive(Clone, Debug)]
pub struct ChangeToken {
    /// The serial of the token to change. Not needed for changes that apply to all tokens.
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
    Reset,
    /// Unassigns the token, and sets or clears its PIN.
    Unassign(Option<SecretText>),
    Pin(Option<SecretText>),
    AllPins(SecretText),
    /// Sets the PIN that is typed into an mOTP app.
    DevicePin(Option<SecretText>),
    Description(Option<String>),
    /// Resynchronizes the token from two consecutive codes.
    Resync(Option<SecretText>, Option<SecretText>),
    /// Resynchronizes whichever token matches, and unlocks it if permitted. This is allowed once the user has passed
    /// the password step, because an out-of-sync token cannot complete a sign-in.
    ResyncAnyToken(SecretText, SecretText),
}

impl Change {
    /// Returns the required permission and whether a recent second factor is required.
    ///
    /// Blocking a lost phone needs no second factor. Unlocking a token does, because an attacker who knows the password
    /// could otherwise keep unlocking it and guessing codes.
    const fn requirements(&self) -> (&'static str, bool) {
        match self {
            Self::Enable => (ENABLE.name, true),
            Self::Disable | Self::Block => (DISABLE.name, false),
            Self::Delete => (DELETE.name, true),
            Self::Reset => (RESET.name, true),
            Self::Unassign(_) => (UNASSIGN.name, true),
            Self::Pin(_) | Self::AllPins(_) => (SET_OTP_PIN.name, true),
            Self::DevicePin(_) => (SET_MOTP_PIN.name, true),
            Self::Description(_) => (SET_DESCRIPTION.name, false),
            Self::Resync(..) | Self::ResyncAnyToken(..) => (RESYNC.name, false),
        }
    }
}

impl SelfServiceAction for ChangeToken {
    type Reply = bool;

    fn is_allowed_at(&self, stage: SessionStage) -> bool {
        stage == SessionStage::Password && matches!(self.change, Change::ResyncAnyToken(..))
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<bool, Stop> {
        let (right, needs_factor) = self.change.requirements();
        cx.audit.serial = self.serial.as_deref().unwrap_or_default().into();
        session.require_permission(cx, right)?;
        let tokens = match matches!(self.change, Change::AllPins(_) | Change::ResyncAnyToken(..)) {
            true => session.tokens(cx)?,
            false => vec![session.token(cx, self.serial.as_deref())?],
        };
        if needs_factor {
            session.require_recent_mfa(cx)?;
        }
        if matches!(self.change, Change::Delete | Change::Unassign(_)) {
            cx.intent = Intent::Removal;
        }
        let mut changed = Vec::new();
        for (serial, token) in tokens {
            if self.apply(cx, session, &serial, &token)? {
                changed.push(serial);
            }
        }
        if self.serial.is_none() {
            audit_serials(cx, &changed);
        }
        cx.audit.success = !changed.is_empty();
        Ok(cx.audit.success)
    }
}

/// Blocks all the tokens that were on a lost device, or none if one of them is refused.
#[derive(Clone, Debug)]
pub struct BlockTokens(pub Vec<String>);

impl SelfServiceAction for BlockTokens {
    type Reply = ();

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<(), Stop> {
        session.require_permission(cx, DISABLE.name)?;
        require_param(self.0.first(), "serial")?;
        let mut serials = Vec::new();
        for serial in &self.0 {
            serials.push(session.token(cx, Some(serial))?.0);
        }
        block(cx, session, &serials)?;
        audit_serials(cx, &serials);
        cx.audit.success = true;
        Ok(())
    }
}

fn block(cx: &mut Context<'_>, session: &Session, serials: &[Serial]) -> Result<(), Stop> {
    lost_device::revoke_device(cx, serials)?;
    session.end_other_sessions(cx);
    cx.note("reported as lost");
    Ok(())
}

/// A resync needs only the password and can unlock the token, so from an unfamiliar network it counts as a guess.
fn resync_within_limit(
    cx: &mut Context<'_>,
    session: &Session,
    (serial, token): (&Serial, &TokenV1),
    first: &SecretText,
    second: &SecretText,
) -> Result<bool, Stop> {
    let auth = session.auth_context(cx);
    if !protection::admit(cx, auth, token.owner.as_ref()) {
        return Ok(false);
    }
    if lockout::reject_if_unfamiliar(cx, auth.user, (serial, token))? {
        cx.note(&format!("{serial}: {}", FailureReason::UnfamiliarNetwork.sentence()));
        return Ok(false);
    }
    let resync = Resync { otp1: first.clone(), otp2: second.clone(), ..Resync::default() };
    let is_match = resync.resync_token(cx, serial)?;
    if !is_match && unfamiliar::applies(cx, token) {
        lockout::record_unfamiliar_failure(cx, auth.user, (serial, token))?;
    }
    Ok(is_match)
}

fn disable(cx: &mut Context<'_>, serial: &Serial) {
    change_token(cx, serial, |token| token.active = false);
    // An administrator may already have disabled the token. Undoing that must not enable it now.
    undo_journal::supersede(cx, serial);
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
            Change::Disable => disable(cx, serial),
            Change::Block => block(cx, session, std::slice::from_ref(serial))?,
            Change::Delete => {
                remove_token(cx, serial);
                undo_journal::record_removal_by_owner(cx, token);
            }
            Change::Reset => {
                session.authorize_unlock(cx, (serial, token))?;
                clear_failures(cx, serial);
            }
            Change::Unassign(pin) => {
                let pin = pin.as_ref().map(|pin| store_pin(cx, serial, pin.expose(), false)).transpose()?;
                change_token(cx, serial, |token| (token.owner, token.pin) = (None, pin.unwrap_or_default()));
                clear_failures(cx, serial);
            }
            Change::Pin(pin) => set_pin(cx, session, serial, require_param(pin.as_ref(), "userpin")?)?,
            // Skip tokens whose PIN alone is enough to log in. They must not share a PIN with the OTP tokens.
            Change::AllPins(_) if token.token_type.rules().profile().always_checks_pin => return Ok(false),
            Change::AllPins(pin) => set_pin(cx, session, serial, pin)?,
            Change::DevicePin(_) if token.token_type != TokenType::Motp => {
                return Err(Refusal::Unsupported {
                    operation: "setmpin",
                    token_type: token.token_type.name(),
                }
                .into());
            }
            Change::DevicePin(pin) => {
                let sealed = store_device_pin(cx, serial, require_param(pin.as_ref(), "pin")?)?;
                change_token(cx, serial, |token| token.user_pin = Some(sealed));
            }
            Change::Description(text) => {
                let text = truncate_description(require_param(text.as_ref(), "description")?);
                change_token(cx, serial, |token| token.description = text);
            }
            Change::Resync(first, second) => {
                return resync_within_limit(
                    cx,
                    session,
                    (serial, token),
                    require_param(first.as_ref(), "otp1")?,
                    require_param(second.as_ref(), "otp2")?,
                );
            }
            Change::ResyncAnyToken(first, second) => {
                if !token.active || !resync_within_limit(cx, session, (serial, token), first, second)? {
                    return Ok(false);
                }
                if session.is_permitted(cx, RESET.name)? {
                    clear_failures(cx, serial);
                }
            }
        }
        Ok(true)
    }
}

fn require_param<T>(value: Option<T>, name: &'static str) -> Result<T, Refusal> {
    value.ok_or(Refusal::MissingParameter(name))
}

fn enable(cx: &mut Context<'_>, session: &Session, serial: &Serial, token: &TokenV1) -> Result<(), Stop> {
    if token.active {
        return Ok(());
    }
    if is_unverified(&token.info) || token.token_type.rules().pending_state(&token.info).is_some() {
        return Err(Refusal::Conflict(text!(error_token_serial_cannot_enabled, serial)).into());
    }
    let scope = EnrollmentScope::for_user(&session.user);
    check_realm_limits(cx, &scope, &BTreeSet::from([serial.clone()]), &token.realms)?;
    change_token(cx, serial, |token| token.active = true);
    Ok(())
}
