//! The `autoenrollment` policy: creates a token at login for a user who has none.
//!
//! For an app or a passkey, the challenge carries the setup data, or says that a link was sent.

use super::attempt::append_audit_detail;
use super::autoassign::verified_password;
use super::check_request::Check;
use super::verdict::{UsedToken, Verdict};
use super::without_pin;
use crate::context::assumption::TokenlessRule;
use crate::decide::auth_context::{AuthContext, LoginSource};
use crate::decide::challenge::origin::{self, Responder};
use crate::decide::challenge::{self, TokenToChallenge};
use crate::decide::directory::user::{KnownUser, tokens_of};
use crate::decide::enrollment::draft::{EnrolledToken, new_draft, store};
use crate::decide::enrollment::link::create_link;
use crate::decide::enrollment::pending::{self, EnrollmentOrigin};
use crate::decide::enrollment::policies::{
    EnrollmentScope, PinStorage, check_limits_for_user, generate_email_pin, stored_pin,
};
use crate::decide::messages::compose::notification_provider;
use crate::decide::messages::notifications::compose_link_email;
use crate::decide::messages::outbox::{DeliveryMode, PreparedMessage, enqueue, send_pin_email};
use crate::decide::person::account_status;
use crate::decide::person::enrollment::{Enrollment, TokenOwnership};
use crate::decide::policy_lookup::{PolicyTarget, is_on, resolve_owner, value};
use crate::decide::prelude::*;
use crate::decide::stored::message_quota::{Quota, QuotaKind};
use crate::decide::stored::sessions;
use crate::policy::catalogue::access::AUTOENROLLMENT as NOTIFY_AUTOENROLLMENT;
use crate::policy::catalogue::enrollment::{AUTOENROLLMENT, AUTOENROLLMENT_LINK};
use crate::policy::value::words;
use crate::settings::branding::mail::MailKind;
use crate::token::init::{EnrollmentDetail, Init, SeedSource};
use crate::token::{Attribute, NewChallenge, serial};

/// Enrolls and challenges a new token if the password is correct, or accepts the first valid response from a new app or
/// passkey. Returns `None` if the policy does not apply.
pub(crate) fn try_with_password(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
    ownership: TokenOwnership,
) -> Result<Option<Verdict>, Stop> {
    let Some(list) = value(cx, &AUTOENROLLMENT, PolicyTarget::user(user))? else { return Ok(None) };
    let types = if ownership.permits(cx, user, &AUTOENROLLMENT)? { parse_types(&list) } else { None };
    let Some(types) = types else { return Ok(None) };
    cx.record_rule(TokenlessRule::Enrollment);
    let auth = AuthContext::new(cx, &check.source, Some(user));
    let Some(init) = types.into_iter().find_map(|token_type| enrollment_params(user, token_type)) else {
        return Ok(Some(Verdict::rejected(cx, FailureReason::NoEnrollmentAddress)));
    };
    let Some(password) = &check.pass else { return Ok(Some(Verdict::default())) };
    if let Some(transaction) = &check.transaction_id
        && let Some(verdict) = check_enrollment_response(cx, auth, transaction, password)?
    {
        return Ok(Some(verdict));
    }
    let Some(password) = verified_password(cx, user, check)? else {
        account_status::record_password_failure(cx, user);
        return Ok(Some(Verdict::default()));
    };
    if cx.is_dry_run() {
        let TokenToChallenge { serial, token, .. } = enroll(cx, user, &init, password)?;
        return Ok(Some(Verdict::verified_by(UsedToken { serial, token_type: token.token_type })));
    }
    if needs_device_setup(init.requested_type()?) {
        return begin_device_setup(cx, user, &check.source, &init, password).map(Some);
    }
    let token = enroll(cx, user, &init, password)?;
    challenge_new_token(cx, auth, &token, &check.options).map(Some)
}

/// Continues an enrollment that was started at login. Used when the request identifies only the transaction.
pub(super) fn continue_enrollment(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    serial: &Serial,
    transaction: &str,
    submitted: &SecretText,
) -> Result<Option<Verdict>, Stop> {
    let Some(token) = cx.view.token(serial).filter(|token| EnrollmentOrigin::Login.is_origin_of(token))
    else {
        return Ok(None);
    };
    let Some(user) = resolve_owner(cx, &token)? else { return Ok(None) };
    cx.record_login_token(serial);
    if !account_status::account_status_allows(cx, &user)? {
        return Ok(Some(Verdict::default()));
    }
    check_enrollment_response(cx, AuthContext { user: Some(&user), ..auth }, transaction, submitted)
}

/// Returns true if the user has to set up a device, instead of being sent a code.
const fn needs_device_setup(token_type: TokenType) -> bool {
    matches!(token_type, TokenType::Totp | TokenType::Fido2)
}

