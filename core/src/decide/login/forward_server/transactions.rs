//! Decides which server checks the answer to a challenge, and binds another server's challenge to its login.

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

use crate::decide::auth_context::AuthContext;
use crate::decide::challenge::forwarded::{self, LIFETIME_SECONDS};
use crate::decide::challenge::origin::{self, Responder};
use crate::decide::directory::user::{KnownUser, non_empty, tokens_of};
use crate::decide::login::check_request::Check;
use crate::decide::login::verdict::{LoginDetail, Verdict};
use crate::decide::prelude::*;

/// Returns an ID of fixed length that no local transaction has. Sub-transactions share it.
fn local_id(user: &KnownUser, transaction: &str) -> TransactionId {
    let root = transaction.split('.').next().unwrap_or_default();
    let hash = Sha256::digest([user.owner.user_id.as_str(), root].join("\0"));
    format!("forwarded {}", HEXLOWER.encode(&hash)).into()
}

pub(crate) fn bind(cx: &mut Context<'_>, user: &KnownUser, check: &Check, verdict: &Verdict) {
    let Some((transaction, _)) = verdict.detail.as_ref().and_then(LoginDetail::remote_challenge) else {
        return;
    };
    let (id, auth) = (local_id(user, &transaction), AuthContext::new(cx, &check.source, Some(user)));
    // A rejection may repeat the request's transaction, which does not show that it is this user's.
    let answered = check.transaction_id.as_deref().map(|answered| local_id(user, answered));
    if !verdict.is_verified() && answered.as_ref() != Some(&id) {
        forwarded::remember(cx, &transaction, auth);
    }
    // LinOTP's rules need no record, except to replace one whose ID the server has reused.
    if cx.login.application().is_some() || !origin::is_at_same_application(cx, &id) {
        let end = cx.facts.now.plus_seconds(LIFETIME_SECONDS);
        origin::store(cx, id, auth, end);
    }
}

/// Returns the request's transaction if it was not opened at this application.
pub(super) fn find_foreign<'c>(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &'c Check,
) -> Option<&'c String> {
    // All parameters are forwarded, and servers know the transaction under several names.
    let others =
        ["state", "transactionid", "transaction_id"].into_iter().filter_map(|name| check.options.get(name));
    let mut transactions = check.transaction_id.iter().chain(others);
    transactions.find(|id| !id.is_empty() && !origin::is_at_same_application(cx, &local_id(user, id)))
}

/// Returns true if the request answers a challenge that the other server has issued for this user.
pub(super) fn is_own(cx: &mut Context<'_>, user: &KnownUser, check: &Check) -> bool {
    let found = check.transaction_id.as_ref().and_then(|id| forwarded::find(cx, id, check.source.entry));
    found.is_some_and(|origin| forwarded::belongs_to(&origin, user))
}

/// Returns the tokens that Tessera itself has challenged in the request's transaction. A challenge that was requested
/// by serial does not count, because a user could open one to avoid the other server.
pub(crate) fn challenged_here(cx: &mut Context<'_>, user: &KnownUser, check: &Check) -> Vec<Serial> {
    let Some(transaction) = non_empty(check.transaction_id.as_deref()) else { return Vec::new() };
    let responder = (AuthContext::new(cx, &check.source, Some(user)), Responder::Client);
    let mut serials = tokens_of(cx, user);
    serials.retain(|serial| {
        let Some(token) = cx.view.token(serial) else { return false };
        let challenges = origin::eligible_challenges(cx, responder, (serial, &token), Some(transaction));
        challenges.iter().any(|challenge| origin::realm(cx, &challenge.id).is_some())
    });
    serials
}
