//! Enrolls an app or passkey during login. The challenge carries the setup data, or says that a link was sent.

use std::collections::BTreeMap;

use tessera_texts::text;

use crate::audit::reason::FailureReason;
use crate::context::Context;
use crate::decide::auth_context::{AuthContext, LoginSource};
use crate::decide::challenge;
use crate::decide::challenge::TokenToChallenge;
use crate::decide::challenge::origin::{self, Responder};
use crate::decide::directory::user::{KnownUser, tokens_of};
use crate::decide::enrollment::draft::EnrolledToken;
use crate::decide::enrollment::link::create_link;
use crate::decide::enrollment::pending;
use crate::decide::enrollment::pending::EnrollmentOrigin;
use crate::decide::login::attempt::append_audit_detail;
use crate::decide::login::verdict::{UsedToken, Verdict};
use crate::decide::login::without_pin;
use crate::decide::messages::notifications::compose_link_email;
use crate::decide::messages::outbox::{DeliveryMode, PreparedMessage, enqueue};
use crate::decide::policy_lookup::{PolicyTarget, is_on};
use crate::decide::stored::message_quota::{Quota, QuotaKind};
use crate::decide::stored::sessions;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::enrollment::AUTOENROLLMENT_LINK;
use crate::record::TokenType;
use crate::secret::SecretText;
use crate::settings::branding::mail::MailKind;
use crate::token::init::{EnrollmentDetail, Init};
use crate::token::{Attribute, NewChallenge};
use crate::user::Serial;

const LINK_LIFETIME_HOURS: u64 = 2;

const SCAN_PROMPT: &str = "Scan the code with your authenticator app, then enter the code that it shows";
const REGISTER_PROMPT: &str = "Create a passkey for this account";
const LINK_SENT_PROMPT: &str =
    "We have sent you an e-mail with a link. Set up your second factor there, then log in again";

/// Creates a pending token for a user whose password has been verified, and issues a challenge for that token.
pub(super) fn begin(
    cx: &mut Context<'_>,
    user: &KnownUser,
    source: &LoginSource,
    init: &Init,
    password: &SecretText,
) -> Result<Verdict, Stop> {
    let auth = AuthContext::new(cx, source, Some(user));
    let use_link = source.is_text_only || is_on(cx, &AUTOENROLLMENT_LINK, PolicyTarget::user(user))?;
    if use_link && let Some(sent) = token_with_valid_link(cx, user) {
        return issue_challenge(cx, auth, sent, LINK_SENT_PROMPT, Vec::new());
    }
    pending::discard(cx, user, &[EnrollmentOrigin::Login, EnrollmentOrigin::Portal]);
    let serial = super::enroll(cx, user, init, password)?.serial;
    pending::mark_pending(cx, &serial, EnrollmentOrigin::Login, &[]);
    if !use_link {
        let EnrolledToken { otpauth_url, detail, .. } = pending::renew(cx, user, &serial)?;
        let message = if otpauth_url.is_some() { SCAN_PROMPT } else { REGISTER_PROMPT };
        let options = detail.into_iter().filter_map(|(name, value)| {
            if let EnrollmentDetail::Json(text) = value { Some((name, Attribute::Json(text))) } else { None }
        });
        let code = otpauth_url.map(|url| ("enrollment_url", Attribute::Seed(url)));
        return issue_challenge(cx, auth, serial, message, options.chain(code).collect());
    }
    Quota::for_owner(&user.owner).consume(cx, QuotaKind::Message)?;
    let link = create_link(cx, user, serial.clone(), LINK_LIFETIME_HOURS)?.link;
    let verdict = issue_challenge(cx, auth, serial.clone(), LINK_SENT_PROMPT, Vec::new())?;
    for challenged in verdict.challenges() {
        let missing = || Refusal::Conflict(text!(error_failed_send_link_missing));
        let challenge = (&serial, &challenged.transaction_id);
        let email =
            compose_link_email(cx, MailKind::Invitation, user, challenge, &link, LINK_LIFETIME_HOURS)?
                .ok_or_else(missing)?;
        enqueue(
            cx,
            PreparedMessage { enrolled_serial: Some(serial.clone()), ..email },
            DeliveryMode::BeforeReply,
        )?;
    }
    Ok(verdict)
}

/// Returns the pending token if its enrollment link is still valid, so that a retried login sends no second email.
fn token_with_valid_link(cx: &mut Context<'_>, user: &KnownUser) -> Option<Serial> {
    let pending = pending_token(cx, user);
    let links = sessions::list_by_owner(cx, &user.owner);
    pending.filter(|serial| links.iter().any(|(_, link)| link.enrolling_token.as_ref() == Some(serial)))
}

fn pending_token(cx: &mut Context<'_>, user: &KnownUser) -> Option<Serial> {
    let mut serials = tokens_of(cx, user).into_iter();
    serials.find(|serial| {
        cx.view.token(serial).is_some_and(|token| EnrollmentOrigin::Login.is_origin_of(&token))
    })
}

fn issue_challenge(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    serial: Serial,
    message: &str,
    attributes: Vec<(&'static str, Attribute)>,
) -> Result<Verdict, Stop> {
    let token = cx.view.token(&serial).ok_or_else(|| Refusal::UnknownSerial(serial.to_string()))?;
    let prepared = Some(NewChallenge { message: message.to_owned(), data: "{}".to_owned(), attributes });
    super::challenge_new_token(
        cx,
        auth,
        &TokenToChallenge { serial, token, prepared_challenge: prepared },
        &BTreeMap::new(),
    )
}

/// Checks the response if the transaction belongs to a pending token. The first valid response completes the login.
pub(crate) fn check_enrollment_response(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    transaction: &str,
    submitted: &SecretText,
) -> Result<Option<Verdict>, Stop> {
    let Some(user) = auth.user else { return Ok(None) };
    let Some(serial) = pending_token(cx, user) else { return Ok(None) };
    if !super::may_complete_enrollment(cx, user)? {
        return Ok(None);
    }
    let Some(token) = cx.view.token(&serial) else { return Ok(None) };
    let issued =
        origin::eligible_challenges(cx, (auth, Responder::Client), (&serial, &token), Some(transaction));
    let Some(issued) = issued.iter().find(|issued| issued.record.open) else { return Ok(None) };
    if &*issued.record.message == LINK_SENT_PROMPT {
        return Ok(Some(Verdict::rejected(cx, FailureReason::TokenNotSetUp)));
    }
    if token.token_type != TokenType::Fido2 {
        return without_pin::check(cx, auth, &[serial], submitted, Some(transaction)).map(Some);
    }
    pending::register(cx, user, &serial, submitted.expose())?;
    if let Some(registered) = cx.view.token(&serial) {
        crate::token::fido2::require_allowed_model(cx, &registered, PolicyTarget::user(user))?;
    }
    challenge::close(cx, issued, false);
    append_audit_detail(cx, "passkey registered");
    Ok(Some(Verdict::verified_by(UsedToken::record(cx, &serial, token.token_type))))
}
