//! Self-service token enrollment.

use super::rights;
use crate::decide::directory::user::{KnownUser, non_empty};
use crate::decide::enrollment::draft::{EnrolledToken, finish_enrollment, load_draft};
use crate::decide::enrollment::pending;
use crate::decide::enrollment::pending::EnrollmentOrigin;
use crate::decide::login::autoenroll::may_complete_enrollment;
use crate::decide::login::grant::Evidence;
use crate::decide::login::validate::UsedToken;
use crate::decide::policy_lookup::{PolicyTarget, value};
use crate::decide::prelude::*;
use crate::decide::rights::device_routes::ForwardTokens;
use crate::decide::selfservice::pin_rule::{can_choose_pin, set_first_pin, set_pin};
use crate::decide::selfservice::session::{LINK_MARK_KEY, SelfServiceAction, Session};
use crate::decide::stored::sessions::{self, IssuedSession, SessionKind};
use crate::decide::stored::tokens::change_token;
use crate::decide::tokens::losttoken::copy_pin;
use crate::policy::catalogue::Action;
use crate::policy::catalogue::selfservice::{
    ACTIVATE_OCRA2, ACTIVATE_QR2, DELETE, EDIT_EMAIL, EDIT_SMS, HMAC_HASHLIB, HMAC_OTPLEN, SET_OTP_PIN,
    TOTP_HASHLIB, TOTP_OTPLEN, TOTP_TIMESTEP,
};
use crate::record::SessionStage;
use crate::token::init::{Init, OcraParams, SeedSource};

#[derive(Clone, Debug)]
pub enum EnrollmentStep {
    /// `userservice/enroll`: the token is active immediately, unless its type or a policy says otherwise.
    Enroll(Box<Init>),
    /// Portal enrollment: the token becomes active on its first valid response and inherits the owner's existing PIN.
    Begin {
        params: Box<Init>,
        /// The tokens to delete once enrollment completes. The new one succeeds the first.
        replaces: Vec<String>,
    },
    /// Reissues the setup data for a pending token. Used by `userservice/fido2_activate_begin`, and when the user
    /// restarts an enrollment in the portal.
    Renew(Option<String>),
    /// `userservice/fido2_activate_finish`.
    Register {
        serial: Option<String>,
        attestation: Option<String>,
        /// The PIN of a token that is being set up.
        pin: Option<SecretText>,
    },
    /// `userservice/activateocratoken`.
    ActivateOcra {
        serial: Option<String>,
        /// The activation code displayed by the app.
        code: Option<SecretText>,
    },
}

impl SelfServiceAction for EnrollmentStep {
    type Reply = EnrolledToken;

    fn is_allowed_at(&self, stage: SessionStage) -> bool {
        stage == SessionStage::Invited && matches!(self, Self::Renew(_) | Self::Register { .. })
    }

    fn is_allowed_after_invitation(&self) -> bool {
        matches!(self, Self::Begin { params, .. } if params.requested_type() == Ok(TokenType::Tan))
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<EnrolledToken, Stop> {
        let enrolled = match self {
            Self::Enroll(params) => enroll(cx, session, params)?,
            Self::Begin { params, replaces } => begin(cx, session, params, replaces)?,
            Self::Renew(serial) => {
                let (serial, _) = pending_token(cx, session, serial.as_deref())?;
                if session.record.stage != SessionStage::Invited {
                    session.require_recent_mfa(cx)?;
                }
                pending::renew(cx, &session.user, &serial)?
            }
            Self::Register { serial, attestation, pin } => {
                let (serial, token) = pending_token(cx, session, serial.as_deref())?;
                session.authorize_completion(cx, &token)?;
                set_first_pin(cx, session, (&serial, &token), pin.as_ref())?;
                pending::register(
                    cx,
                    &session.user,
                    &serial,
                    required(attestation.as_deref(), "attestationResponse")?,
                )?;
                session.confirm(cx, &Evidence::Token(serial.clone()));
                EnrolledToken { serial, seed_text: None, otpauth_url: None, detail: Vec::new() }
            }
            Self::ActivateOcra { serial, code } => {
                activate_ocra(cx, session, serial.as_deref(), code.as_ref())?
            }
        };
        cx.audit.success = true;
        Ok(enrolled)
    }
}

/// Opens a portal session that can only enroll the link's token.
///
/// The link stays valid until the token is set up, because mail scanners submit forms. Each use voids the previous
/// one's session and seed.
#[derive(Clone, Copy, Debug)]
pub struct FollowLink;

impl SelfServiceAction for FollowLink {
    type Reply = (IssuedSession, EnrolledToken);

