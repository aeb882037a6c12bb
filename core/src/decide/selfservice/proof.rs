//! Builds a session's proof from what the user has shown.

use crate::decide::directory::user::KnownUser;
use crate::decide::enrollment::passkey_standing;
use crate::decide::login::grant::Evidence;
use crate::decide::login::spent_tokens::is_rollout_token;
use crate::decide::login::without_pin::effective_token;
use crate::decide::person::administrator::is_self_enrolled;
use crate::decide::person::factor::replaced_methods;
use crate::decide::prelude::*;
use crate::decide::stored::session_check::password_version;
use crate::record::{SessionProofV1, ShownFactorV1, TrustLevel};

/// Token info keys that let a token expire.
const LIMIT_KEYS: [&str; 2] = ["validity_period_end", "count_auth_success_max"];

/// Returns the proof of a correct password, and of the second factor that came with it.
pub(crate) fn of_password(
    cx: &mut Context<'_>,
    user: &KnownUser,
    evidence: Option<&Evidence>,
) -> Result<SessionProofV1, Stop> {
    let factor = evidence.and_then(|evidence| factor(cx, user, evidence));
    Ok(SessionProofV1 { has_password: true, password_version: password_version(cx, &user.owner)?, factor })
}

/// Returns the proof of a passkey that was shown alone.
pub(crate) fn of_passkey(
    cx: &mut Context<'_>,
    user: &KnownUser,
    serial: &Serial,
) -> Result<SessionProofV1, Stop> {
    let proof = of_password(cx, user, Some(&Evidence::Token(serial.clone())))?;
    let state = cx.view.untracked_state();
    let has_password =
        cx.view.token(serial).is_some_and(|token| passkey_standing::has_standing(state, serial, &token));
    Ok(SessionProofV1 { has_password, ..proof })
}

pub(super) fn factor(cx: &mut Context<'_>, user: &KnownUser, evidence: &Evidence) -> Option<ShownFactorV1> {
    let serial = match evidence {
        Evidence::Token(serial) => Some(serial),
        Evidence::Upstream(copy) => copy.as_ref(),
        Evidence::Password | Evidence::Exemption => return None,
    };
    let Some((serial, token)) = serial.and_then(|serial| Some((serial, cx.view.token(serial)?))) else {
        let realms = vec![user.realm.clone()];
        return Some(ShownFactorV1 { realms, is_self_enrolled: true, ..ShownFactorV1::default() });
    };
    let mut methods = replaced_methods(&token);
    methods.push(effective_token(cx, &token).token_type);
    let expires = LIMIT_KEYS.into_iter().any(|key| token_info::limit(&token.info, key) != Ok(None));
    Some(ShownFactorV1 {
        serial: Some(serial.clone()),
        methods,
        realms: token.realms.clone(),
        level: TrustLevel::OwnRealms,
        is_self_enrolled: is_self_enrolled(cx, serial),
        is_temporary: expires || is_rollout_token(&token),
    })
}
