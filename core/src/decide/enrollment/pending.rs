//! Pending tokens, which their owners are setting up in the portal, through a link or during a login.
//!
//! Like any token that awaits verification, a pending token is disabled until its first valid response. In addition, a
//! new enrollment replaces an abandoned one, and the finished token may replace an older token.

use super::draft::load_draft;
use crate::algo::seed;
use crate::audit::REPLACES_TOKEN;
use crate::decide::directory::user::{KnownUser, tokens_of};
use crate::decide::enrollment::draft::{EnrolledToken, finish_enrollment};
use crate::decide::enrollment::policies::{EnrollmentScope, app_labels, check_realm_limits};
use crate::decide::person::factor::is_unverified;
use crate::decide::prelude::*;
use crate::decide::stored::sessions;
use crate::decide::stored::tokens::{change_token, remove_token};
use crate::named_enum;
use crate::record::{InfoValue, SessionStage, UNVERIFIED_KEY};
use crate::token::init::Init;
use crate::token::seed_text;

/// Tessera-specific token info keys that record the enrollment's origin and the token it replaces.
const ORIGIN_KEY: &str = "begun_by";
const REPLACES_KEY: &str = "replaces";
/// The other tokens on the replaced device, one per line.
const ALSO_REPLACES_KEY: &str = "also_replaces";
/// Token info keys with this prefix are dropped when the enrollment is complete.
pub(crate) const INVITED_BY_PREFIX: &str = "enrollment_invited_by";
/// Marks a pending token whose setup can only be completed while its owner has no other token.
const FIRST_FACTOR_KEY: &str = "first_factor_only";
/// LinOTP's token info key for the challenge lifetime.
const VALIDITY_KEY: &str = "challenge_validity_time";
/// Time allowed for setting up a token, long enough to install an app.
const SETUP_TIMEOUT_SECONDS: i64 = 600;

named_enum! {
    /// Where an enrollment was started. Used to select which pending enrollments to discard.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) enum EnrollmentOrigin {
        Portal = "portal",
        Login = "login",
        Administrator = "administrator",
    }
}

impl EnrollmentOrigin {
    pub(crate) fn is_origin_of(self, token: &TokenV1) -> bool {
        is_pending(token) && token_info::text(&token.info, ORIGIN_KEY) == Some(self.name())
    }
}

/// Returns true if the token's owner has yet to finish setting it up.
pub(crate) fn is_pending(token: &TokenV1) -> bool {
    is_unverified(&token.info) && token.info.contains_key(ORIGIN_KEY)
}

/// Returns the committed token if it belongs to an invitation that can still be accepted. Records no reads.
pub(crate) fn open_invitation(cx: &Context<'_>, serial: &Serial) -> Option<Arc<TokenV1>> {
    open_invitation_with_expiry(cx, serial).map(|(token, _)| token)
}

pub(crate) fn open_invitation_with_expiry(
    cx: &Context<'_>,
    serial: &Serial,
) -> Option<(Arc<TokenV1>, UnixMillis)> {
    let state = cx.view.untracked_state();
    let token = state.stored_token(serial)?;
    let owner = token.owner.as_ref().filter(|_| EnrollmentOrigin::Administrator.is_origin_of(&token))?;
    let (_, keys) = state.index(&IndexKey::SessionsOfOwner(owner.clone()));
    let expiry = keys.iter().find_map(|key| {
        let Record::Session(link) = state.stored(key)? else { return None };
        (link.enrolling_token.as_ref() == Some(serial) && cx.facts.now < link.expires_at)
            .then_some(link.expires_at)
    })?;
    Some((token, expiry))
}

/// Removes a user's unfinished enrollments with the given origins, along with their enrollment links.
pub(crate) fn discard(cx: &mut Context<'_>, user: &KnownUser, origins: &[EnrollmentOrigin]) {
    let is_affected = |token: Arc<TokenV1>| origins.iter().any(|origin| origin.is_origin_of(&token));
    for serial in tokens_of(cx, user) {
        if cx.view.token(&serial).is_some_and(is_affected) {
            remove_token(cx, &serial);
            sessions::end_other_links(cx, &user.owner, &serial);
        }
    }
}

/// Keeps a pending token's links valid when it moves to the same user ID in another resolver. With a different ID, the
/// recipient may not be the new owner. Call this before moving the token.
pub(crate) fn move_links(cx: &mut Context<'_>, serial: &Serial, to: &Owner) {
    let token = cx.view.token(serial).filter(|token| is_pending(token));
    let Some(owner) =
        token.as_ref().and_then(|token| token.owner.as_ref()).filter(|owner| owner.user_id == to.user_id)
    else {
        return;
    };
    for (key, mut link) in sessions::list_by_owner(cx, owner) {
        if link.stage == SessionStage::Invited && link.enrolling_token.as_ref() == Some(serial) {
            Arc::make_mut(&mut link).owner = to.clone();
            cx.view.put(key, Record::Session(link));
        }
    }
}

