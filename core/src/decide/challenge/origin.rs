//! Binds a transaction to the login that opened it.
//!
//! A response must match the original application, entry point, user, realm, RADIUS client and Calling-Station-Id. The
//! client's address may differ, because login servers run in pools. This is safe because the transaction ID is a secret
//! known only to the original caller.
//!
//! A challenge has no origin if it was created by an admin enrollment.

use super::{ChallengeReply, StoredChallenge, first_factor, unexpired_for_token};
use crate::configuration::application::Application;
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::resolver_history::has_moved_to;
use crate::decide::prelude::*;
use crate::record::{ChallengeOriginV1, ChallengeOriginV2, transaction_root};
use crate::token::forward;
use crate::user::ApplicationName;

/// Extra lifetime of an origin record, to ensure that it outlives its challenges.
pub(super) const MARGIN_SECONDS: u64 = 60;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Responder {
    /// The client that the user is logging in through.
    #[default]
    Client,
    /// A push app. It always responds through the push endpoint, and the client that started the login polls for the
    /// result.
    Phone,
    /// `validate/check_t`, which is also used by QR and OCRA apps.
    ClientOrApp,
}

/// Stores the origin of a new transaction.
pub(super) fn bind_to_origin(cx: &mut Context<'_>, reply: &ChallengeReply, auth: AuthContext<'_>) {
    let expiries = reply
        .tokens()
        .iter()
        .filter_map(|token| cx.view.get(&Key::Challenge(token.transaction_id.clone()))?.expires_at());
    let Some(end) = expiries.max() else { return };
    store(cx, reply.transaction_id().clone(), auth, end);
}

pub(crate) fn store(cx: &mut Context<'_>, root: TransactionId, auth: AuthContext<'_>, end: UnixMillis) {
    let origin = ChallengeOriginV1 {
        entry: auth.entry,
        user: auth.user.map(|user| (user.owner.clone(), user.realm.clone())),
        client: auth.client.into(),
        radius_client: auth.radius_client.map(Box::from),
        station: auth.calling_station.map(Box::from),
        expires_at: end.plus_seconds(MARGIN_SECONDS),
    };
    let base = Arc::new(origin);
    let record = match cx.login.application().map(|found| found.name.clone()) {
        Some(application) => Record::ChallengeOriginV2(Arc::new(ChallengeOriginV2 { base, application })),
        None => Record::ChallengeOrigin(base),
    };
    cx.view.put(Key::ChallengeOrigin(root), record);
}

/// Removes a transaction's origin record after its open challenges have been removed.
pub(super) fn remove(cx: &mut Context<'_>, root: TransactionId) {
    let remaining = cx.view.index(&IndexKey::ChallengesOfTransaction(root.clone()));
    if load(cx, &root).is_some() && remaining.iter().all(|key| cx.view.get(key).is_none()) {
        cx.view.delete(Key::ChallengeOrigin(root));
    }
}

pub(super) fn load(cx: &mut Context<'_>, id: &TransactionId) -> Option<Arc<ChallengeOriginV1>> {
    load_with_application(cx, id).map(|(origin, _)| origin)
}

fn load_with_application(
    cx: &mut Context<'_>,
    id: &TransactionId,
) -> Option<(Arc<ChallengeOriginV1>, Option<ApplicationName>)> {
    let record = cx.view.get(&Key::ChallengeOrigin(transaction_root(id)))?;
    if let Record::ChallengeOriginV2(origin) = &record {
        return Some((origin.base.clone(), Some(origin.application.clone())));
    }
    if let Record::ChallengeOrigin(origin) = record { Some((origin, None)) } else { None }
}

