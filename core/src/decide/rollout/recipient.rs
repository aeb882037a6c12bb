//! Prepares the invitation or reminder for one recipient of a job.

use data_encoding::HEXLOWER;

use crate::audit::AuditRowV1;
use crate::audit::account::account_of;
use crate::decide::directory::user::{KnownUser, UserParams, UserResolution, identify_user};
use crate::decide::enrollment::link::link_url;
use crate::decide::enrollment::pending;
use crate::decide::messages::notifications::compose_link_email;
use crate::decide::person::account_status;
use crate::decide::person::enrollment::has_factor_in_realm;
use crate::decide::prelude::*;
use crate::decide::rights::protected_owners;
use crate::decide::stored::sessions::{self, SessionKind};
use crate::decide::stored::tokens::remove_token;
use crate::decide::tokens::enrollment_link::prepare_token;
use crate::decide::user_status::is_open_link;
use crate::message::OutgoingMessage;
use crate::record::{InvitationFailure, InvitationJobV1, JobPhase, RecipientV1, SessionStage, SessionV1};
use crate::secret::hmac_sha256;
use crate::settings::branding::mail::MailKind;
use crate::token::init::{Init, SeedSource};

/// Limit on a stored error message, in characters.
const ERROR_LEN_MAX: usize = 300;

pub(super) enum Preparation {
    Send(Box<OutgoingMessage>),
    /// The user already has a token or another link, or this job's link is no longer valid.
    Skip,
    Fail(InvitationFailure),
}

/// Creates the recipient's token and link unless they exist, and composes the email.
///
/// `seen` holds the users that this transaction has already handled, because indexes do not show pending writes.
///
/// # Errors
/// A refusal means that the job cannot continue now and should try again later.
pub(super) fn prepare(
    cx: &mut Context<'_>,
    job: &mut InvitationJobV1,
    recipient: &mut RecipientV1,
    seen: &mut BTreeSet<Owner>,
) -> Result<Preparation, Stop> {
    let Some(user) = find_user(cx, job, recipient)? else {
        revoke_link(cx, recipient);
        return Ok(Preparation::Fail(InvitationFailure::NoAccount));
    };
    if !seen.insert(user.owner.clone()) || has_factor_in_realm(cx, &user)? {
        check_resolvers(cx, job)?;
        revoke_link(cx, recipient);
        return Ok(Preparation::Skip);
    }
    if !job.may_invite_administrators
        && !protected_owners(cx, None, &user.owners().cloned().collect())?.is_empty()
    {
        return Ok(Preparation::Fail(InvitationFailure::Administrator));
    }
    if user.entry.attribute("email").is_none() {
        return Ok(Preparation::Fail(InvitationFailure::NoAddress));
    }
    let secret = link_secret(cx, job, &user.owner)?;
    if recipient.serial.is_none() {
        if has_link(cx, &user)? {
            return Ok(Preparation::Skip);
        }
        recipient.serial = match create_link(cx, job, &user, &secret) {
            Err(Stop::Refuse(refusal)) => {
                return Ok(Preparation::Fail(InvitationFailure::Enrollment(shorten(&refusal.to_string()))));
            }
            created => Some(created?),
        };
        audit(cx, job, recipient, Ok("link created"));
    } else if job.phase == JobPhase::Inviting {
        renew_link(cx, job, &secret);
    }
    compose(cx, job, &user, &secret)
}

/// Keeps an unsent link from expiring while the job is paused. Writes at most once an hour.
fn renew_link(cx: &mut Context<'_>, job: &mut InvitationJobV1, secret: &SecretText) {
    let key = SessionKind::Link.key(secret);
    let expires_at = cx.facts.now.plus_seconds(u64::from(job.options.valid_days) * 86_400);
    if let Some(link) = sessions::get_unexpired(cx, &key)
        && link.confirmed_at.is_none()
        && link.expires_at.plus_seconds(3600) <= expires_at
    {
        job.links_expire_at = expires_at;
        cx.view.put(key, Record::Session(SessionV1 { expires_at, ..SessionV1::clone(&link) }.into()));
    }
}

fn find_user(
    cx: &mut Context<'_>,
    job: &InvitationJobV1,
    recipient: &RecipientV1,
) -> Result<Option<KnownUser>, Stop> {
    let params =
        UserParams { user: recipient.login.to_string(), realm: Some(job.realm.to_string()), res_conf: None };
    let resolution = identify_user(cx, &params)?;
    check_resolvers(cx, job)?;
    let UserResolution::Known(user) = resolution else { return Ok(None) };
    Ok((user.realm == job.realm && account_status::check_user(cx, &user)?.is_none()).then_some(user))
}

