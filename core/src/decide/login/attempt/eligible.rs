//! Selects the tokens that a login may use, before any of them is examined. The pipeline has admitted its user already.

use std::borrow::Cow;

use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::login::application;
use crate::decide::person::account_status::{self, allows_token};
use crate::decide::person::factor::is_lost;
use crate::decision::Stop;
use crate::user::Serial;

/// Returns `None` if there is an objection to all tokens. The audit row then says why.
///
/// Without a user, each token's owner is checked.
pub(crate) fn eligible_tokens<'s>(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    serials: &'s [Serial],
) -> Result<Option<Cow<'s, [Serial]>>, Stop> {
    let (mut eligible, mut block) = (Cow::Borrowed(serials), None);
    for serial in serials {
        let is_allowed = match user {
            Some(_) => {
                account_status::check_token(cx, user, serial)?.inspect(|found| block = Some(*found)).is_none()
            }
            None => allows_token(cx, serial)?,
        };
        if !is_allowed {
            eligible.to_mut().retain(|other| other != serial);
        }
    }
    if eligible.is_empty() && !serials.is_empty() {
        if let Some(block) = block {
            account_status::record_once(cx, block);
        }
        return Ok(None);
    }
    let Some(application) = cx.login.application().cloned() else { return Ok(Some(eligible)) };
    let (mut accepted, mut objection) = (Vec::new(), None);
    for serial in eligible.iter() {
        match application::token_objection(cx, &application, serial)? {
            None => accepted.push(serial.clone()),
            reason => objection = objection.max(reason),
        }
    }
    // A lost token must not hide why the others are rejected.
    let has_candidate =
        accepted.iter().any(|serial| cx.view.token(serial).is_some_and(|token| !is_lost(&token)));
    Ok((has_candidate || application::passes(cx, objection)).then_some(accepted.into()))
}
