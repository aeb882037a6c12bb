//! `forward`: a token that delegates OTP checks to another token.
//!
//! [`crate::decide::login::attempt`] updates the target token during a login.

use tessera_texts::Text;

use crate::decide::rights::require_forward_target_permission;
use crate::decide::usage::limits::find_exceeded_limit;
use crate::record::token_info::FORWARD_SERIAL;
use crate::time::UnixMillis;
use crate::token::prelude::*;
use crate::token::{Attribute, ResyncUpdate};
use std::sync::Arc;

pub(super) struct Forward;

impl TokenRules for Forward {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            pin_triggers_challenge: true,
            ..Profile::new("forward", "forward", "LSFW", LoginModes::Both)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        let invalid = |problem: Text| Stop::from(Refusal::invalid(FORWARD_SERIAL, problem));
        let requested = request.forward_serial.as_deref().filter(|serial| !serial.is_empty());
        let serial = Serial::from(requested.ok_or(Refusal::MissingParameter(FORWARD_SERIAL))?);
        require_forward_target_permission(cx, &serial)?;
        let target = cx.view.token(&serial).ok_or_else(|| invalid(text!(error_there_no_token_with)))?;
        if target.token_type == TokenType::Forward {
            return Err(invalid(text!(error_target_must_not_another)));
        }
        draft.token.digits = target.digits;
        draft.token.info.insert(FORWARD_SERIAL.into(), InfoValue::Text(serial.as_str().into()));
        Ok(())
    }

    fn verify(&self, _: &Attempt<'_>) -> Result<Verification, TokenError> {
        Err(TokenError::Unusable("a forward token has no OTPs of its own"))
    }

    /// The forward token's counter only mirrors the target's.
    fn advance(&self, usage: &mut UsageV1, proof: Proof) {
        usage.next_counter = usage.next_counter.max(proof.counter.saturating_add(1));
    }

    /// Issues a challenge for the target token and adds that token's details.
    fn issue_challenge(&self, cx: &mut Context<'_>, trigger: &Trigger<'_>) -> Result<NewChallenge, Stop> {
        let Target { serial, token, .. } =
            find(cx, trigger.token)?.ok_or(TokenError::Unusable("not a forward token"))?;
        let rules = token.token_type.rules();
        let mut challenge =
            rules.issue_challenge(cx, &Trigger { serial: &serial, token: &token, ..*trigger })?;
        challenge.attributes.extend([
            ("linotp_forward_tokenserial", Attribute::Text(serial.to_string())),
            ("linotp_forward_tokentype", Attribute::Text(rules.profile().stored_name.to_owned())),
            ("linotp_forward_tokendescription", Attribute::Text(token.description.to_string())),
        ]);
        Ok(challenge)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Target {
    pub(crate) serial: Serial,
    pub(crate) token: Arc<TokenV1>,
    pub(crate) usage: Arc<UsageV1>,
    /// How to update the resync state if the OTP is rejected.
    pub(crate) resync: ResyncUpdate,
}

impl Target {
    /// Returns true if the target has expired, or has been used as often as it may be.
    pub(crate) fn has_reached_limit(&self, now: UnixMillis) -> bool {
        !matches!(find_exceeded_limit(&self.token, &self.usage, now), Ok(None))
    }
}

/// Returns a forward token's target, or `None` for other token types. Fails if the target does not exist.
pub(crate) fn find(cx: &mut Context<'_>, token: &TokenV1) -> Result<Option<Target>, TokenError> {
    if token.token_type != TokenType::Forward {
        return Ok(None);
    }
    let missing = TokenError::Unusable("the target token does not exist");
    let serial = token_info::text(&token.info, FORWARD_SERIAL).map(Serial::from).ok_or(missing)?;
    let token = cx.view.token(&serial).ok_or(missing)?;
    if token.token_type == TokenType::Forward {
        return Err(TokenError::Unusable("the target token is itself a forward token"));
    }
    if !token.active && token.info.contains_key(token_info::LOST) {
        return Err(TokenError::Unusable("the target token was reported lost"));
    }
    let usage = cx.view.usage(&serial);
    Ok(Some(Target { serial, token, usage, resync: ResyncUpdate::Keep }))
}
