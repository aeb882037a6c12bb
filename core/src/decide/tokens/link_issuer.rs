//! An enrollment link works only while its administrator could still create it, because they may have kept a copy.
//!
//! Links of bulk invitations are only ever mailed to their users, so they have no issuer.

use std::sync::Arc;

use super::pending::{INVITED_BY_PREFIX, open_invitation_with_expiry};
use crate::context::Context;
use crate::context::view::View;
use crate::decide::admins::session::administrator_from_entry;
use crate::decide::directory::user::{
    KnownUser, UserLookup, UserParams, UserResolution, tokens_of, user_by_id,
};
use crate::decide::person::account_status::BlockReason;
use crate::decide::rights::{require_enroll_permission, require_unprotected_users};
use crate::decide::stored::tokens::change_token;
use crate::decision::facts::{Administrator, Caller, Facts};
use crate::decision::{Refusal, Stop};
use crate::record::{InfoValue, Key, TokenV1, token_info};
use crate::resolver::resolver_name::is_local_admin_resolver;
use crate::time::UnixMillis;
use crate::user::{Owner, Serial};

fn keys() -> [String; 2] {
    ["resolver", "id"].map(|part| format!("{INVITED_BY_PREFIX}_{part}"))
}

/// Records the signed-in administrator as the issuer of a pending token.
pub(super) fn record(cx: &mut Context<'_>, serial: &Serial) {
    let Some(Owner { resolver, user_id }) = cx.facts.caller.session.as_ref().map(|session| &session.owner)
    else {
        return;
    };
    let values = [resolver.as_str(), user_id.as_str()].map(|text| InfoValue::Text(text.into()));
    change_token(cx, serial, |token| token.info.extend(keys().into_iter().map(Into::into).zip(values)));
}

/// Returns the pending token of an invitation whose link still works for `user`, and when that link expires.
pub(crate) fn usable_invitation(
    cx: &mut Context<'_>,
    user: &KnownUser,
) -> Result<Option<(Serial, Arc<TokenV1>, UnixMillis)>, Stop> {
    for serial in tokens_of(cx, user) {
        let Some((token, expiry)) = open_invitation_with_expiry(cx, &serial) else { continue };
        // An outage of the administrators' directory must not stop a sign-in or a diagnosis.
        match cx.isolating_outages(|cx| has_lost_its_issuer(cx, user, (&serial, &token))) {
            Ok((true, _)) => {}
            Ok((false, _)) | Err(Stop::Refuse(_)) => return Ok(Some((serial, token, expiry))),
            Err(stop) => return Err(stop),
        }
    }
    Ok(None)
}

/// Returns true if the issuer of `user`'s pending token could no longer issue it. Fails if an outage leaves that unknown.
pub(crate) fn has_lost_its_issuer(
    cx: &mut Context<'_>,
    user: &KnownUser,
    (serial, token): (&Serial, &TokenV1),
) -> Result<bool, Stop> {
    let [Some(resolver), Some(user_id)] = keys().map(|key| token_info::text(&token.info, &key)) else {
        return Ok(false);
    };
    let account = Owner { resolver: resolver.into(), user_id: user_id.into() };
    if !cx.view.configuration().admin_resolvers().contains(&account.resolver) {
        return Ok(true);
    }
    let entry = match user_by_id(cx, &account)? {
        UserLookup::Absent => return Ok(true),
        UserLookup::Unavailable(outage) => return Err(outage.refusal("check who sent the link").into()),
        UserLookup::Entry(entry) => entry,
    };
    // A local account has no ID but its name, so one that is younger than the token is somebody else's.
    let mut created = |key| cx.view.read(&key).map(|slot| slot.created);
    let is_namesake = is_local_admin_resolver(&account.resolver)
        && created(Key::Admin(entry.login.as_str().into())) > created(Key::Token(serial.clone()));
    Ok(is_namesake
        || BlockReason::check_administrator(cx, &account, &entry)?.is_some()
        || !may_issue(cx, administrator_from_entry(&entry, "", &account.resolver), user, token)?)
}

/// Repeats the invitation's checks under today's policies, at its own time and from any address.
fn may_issue(
    cx: &mut Context<'_>,
    issuer: Administrator,
    user: &KnownUser,
    token: &TokenV1,
) -> Result<bool, Stop> {
    let caller = Caller { administrator: Some(issuer), session: None, ..cx.facts.caller.clone() };
    let view = View::new(cx.view.untracked_state(), cx.view.configuration());
    let mut as_issuer = Context::new(view, Facts { caller: &caller, now: token.created_at, ..cx.facts });
    let params = UserParams { realm: Some(user.realm.to_string()), ..UserParams::login(&user.login) };
    let result = as_issuer.as_login_from("", |cx| {
        require_enroll_permission(cx, token.token_type, &params, &UserResolution::Known(user.clone()), None)?;
        require_unprotected_users(cx, &[user.owner.clone()].into())
    });
    match result {
        Err(Stop::Refuse(_)) if as_issuer.resolver_unavailable => {
            Err(Refusal::Unavailable("failed to check who sent the link".to_owned()).into())
        }
        Err(Stop::Refuse(refusal)) if !matches!(refusal, Refusal::Unavailable(_)) => Ok(false),
        result => result.map(|()| true),
    }
}