/// Returns the unexpired challenges of a token that this login may answer, newest first.
pub(crate) fn eligible_challenges(
    cx: &mut Context<'_>,
    (auth, responder): (AuthContext<'_>, Responder),
    (serial, token): (&Serial, &TokenV1),
    transaction: Option<&str>,
) -> Vec<StoredChallenge> {
    let mut found = unexpired_for_token(cx, serial, token, transaction);
    found.retain(|challenge| {
        let Some((origin, opener)) = load_with_application(cx, &challenge.id) else {
            return cx.login.application().is_none();
        };
        if !is_at_same_application(cx, &challenge.id) {
            // A phone has no application key.
            return cx.login.application().is_none()
                && !is_outdated(cx, &challenge.id, &origin, opener.as_ref())
                && (responder == Responder::Phone
                    || (responder == Responder::ClientOrApp && is_answered_by_app(cx, token, origin.entry)));
        }
        // A request without a transaction ID carries both the PIN and the code, so it may answer a challenge from
        // another login endpoint. Some deployments let the user request the code on a web page and enter it at the VPN
        // login.
        if transaction.is_none() && origin.entry.rules().is_relayed && auth.entry.rules().is_relayed {
            return true;
        }
        match responder {
            Responder::Phone => true,
            Responder::ClientOrApp if is_answered_by_app(cx, token, origin.entry) => true,
            Responder::Client | Responder::ClientOrApp => {
                is_same_user(cx, &origin, auth) && is_same_caller(&origin, auth)
            }
        }
    });
    found
}

pub(crate) fn is_answered_by_app(cx: &mut Context<'_>, token: &TokenV1, entry_point: EntryPoint) -> bool {
    let target = forward::find(cx, token).ok().flatten();
    let token_type = target.map_or(token.token_type, |target| target.token.token_type);
    token_type == TokenType::Qr || (token_type == TokenType::Ocra2 && entry_point == EntryPoint::Validate)
}

/// Returns true if the request may poll a challenge. Any address is allowed, since the user's browser may poll.
pub(crate) fn may_poll(cx: &mut Context<'_>, id: &TransactionId, auth: AuthContext<'_>) -> bool {
    load(cx, id).is_none_or(|origin| origin.entry == auth.entry && is_same_user(cx, &origin, auth))
}

/// Returns true if the challenge was opened by the same client from the same address.
pub(crate) fn is_opened_by(cx: &mut Context<'_>, id: &TransactionId, auth: AuthContext<'_>) -> bool {
    load(cx, id).is_none_or(|origin| is_same_caller(&origin, auth) && *origin.client == *auth.client)
        && is_at_same_application(cx, id)
}

/// Returns true if the challenge was opened at this login's application, or neither has rules of its own, and its
/// first factor is still the same.
pub(crate) fn is_at_same_application(cx: &mut Context<'_>, id: &TransactionId) -> bool {
    let found = load_with_application(cx, id);
    found.as_ref().and_then(|(_, name)| name.as_ref()) == cx.login.application().map(|found| &found.name)
        && !found.is_some_and(|(origin, name)| is_outdated(cx, id, &origin, name.as_ref()))
}

/// Only a caller's challenge stands for the first factor. In a browser, the session does.
fn is_outdated(
    cx: &mut Context<'_>,
    id: &TransactionId,
    origin: &ChallengeOriginV1,
    application: Option<&ApplicationName>,
) -> bool {
    let opened = cx.view.read(&Key::ChallengeOrigin(transaction_root(id))).map(|slot| slot.revision);
    origin.entry.rules().is_relayed
        && opened.is_some_and(|opened| first_factor::has_changed(cx, application, opened))
}

/// Returns the application at which a challenge was opened.
pub(crate) fn application(cx: &mut Context<'_>, id: &TransactionId) -> Option<Arc<Application>> {
    let name = load_with_application(cx, id)?.1?;
    cx.view.configuration().applications.get(&name).cloned()
}

/// Returns true if a caller opened the challenge, rather than a sign-in or an enrollment.
pub(crate) fn is_from_caller(cx: &mut Context<'_>, id: &TransactionId) -> bool {
    load(cx, id).is_some_and(|origin| origin.entry.rules().is_relayed)
}

/// Returns the realm of the login that opened a challenge, if that login named a user.
pub(crate) fn realm(cx: &mut Context<'_>, id: &TransactionId) -> Option<RealmName> {
    load(cx, id)?.user.as_ref().map(|(_, realm)| realm.clone())
}

/// Checks that the challenge and the response come from the same user. If either request names no user, the token
/// identifies the user and the check passes.
fn is_same_user(cx: &Context<'_>, origin: &ChallengeOriginV1, auth: AuthContext<'_>) -> bool {
    let (Some((opener, realm)), Some(user)) = (&origin.user, auth.user) else { return true };
    *realm == user.realm
        && user.owners().any(|owner| owner.user_id == opener.user_id || has_moved_to(cx, opener, owner))
}

fn is_same_caller(origin: &ChallengeOriginV1, auth: AuthContext<'_>) -> bool {
    (origin.entry, origin.radius_client.as_deref(), origin.station.as_deref())
        == (auth.entry, auth.radius_client, auth.calling_station)
}