fn challenge_new_token(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    token: &TokenToChallenge,
    options: &BTreeMap<String, String>,
) -> Result<Verdict, Stop> {
    let challenge = challenge::create(cx, std::slice::from_ref(token), auth, options)?;
    let used = UsedToken::record(cx, &token.serial, token.token.token_type);
    append_audit_detail(cx, "enrolled automatically, challenge created");
    Ok(Verdict { challenge: Some(challenge), token: Some(used), ..Verdict::default() })
}

/// Returns true if an enrollment started at login may be completed: the user must still have no second factor.
pub(crate) fn may_complete_enrollment(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    Enrollment::load(cx, user)?.anywhere().permits(cx, user, &AUTOENROLLMENT)
}

/// Parses the token types in order of preference. An unknown name yields `None`, which disables the policy.
pub(crate) fn parse_types(list: &str) -> Option<Vec<TokenType>> {
    let mut types = Vec::new();
    for word in words(list) {
        match word {
            "*" => types.extend([TokenType::Sms, TokenType::Email]),
            "sms" => types.push(TokenType::Sms),
            "email" => types.push(TokenType::Email),
            "totp" => types.push(TokenType::Totp),
            "fido2" => types.push(TokenType::Fido2),
            _ => return None,
        }
    }
    (!types.is_empty()).then_some(types)
}

/// Builds the enrollment parameters. Returns `None` if the user lacks the required phone number or email address.
fn enrollment_params(user: &KnownUser, token_type: TokenType) -> Option<Init> {
    let attribute = |name: &str| user.entry.attribute(name).map(str::to_owned);
    let seed = SeedSource { provided: None, generate: token_type == TokenType::Totp };
    let (phone, email_address) = if needs_device_setup(token_type) {
        (None, None)
    } else if token_type == TokenType::Email {
        (None, Some(attribute("email")?))
    } else {
        (Some(attribute("mobile")?), None)
    };
    Some(Init {
        token_type: Some(token_type.name().to_owned()),
        seed,
        phone,
        email_address,
        ..Init::default()
    })
}

/// Enrolls the token with the password as its PIN. If a policy requires it, a random PIN is emailed instead.
fn enroll(
    cx: &mut Context<'_>,
    user: &KnownUser,
    init: &Init,
    password: &SecretText,
) -> Result<TokenToChallenge, Stop> {
    let token_type = init.requested_type()?;
    let configuration = cx.view.configuration();
    let serial = serial::generate(&mut cx.view, &mut cx.random, token_type, None)?;
    let scope = EnrollmentScope::for_user(user);
    let mut draft = new_draft(&serial, token_type, &configuration.settings, cx.facts.now);
    draft.token.description = format!("auto enrolled for {}@{}", user.login, user.realm).into();
    draft.token.owner = Some(user.owner.clone());
    draft.token.realms = vec![user.realm.clone()];
    check_limits_for_user(cx, user, &serial, token_type)?;
    let storage = PinStorage { reversible: false, realms: &draft.token.realms };
    draft.token.pin = match notification_provider(cx, &NOTIFY_AUTOENROLLMENT, user)? {
        None => stored_pin(cx, &scope, &serial, password, storage)?,
        Some(provider) => {
            let pin = generate_email_pin(cx, &scope)?;
            send_pin_email(cx, provider, user, (&serial, &pin))?;
            stored_pin(cx, &scope, &serial, &pin, storage)?
        }
    };
    token_type.rules().enroll(cx, init, &mut draft)?;
    Ok(TokenToChallenge { token: store(cx, draft)?, serial, prepared_challenge: None })
}

const LINK_LIFETIME_HOURS: u64 = 2;

const SCAN_PROMPT: &str = "Scan the code with your authenticator app, then enter the code that it shows";
const REGISTER_PROMPT: &str = "Create a passkey for this account";
const LINK_SENT_PROMPT: &str =
    "We have sent you an e-mail with a link. Set up your second factor there, then log in again";

/// Creates a pending token for a user whose password has been verified, and issues a challenge for that token.
fn begin_device_setup(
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
    let serial = enroll(cx, user, init, password)?.serial;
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
    challenge_new_token(
        cx,
        auth,
        &TokenToChallenge { serial, token, prepared_challenge: prepared },
        &BTreeMap::new(),
    )
}

/// Checks the response if the transaction belongs to a pending token. The first valid response completes the login.
fn check_enrollment_response(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    transaction: &str,
    submitted: &SecretText,
) -> Result<Option<Verdict>, Stop> {
    let Some(user) = auth.user else { return Ok(None) };
    let Some(serial) = pending_token(cx, user) else { return Ok(None) };
    if !may_complete_enrollment(cx, user)? {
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