fn check_resolvers(cx: &Context<'_>, job: &InvitationJobV1) -> Result<(), Refusal> {
    if cx.resolver_unavailable {
        return Err(Refusal::Unavailable(text!(error_resolver_realm_realm_unavailable, realm = job.realm)));
    }
    Ok(())
}

/// Derives the secret from the user's ID, so that a reassigned login name never receives its previous owner's link.
fn link_secret(cx: &Context<'_>, job: &InvitationJobV1, owner: &Owner) -> Result<SecretText, Stop> {
    let key =
        cx.facts.keyring.open(Purpose::Message, &InvitationJobV1::seal_context(job.id), &job.link_key)?;
    Ok(SecretText::new(HEXLOWER.encode(&hmac_sha256(&key, &[owner.key_text().as_bytes()]))))
}

fn has_link(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    for owner in user.owners() {
        for (_, session) in sessions::list_by_owner(cx, owner) {
            if session.realm == user.realm && is_open_link(cx, &session)? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

pub(super) fn token_request(method: TokenType) -> Init {
    let seed = SeedSource { provided: None, generate: true };
    Init { token_type: Some(method.name().to_owned()), seed, ..Init::default() }
}

fn create_link(
    cx: &mut Context<'_>,
    job: &mut InvitationJobV1,
    user: &KnownUser,
    secret: &SecretText,
) -> Result<Serial, Stop> {
    let serial = prepare_token(cx, &token_request(job.options.token_type), user)?;
    pending::restrict_to_first_factor(cx, &serial);
    let seconds = u64::from(job.options.valid_days) * 86_400;
    let link = SessionV1 {
        enrolling_token: Some(serial.clone()),
        ..sessions::new(cx, user, SessionStage::Invited, seconds)
    };
    job.links_expire_at = link.expires_at;
    cx.view.put(SessionKind::Link.key(secret), Record::Session(link.into()));
    Ok(serial)
}

fn compose(
    cx: &mut Context<'_>,
    job: &InvitationJobV1,
    user: &KnownUser,
    secret: &SecretText,
) -> Result<Preparation, Stop> {
    let link = sessions::get_unexpired(cx, &SessionKind::Link.key(secret));
    let Some(SessionV1 { enrolling_token: Some(serial), expires_at, .. }) = link.as_deref() else {
        return Ok(Preparation::Skip);
    };
    let hours = (expires_at.seconds().saturating_sub(cx.facts.now.seconds()) / 3600).max(1);
    let url = link_url(&cx.view.configuration(), secret)?;
    let id = TransactionId::from(job.id.to_string());
    let kind = if job.phase == JobPhase::Inviting { MailKind::Invitation } else { MailKind::Reminder };
    let Some(email) = compose_link_email(cx, kind, user, (serial, &id), &url, hours)? else {
        return Ok(Preparation::Fail(InvitationFailure::Delivery(
            "no email provider applies to this user".into(),
        )));
    };
    Ok(Preparation::Send(Box::new(email.into_outgoing(cx, id))))
}

/// Deletes the recipient's token if it was never set up. Deleting the token revokes its link.
pub(super) fn revoke_link(cx: &mut Context<'_>, recipient: &RecipientV1) {
    if let Some(serial) = &recipient.serial
        && cx.view.token(serial).is_some_and(|token| pending::is_first_factor_only(&token))
    {
        remove_token(cx, serial);
    }
}

/// Adds an audit row in the name of the administrator who started the job.
pub(super) fn audit(
    cx: &mut Context<'_>,
    job: &InvitationJobV1,
    recipient: &RecipientV1,
    event: Result<&str, &str>,
) {
    let (Ok(text) | Err(text)) = event;
    let token = recipient.serial.as_ref().and_then(|serial| cx.view.token(serial));
    cx.rows.push(AuditRowV1 {
        account: token.and_then(|token| token.owner.as_ref().map(account_of)).unwrap_or_default(),
        success: event.is_ok(),
        user: (*recipient.login).into(),
        realm: job.realm.as_str().into(),
        serial: recipient.serial.as_ref().map_or("", Serial::as_str).into(),
        token_type: job.options.token_type.stored_name().into(),
        administrator: (*job.started_by).into(),
        info: format!("invitation job {}: {text}", job.id).into(),
        ..AuditRowV1::default()
    });
}

pub(super) fn shorten(error: &str) -> Box<str> {
    error.chars().take(ERROR_LEN_MAX).collect::<String>().into()
}
