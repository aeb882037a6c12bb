//! Binds another server's challenge to the application at which it was opened.

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

use crate::context::Context;
use crate::decide::auth_context::AuthContext;
use crate::decide::challenge::origin;
use crate::decide::directory::user::KnownUser;
use crate::decide::login::check_request::Check;
use crate::decide::login::verdict::{LoginDetail, Verdict};
use crate::user::TransactionId;

/// The other server does not say when its challenge expires.
const LIFETIME_SECONDS: u64 = 3600;

/// Returns an ID of fixed length that no local transaction has. Sub-transactions share it.
fn local_id(user: &KnownUser, transaction: &str) -> TransactionId {
    let root = transaction.split('.').next().unwrap_or_default();
    let hash = Sha256::digest([user.owner.user_id.as_str(), root].join("\0"));
    format!("forwarded {}", HEXLOWER.encode(&hash)).into()
}

pub(super) fn bind(cx: &mut Context<'_>, user: &KnownUser, check: &Check, verdict: &Verdict) {
    let Some((transaction, _)) = verdict.detail.as_ref().and_then(LoginDetail::remote_challenge) else {
        return;
    };
    let id = local_id(user, &transaction);
    // Other clients need no record, except to replace one whose ID the server has reused.
    if cx.login.application().is_some() || !origin::is_at_same_application(cx, &id) {
        let auth = AuthContext::new(cx, &check.source, Some(user));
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
