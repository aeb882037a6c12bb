//! Enrolls an app or passkey during login. The challenge carries the setup data, or says that a link was sent.

use std::collections::BTreeMap;

use crate::audit::reason::FailureReason;
use crate::context::Context;
use crate::decide::authentication::{AuthContext, Source};
use crate::decide::challenge;
use crate::decide::challenge::ToChallenge;
use crate::decide::challenge::origin::{self, Responder};
use crate::decide::directory::user::{KnownUser, tokens_of};
use crate::decide::login::factor;
use crate::decide::login::validate::{UsedToken, Verdict, passed};
use crate::decide::messages::notice::with_link;
use crate::decide::messages::outbox::{Parcel, When, post};
use crate::decide::policies::{Who, is_on};
use crate::decide::stored::quota::{Quota, Sent};
use crate::decide::stored::sessions;
use crate::decide::tokens::enroll::Enrolled;
use crate::decide::tokens::invite::link_to;
use crate::decide::tokens::pending;
use crate::decide::tokens::pending::Origin;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::enrollment::AUTOENROLLMENT_LINK;
use crate::record::TokenType;
use crate::secret::SecretText;
use crate::token::Posed;
use crate::token::challenge::Attribute;
use crate::token::init::{Init, Shown};
use crate::user::Serial;

/// Lifetime of the enrollment link.
const LINK_HOURS: u64 = 2;

const SCAN: &str = "Scan the code with your authenticator app, then enter the code that it shows";
const REGISTER: &str = "Create a passkey for this account";
const SENT: &str =
    "We have sent you an e-mail with a link. Set up your second factor there, then log in again";

/// Creates a pending token for a user whose password has been verified, and challenges it.
pub(super) fn begin(
    cx: &mut Context<'_>,
    user: &KnownUser,
    source: &Source,
    init: &Init,
    password: &SecretText,
) -> Result<Verdict, Stop> {
    sessions::require_level(cx)?;
    let auth = AuthContext::new(cx, source, Some(user));
    let by_link = source.is_text_only || is_on(cx, &AUTOENROLLMENT_LINK, Who::user(user))?;
    if by_link && let Some(sent) = just_sent(cx, user)? {
        return pose(cx, auth, sent, SENT, Vec::new());
    }
    pending::discard(cx, user, &[Origin::Login, Origin::Portal])?;
    let serial = super::enroll(cx, user, init, password)?.serial;
    pending::hold(cx, &serial, Origin::Login, None);
    if !by_link {
        let Enrolled { otpauth_url, detail, .. } = pending::renew(cx, user, &serial)?;
        let message = if otpauth_url.is_some() { SCAN } else { REGISTER };
        let wished = detail.into_iter().filter_map(|(name, shown)| {
            if let Shown::Json(text) = shown { Some((name, Attribute::Json(text))) } else { None }
        });
        let code = otpauth_url.map(|url| ("enrollment_url", Attribute::Seed(url)));
        return pose(cx, auth, serial, message, wished.chain(code).collect());
    }
    Quota::of_owner(&user.owner).spend(cx, Sent::Message)?;
    let link = link_to(cx, user, serial.clone(), LINK_HOURS)?.link;
    let verdict = pose(cx, auth, serial.clone(), SENT, Vec::new())?;
    for asked in verdict.challenges() {
        let missing = || {
            Refusal::Other("failed to send the link: no email provider or no address for the user".to_owned())
        };
        let parcel =
            with_link(cx, user, (&serial, &asked.transaction_id), &link, LINK_HOURS)?.ok_or_else(missing)?;
        post(cx, Parcel { enrolled: Some(serial.clone()), ..parcel }, When::WithReply)?;
    }
    Ok(verdict)
}

/// Returns the token whose link is still valid, so that retries by RADIUS clients or users send no second email.
fn just_sent(cx: &mut Context<'_>, user: &KnownUser) -> Result<Option<Serial>, Stop> {
    let begun = begun(cx, user)?;
    let links = sessions::of_owner(cx, &user.owner);
    Ok(begun.filter(|serial| links.iter().any(|(_, link)| link.setting_up.as_ref() == Some(serial))))
}

fn begun(cx: &mut Context<'_>, user: &KnownUser) -> Result<Option<Serial>, Stop> {
    let mut serials = tokens_of(cx, user)?.into_iter();
    Ok(serials.find(|serial| cx.view.token(serial).is_some_and(|token| Origin::Login.has_begun(&token))))
}

fn pose(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    serial: Serial,
    message: &str,
    attributes: Vec<(&'static str, Attribute)>,
) -> Result<Verdict, Stop> {
    let token = cx.view.token(&serial).ok_or_else(|| Refusal::UnknownSerial(serial.to_string()))?;
    let posed = Some(Posed { message: message.to_owned(), data: "{}".to_owned(), attributes });
    super::challenged(cx, auth, &ToChallenge { serial, token, posed }, &BTreeMap::new())
}

/// Checks the response if the transaction belongs to a pending token. The first valid response completes the login.
pub(crate) fn answer(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    transaction: &str,
    typed: &SecretText,
) -> Result<Option<Verdict>, Stop> {
    let Some(user) = auth.user else { return Ok(None) };
    let Some(serial) = begun(cx, user)? else { return Ok(None) };
    if !super::may_finish(cx, user)? {
        return Ok(None);
    }
    let Some(token) = cx.view.token(&serial) else { return Ok(None) };
    let asked = origin::answerable(cx, (auth, Responder::Client), (&serial, &token), Some(transaction));
    let Some(asked) = asked.iter().find(|asked| asked.record.open) else { return Ok(None) };
    if &*asked.record.message == SENT {
        cx.note_failure(FailureReason::TokenNotSetUp);
        return Ok(Some(Verdict::default()));
    }
    if token.token_type != TokenType::Fido2 {
        return factor::check(cx, auth, &[serial], typed, Some(transaction)).map(Some);
    }
    pending::register(cx, user, &serial, typed.expose())?;
    if let Some(registered) = cx.view.token(&serial) {
        crate::token::fido2::require_allowed_model(cx, &registered, Who::user(user))?;
    }
    challenge::close(cx, asked, false);
    let token = Some(UsedToken::noted(cx, &serial, token.token_type));
    Ok(Some(Verdict { token, ..passed(cx, "passkey registered") }))
}