pub(crate) fn mark_pending(
    cx: &mut Context<'_>,
    serial: &Serial,
    origin: EnrollmentOrigin,
    replaces: &[Serial],
) {
    change_token(cx, serial, |token| {
        require_verification(token);
        token.info.insert(ORIGIN_KEY.into(), InfoValue::Text(origin.name().into()));
        token.info.insert(VALIDITY_KEY.into(), InfoValue::Integer(SETUP_TIMEOUT_SECONDS));
        let Some((first, others)) = replaces.split_first() else { return };
        token.info.insert(REPLACES_KEY.into(), InfoValue::Text(first.as_str().into()));
        if !others.is_empty() {
            let lines = others.iter().map(Serial::as_str).collect::<Vec<_>>().join("\n");
            token.info.insert(ALSO_REPLACES_KEY.into(), InfoValue::Text(lines.into()));
        }
    });
}

/// Returns the tokens that are removed when this one is finished.
pub(crate) fn replaced_tokens(token: &TokenV1) -> Vec<Serial> {
    let others = token_info::text(&token.info, ALSO_REPLACES_KEY).unwrap_or_default().lines();
    token_info::text(&token.info, REPLACES_KEY).into_iter().chain(others).map(Serial::from).collect()
}

/// Lets a pending token be activated only if it is its owner's first token. A bulk invitation can sit in a mailbox for
/// weeks, and must not offer a way around a token that the user has obtained in the meantime.
pub(crate) fn restrict_to_first_factor(cx: &mut Context<'_>, serial: &Serial) {
    change_token(cx, serial, |token| {
        token.info.insert(FIRST_FACTOR_KEY.into(), InfoValue::Integer(1));
    });
}

pub(crate) fn is_first_factor_only(token: &TokenV1) -> bool {
    is_pending(token) && token.info.contains_key(FIRST_FACTOR_KEY)
}

/// Activates a token whose device has been verified, and removes the tokens that it replaces.
pub(crate) fn finish(cx: &mut Context<'_>, user: &KnownUser, serial: &Serial) -> Result<(), Stop> {
    let Some(token) = cx.view.token(serial) else { return Ok(()) };
    for old in replaced_tokens(&token) {
        if tokens_of(cx, user).contains(&old) {
            remove_token(cx, &old);
            cx.note(&format!("{REPLACES_TOKEN} {old}"));
        }
    }
    let policy_scope = EnrollmentScope::for_user(user);
    check_realm_limits(cx, &policy_scope, &BTreeSet::from([serial.clone()]), &token.realms)?;
    if is_pending(&token) {
        sessions::end_other_links(cx, &user.owner, serial);
    }
    change_token(cx, serial, |token| {
        if is_pending(token) {
            token.info.retain(|key, _| {
                ![ORIGIN_KEY, REPLACES_KEY, ALSO_REPLACES_KEY, FIRST_FACTOR_KEY, VALIDITY_KEY]
                    .contains(&&**key)
                    && !key.starts_with(INVITED_BY_PREFIX)
            });
        }
        activate(token);
    });
    Ok(())
}

/// Issues a new seed or registration challenge for a pending token, invalidating the previous one.
pub(crate) fn renew(cx: &mut Context<'_>, user: &KnownUser, serial: &Serial) -> Result<EnrolledToken, Stop> {
    let token = cx.view.token(serial).ok_or_else(|| Refusal::UnknownSerial(serial.to_string()))?;
    let mut draft = load_draft(cx, token.token_type, serial)?;
    let policy_scope = EnrollmentScope::for_user(user);
    (draft.issuer, draft.account) = app_labels(cx, &policy_scope, serial, &token.description)?;
    if matches!(token.token_type, TokenType::Totp | TokenType::Hmac) {
        let digits = seed_text(cx.facts.keyring, serial, &token)?.len();
        draft.set_and_reveal_seed(seed::generate(&mut cx.random, digits / 2));
    } else {
        token.token_type.rules().enroll(cx, &Init::default(), &mut draft)?;
    }
    finish_enrollment(cx, draft)
}

/// Registers a passkey created by the browser and activates the token.
pub(crate) fn register(
    cx: &mut Context<'_>,
    user: &KnownUser,
    serial: &Serial,
    credential: &str,
) -> Result<(), Stop> {
    let request = Init { attestation: Some(credential.to_owned()), ..Init::default() };
    let mut draft = load_draft(cx, TokenType::Fido2, serial)?;
    TokenType::Fido2.rules().enroll(cx, &request, &mut draft)?;
    finish_enrollment(cx, draft)?;
    finish(cx, user, serial)
}

/// Disables a new token until its first valid OTP is entered.
pub(crate) fn require_verification(token: &mut TokenV1) {
    token.active = false;
    token.info.insert(UNVERIFIED_KEY.into(), InfoValue::Text("awaited".into()));
}

/// Activates a token after verification, or when an administrator enables it.
pub(crate) fn activate(token: &mut TokenV1) {
    token.active = true;
    token.info.remove(UNVERIFIED_KEY);
}