    fn is_allowed_at(&self, stage: SessionStage) -> bool {
        stage == SessionStage::Invited
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<Self::Reply, Stop> {
        let pending_token = session.tokens(cx)?.pop().filter(|_| session.kind == SessionKind::Link);
        let (serial, token) = pending_token.ok_or(Refusal::NoSession)?;
        // This link was obtained with only a password, so reject it if the user has since enrolled a second factor.
        if EnrollmentOrigin::Login.is_origin_of(&token) && !may_complete_enrollment(cx, &session.user)? {
            return Err(Refusal::NoSession.into());
        }
        UsedToken::record(cx, &serial, token.token_type);
        let enrolled = pending::renew(cx, &session.user, &serial)?;
        sessions::end_other_links(cx, &session.record.owner, &serial);
        cx.audit.success = true;
        Ok((session.issue_copy(cx, SessionKind::Portal), enrolled))
    }
}

/// Returns the token that this session is enrolling, or a passkey prepared for the user.
fn pending_token(
    cx: &mut Context<'_>,
    session: &Session,
    serial: Option<&str>,
) -> Result<(Serial, Arc<TokenV1>), Stop> {
    let (serial, token) = session.token(cx, serial)?;
    if !session.is_enrolling(&serial, &token) {
        session.require_permission(cx, &rights::enroll_action(TokenType::Fido2))?;
        if token.token_type != TokenType::Fido2
            || token.token_type.rules().pending_state(&token.info).is_none()
        {
            return Err(
                Refusal::MissingParameter("serial of a FIDO2 token that is not registered yet").into()
            );
        }
        session.require_recent_mfa(cx)?;
    }
    Ok((serial, token))
}

fn enroll(cx: &mut Context<'_>, session: &mut Session, params: &Init) -> Result<EnrolledToken, Stop> {
    let mut init = sanitize_params(cx, session, params)?;
    if params.pin.is_none() && session.is_permitted(cx, SET_OTP_PIN.name)? {
        return Err(Refusal::NotAllowed(text!(error_policy_settings_do_not)).into());
    }
    if let Some(serial) = non_empty(params.serial.as_deref()) {
        // Reject an existing serial, because re-enrolling could take over another user's token or bypass the delete
        // permission.
        // A removed token's serial stays in use while forward tokens point to it.
        let parsed = crate::token::serial::parse(serial)?;
        if cx.view.token(&parsed).is_some() || !ForwardTokens::default().to(cx, &parsed).is_empty() {
            return Err(Refusal::Conflict(text!(error_serial_serial_already_in, serial))
                .about("serial")
                .into());
        }
        init.serial = Some(serial.to_owned());
    }
    let enrolled = init.enroll_for_user(cx, &session.user)?;
    session.record.enrolling_token = Some(enrolled.serial.clone());
    if let Some(pin) = &params.pin {
        set_pin(cx, session, &enrolled.serial, pin)?;
    }
    Ok(enrolled)
}

fn begin(
    cx: &mut Context<'_>,
    session: &mut Session,
    params: &Init,
    replaces: &[String],
) -> Result<EnrolledToken, Stop> {
    let init = sanitize_params(cx, session, params)?;
    let token_type = init.requested_type()?;
    if let Some(right) = rights::activate_action(token_type) {
        session.require_permission(cx, right)?;
    }
    let mut others = session.tokens(cx)?;
    let is_recovery_codes = token_type == TokenType::Tan;
    if is_recovery_codes && !session.may_add_recovery_codes(cx) {
        return Err(Refusal::NoSession.into());
    }
    let mut old = Vec::new();
    if is_recovery_codes {
        old.extend(others.iter().find(|(_, token)| token.token_type == TokenType::Tan).cloned());
    } else {
        for serial in replaces {
            session.require_permission(cx, DELETE.name)?;
            old.push(session.token(cx, Some(serial))?);
        }
    }
    let old_serials: Vec<Serial> = old.iter().map(|(serial, _)| serial.clone()).collect();
    // Check the limits and the session's authority as if the old tokens had already been deleted.
    for serial in &old_serials {
        cx.view.delete(Key::Token(serial.clone()));
    }
    if let Some(first) = old_serials.first() {
        cx.intent = Intent::Replacement(first.clone());
        session.authorize_writes(cx, session.proof.clone())?;
    }
    let enrolled = init.enroll_for_user(cx, &session.user)?;
    let serial = &enrolled.serial;
    for (previous, token) in &old {
        cx.view.put(key::Token(previous.clone()), token.clone());
    }
    if let Some((_, token)) = old.first() {
        change_token(cx, serial, |new| {
            new.realms.clone_from(&token.realms);
            // The name of an SMS or email token may contain its old address.
            if init.description.is_none() && stored_address(&session.user, token.token_type).is_none() {
                new.description.clone_from(&token.description);
            }
        });
    }
    others.sort_by_key(|(_, token)| !token.active);
    let has_otp_pin =
        |token: &TokenV1| token.pin != Pin::Unset && !token.token_type.rules().profile().always_checks_pin;
    match old.iter().chain(&others).find(|(_, token)| has_otp_pin(token)) {
        Some((from, token)) => {
            let pin = copy_pin(cx, from, token, serial)?;
            change_token(cx, serial, |token| token.pin = pin);
        }
        None if can_choose_pin(cx, session)? => change_token(cx, serial, |token| token.pin = Pin::Unset),
        None => {}
    }
    pending::mark_pending(cx, serial, EnrollmentOrigin::Portal, &old_serials);
    if is_recovery_codes {
        if let Some(mark) = session.link_mark() {
            change_token(cx, serial, |token| token_info::set_text(&mut token.info, LINK_MARK_KEY, &mark));
        }
        pending::finish(cx, &session.user, serial)?;
        return Ok(enrolled);
    }
    session.record.enrolling_token = Some(serial.clone());
    // The first options did not exclude the old passkeys, so the old phone would have accepted them.
    if token_type == TokenType::Fido2 && old.iter().any(|(_, token)| token.active) {
        return pending::renew(cx, &session.user, serial);
    }
    Ok(enrolled)
}

/// Checks permissions and drops the parameters that users may not set, such as owner, realms, scope and state.
fn sanitize_params(cx: &mut Context<'_>, session: &Session, params: &Init) -> Result<Init, Stop> {
    required(params.token_type.as_deref(), "type")?;
    let (token_type, params) = (params.requested_type()?, params.clone());
    cx.audit.token_type = token_type.stored_name().into();
    session.require_permission(cx, &rights::enroll_action(token_type))?;
    session.require_recent_mfa(cx)?;
    pending::discard(cx, &session.user, &[EnrollmentOrigin::Portal, EnrollmentOrigin::Login]);
    let mut init = Init {
        token_type: params.token_type,
        prefix: params.prefix,
        seed: params.seed,
        otplen: params.otplen,
        hashlib: params.hashlib,
        time_step: params.time_step,
        description: params.description,
        device_pin: params.device_pin,
        ocra: params.ocra,
        forward_serial: params.forward_serial,
        yubico_id: params.yubico_id,
        phone: params.phone,
        email_address: params.email_address,
        remote: params.remote,
        radius: params.radius,
        ..Init::default()
    };
    if token_type == TokenType::Forward {
        session.token(cx, Some(required(init.forward_serial.as_deref(), "forward.serial")?))?;
    }
    if let Some((action, stored)) = stored_address(&session.user, token_type) {
        let given = if token_type == TokenType::Sms { &init.phone } else { &init.email_address };
        if given.as_deref().is_some_and(|given| given.trim() != stored)
            && value(cx, action, session.policy_subject())? == Some(0)
        {
            let text = text!(error_policy_settings_do_not_allow, name = action.name);
            return Err(Refusal::NotAllowed(text).into());
        }
        // Ignore a user-supplied seed, since anyone who knows the seed can compute the codes without the phone.
        init.seed = SeedSource::default();
    }
    apply_otp_policies(cx, session.policy_subject(), token_type, &mut init)?;
    Ok(init)
}

/// Applies the policies for OTP length, hash and time step. As in LinOTP, the policy values are enforced for TOTP
/// tokens but only serve as defaults for HOTP tokens.
fn apply_otp_policies(
    cx: &mut Context<'_>,
    target: PolicyTarget<'_>,
    token_type: TokenType,
    init: &mut Init,
) -> Result<(), Stop> {
    let mut number = |action: &Action<i64>, fallback: u32| {
        Ok::<_, Stop>(
            value(cx, action, target)?.and_then(|number| u32::try_from(number).ok()).unwrap_or(fallback),
        )
    };
    let hash = |number: u32| match number {
        2 => "sha256".to_owned(),
        3 => "sha512".to_owned(),
        _ => "sha1".to_owned(),
    };
    if token_type == TokenType::Hmac {
        init.otplen.get_or_insert(number(&HMAC_OTPLEN, 6)?);
        init.hashlib.get_or_insert(hash(number(&HMAC_HASHLIB, 1)?));
    } else if token_type == TokenType::Totp {
        init.otplen = Some(number(&TOTP_OTPLEN, 6)?);
        init.hashlib = Some(hash(number(&TOTP_HASHLIB, 1)?));
        init.time_step.get_or_insert(number(&TOTP_TIMESTEP, 30)?.into());
    }
    init.seed.generate |= init.seed.provided.is_none()
        && matches!(token_type, TokenType::Hmac | TokenType::Totp | TokenType::Motp);
    Ok(())
}

/// For SMS and email tokens, returns two values: the policy action that lets users choose an address, and the user's
/// stored address.
pub(super) fn stored_address(
    user: &KnownUser,
    token_type: TokenType,
) -> Option<(&'static Action<i64>, &str)> {
    let attribute = |name: &str| user.entry.attribute(name);
    if token_type == TokenType::Sms {
        return Some((&EDIT_SMS, attribute("mobile").or_else(|| attribute("phone")).unwrap_or_default()));
    }
    (token_type == TokenType::Email).then(|| (&EDIT_EMAIL, attribute("email").unwrap_or_default()))
}

fn activate_ocra(
    cx: &mut Context<'_>,
    session: &Session,
    serial: Option<&str>,
    code: Option<&SecretText>,
) -> Result<EnrolledToken, Stop> {
    if !session.is_permitted(cx, ACTIVATE_QR2.name)? {
        session.require_permission(cx, ACTIVATE_OCRA2.name)?;
    }
    let (serial, _) = session.token(cx, serial)?;
    let activation_code = Some(code.ok_or(Refusal::MissingParameter("activationcode"))?.clone());
    session.require_recent_mfa(cx)?;
    let init = Init { ocra: OcraParams { activation_code, ..OcraParams::default() }, ..Init::default() };
    let mut draft = load_draft(cx, TokenType::Ocra2, &serial)?;
    TokenType::Ocra2.rules().enroll(cx, &init, &mut draft)?;
    finish_enrollment(cx, draft)
}
