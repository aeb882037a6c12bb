//! An enrollment link works only while its issuer could still create it: an administrator, an API key, or whoever
//! started its invitation job.

use crate::context::view::View;
use crate::decide::admins::api_key::{self, administrator_of_key};
use crate::decide::admins::local_accounts::audit_name;
use crate::decide::admins::session::administrator_from_entry;
use crate::decide::directory::user::{
    KnownUser, UserLookup, UserParams, UserResolution, tokens_of, user_by_id, user_by_login,
};
use crate::decide::enrollment::pending::{
    INVITED_BY_PREFIX, is_first_factor_only, open_invitation_with_expiry,
};
use crate::decide::person::account_status;
use crate::decide::prelude::*;
use crate::decide::rights::{require_enroll_permission, require_unprotected_users};
use crate::decide::stored::invitation_jobs::{all_jobs, job_key};
use crate::decide::stored::tokens::change_token;
use crate::decision::facts::{Administrator, Caller, Facts};
use crate::record::{InvitationJobV1, SessionV1};

/// Returns the token info keys of an administrator's resolver and ID, and of an API key's name.
fn keys() -> [String; 3] {
    ["resolver", "id", "key"].map(|part| format!("{INVITED_BY_PREFIX}_{part}"))
}

/// Records the caller as the issuer of a pending token.
pub(crate) fn record(cx: &mut Context<'_>, serial: &Serial) {
    let caller = cx.facts.caller;
    let account = caller.session.as_ref().map(|session| &session.owner);
    let key = caller.administrator.as_ref().filter(|found| found.realm == api_key::REALM);
    let values = [
        account.map(|account| account.resolver.as_str()),
        account.map(|account| account.user_id.as_str()),
        key.map(|key| key.login.as_str()),
    ];
    change_token(cx, serial, |token| {
        for (name, value) in keys().iter().zip(values).filter_map(|(name, value)| Some((name, value?))) {
            token_info::set_text(&mut token.info, name, value);
        }
    });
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

/// Returns true if a link for a single user has stopped working, because its issuer has left or lost the permission.
///
/// Lists call this for every link, so it does not look up the roles of ordinary users. An outage counts as a link that works.
pub(crate) fn is_abandoned(cx: &mut Context<'_>, link: &SessionV1) -> Result<bool, Stop> {
    let Some(serial) = &link.enrolling_token else { return Ok(false) };
    let names_issuer = |token: &Arc<TokenV1>| keys().iter().any(|key| token.info.contains_key(key.as_str()));
    let Some(token) = cx.view.untracked_state().stored_token(serial).filter(names_issuer) else {
        return Ok(false);
    };
    let user = KnownUser::recorded(&link.owner, &link.login, link.realm.clone());
    match cx.isolating_outages(|cx| fails_checks(cx, &user, (serial, &token), user.is_administrator())) {
        Ok((is_abandoned, _)) => Ok(is_abandoned),
        Err(Stop::Refuse(_)) => Ok(false),
        Err(stop) => Err(stop),
    }
}

/// Returns true if the issuer of `user`'s pending token could no longer issue it. Fails if an outage leaves that unknown.
pub(crate) fn has_lost_its_issuer(
    cx: &mut Context<'_>,
    user: &KnownUser,
    pending: (&Serial, &TokenV1),
) -> Result<bool, Stop> {
    fails_checks(cx, user, pending, true)
}

/// `compares_roles` also requires that `user` has no more permissions than the issuer.
fn fails_checks(
    cx: &mut Context<'_>,
    user: &KnownUser,
    (serial, token): (&Serial, &TokenV1),
    compares_roles: bool,
) -> Result<bool, Stop> {
    let issued = Key::Token(serial.clone());
    let (issuer, at) = match keys().map(|key| token_info::text(&token.info, &key)) {
        [Some(resolver), Some(user_id), _] => {
            let account = Owner { resolver: resolver.into(), user_id: user_id.into() };
            let is_known = cx.view.configuration().admin_resolvers().contains(&account.resolver);
            let found = if is_known { user_by_id(cx, &account)? } else { UserLookup::Absent };
            (active_administrator(cx, &account.resolver, found, &issued)?, token.created_at)
        }
        [.., Some(name)] => (active_key(cx, name, &issued), token.created_at),
        _ if is_first_factor_only(token) => {
            // Only one job of a realm creates links at a time, and it stays listed for as long as they last.
            let mut jobs = all_jobs(cx.view.untracked_state()).into_iter();
            let job = jobs.find(|job| job.realm == user.realm && job.started_at <= token.created_at);
            let Some(job) = job else { return Ok(false) };
            (issuer_of_job(cx, &job)?, job.started_at)
        }
        _ => return Ok(false),
    };
    let params = UserParams { realm: Some(user.realm.to_string()), ..UserParams::login(&user.login) };
    let is_allowed = may_issue(cx, issuer, at, |cx| {
        require_enroll_permission(cx, token.token_type, &params, &UserResolution::Known(user.clone()), None)?;
        if compares_roles { require_unprotected_users(cx, &[user.owner.clone()].into()) } else { Ok(()) }
    })?;
    Ok(!is_allowed)
}

/// Returns the administrator or API key that has started a job, unless it is gone or disabled.
pub(crate) fn issuer_of_job(
    cx: &mut Context<'_>,
    job: &InvitationJobV1,
) -> Result<Option<Administrator>, Stop> {
    let nameless_key = administrator_of_key("");
    if let Some(name) = job.started_by.strip_suffix(&audit_name(&nameless_key)) {
        return Ok(active_key(cx, name, &job_key(job.id).into()));
    }
    for resolver in cx.view.configuration().admin_resolvers() {
        let nameless = Administrator {
            realm: ADMIN_REALM.to_owned(),
            resolver: resolver.clone(),
            ..nameless_key.clone()
        };
        if let Some(login) = job.started_by.strip_suffix(&audit_name(&nameless)) {
            let found = user_by_login(cx, resolver, login)?;
            return active_administrator(cx, resolver, found, &job_key(job.id).into());
        }
    }
    Ok(None)
}

fn active_key(cx: &mut Context<'_>, name: &str, issued: &Key) -> Option<Administrator> {
    let key = key::ApiKey(name.into());
    let record = cx.view.get(&key)?;
    let is_valid = !record.is_invalidated() && record.expires_at.is_none_or(|end| cx.facts.now < end);
    (is_valid && !is_younger(cx, &key.into(), issued)).then(|| administrator_of_key(name))
}

fn active_administrator(
    cx: &mut Context<'_>,
    resolver: &ResolverSpec,
    found: UserLookup,
    issued: &Key,
) -> Result<Option<Administrator>, Stop> {
    let entry = match found {
        UserLookup::Absent => return Ok(None),
        UserLookup::Unavailable(outage) => return Err(outage.refusal("check who sent the link").into()),
        UserLookup::Entry(entry) => entry,
    };
    let account = entry.account_in(resolver);
    let is_gone = (is_local_admin_resolver(resolver)
        && is_younger(cx, &Key::Admin(entry.login.as_str().into()), issued))
        || account_status::check_administrator(cx, &account, &entry)?.is_some();
    Ok((!is_gone).then(|| administrator_from_entry(&entry, "", resolver)))
}

/// A key or a local account has no ID but its name, so one that is younger than what it has issued is a namesake.
fn is_younger(cx: &mut Context<'_>, issuer: &Key, issued: &Key) -> bool {
    let issued = cx.view.untracked_state().record(issued).map(|slot| slot.created);
    cx.view.read(issuer).map(|slot| slot.created) > issued
}

/// Repeats an invitation's checks under today's policies, at its own time and from any address.
pub(crate) fn may_issue(
    cx: &mut Context<'_>,
    issuer: Option<Administrator>,
    at: UnixMillis,
    checks: impl FnOnce(&mut Context<'_>) -> Result<(), Stop>,
) -> Result<bool, Stop> {
    if issuer.is_none() {
        return Ok(false);
    }
    let caller = Caller { administrator: issuer, session: None, ..cx.facts.caller.clone() };
    let view = View::new(cx.view.untracked_state(), cx.view.configuration());
    let mut as_issuer = Context::new(view, Facts { caller: &caller, now: at, ..cx.facts });
    match as_issuer.as_login_from("", checks) {
        Err(Stop::Refuse(_)) if as_issuer.resolver_unavailable => {
            Err(Refusal::Unavailable(text!(error_failed_check_who_sent)).into())
        }
        Err(Stop::Refuse(refusal)) if !matches!(refusal, Refusal::Unavailable(_)) => Ok(false),
        result => result.map(|()| true),
    }
}
