//! Remembers who opened a challenge on another server, for the requests that name only its transaction.

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

use super::origin;
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::user::{KnownUser, UserLookup, user_by_id};
use crate::decide::person::block;
use crate::decide::prelude::*;
use crate::record::{BlockV1, ChallengeOriginV1};

/// The other server does not say when its challenge expires.
pub(crate) const LIFETIME_SECONDS: u64 = 3600;

/// Returns an ID of fixed length that no local transaction has. Sub-transactions share it.
pub(crate) fn origin_id(transaction: &str) -> TransactionId {
    let root = transaction.split('.').next().unwrap_or_default();
    format!("relayed {}", HEXLOWER.encode(&Sha256::digest(root))).into()
}

pub(crate) fn remember(cx: &mut Context<'_>, transaction: &str, auth: AuthContext<'_>) {
    let end = cx.facts.now.plus_seconds(LIFETIME_SECONDS);
    origin::store(cx, origin_id(transaction), auth, end);
}

/// Returns the origin of a transaction that was opened through this entry point, unless its user has been blocked since.
pub(crate) fn find(
    cx: &mut Context<'_>,
    transaction: &str,
    entry: EntryPoint,
) -> Option<Arc<ChallengeOriginV1>> {
    let found = origin::load(cx, &origin_id(transaction))?;
    // A block in any realm counts, because `setrealm` may have led the login to this one.
    let blocks = found.user.as_ref().and_then(|(owner, _)| block::stored(cx, owner));
    let is_later = |block: &BlockV1| {
        block.at.plus_seconds(LIFETIME_SECONDS + origin::MARGIN_SECONDS) >= found.expires_at
    };
    let is_ended = blocks.is_some_and(|blocks| blocks.realms.values().any(is_later));
    (found.entry == entry && cx.facts.now < found.expires_at && !is_ended).then_some(found)
}

/// Returns the account that has opened a transaction, here or on another server, and when its record expires.
pub(crate) fn opening_account(cx: &mut Context<'_>, transaction: &str) -> Option<(Owner, UnixMillis)> {
    let found =
        origin::load(cx, &transaction.into()).or_else(|| origin::load(cx, &origin_id(transaction)))?;
    Some((found.user.as_ref()?.0.clone(), found.expires_at))
}

pub(crate) fn belongs_to(origin: &ChallengeOriginV1, user: &KnownUser) -> bool {
    origin.user.as_ref().is_some_and(|(owner, realm)| user.matches_owner(owner) && *realm == user.realm)
}

/// Looks up the user who opened the transaction.
pub(crate) fn opener(cx: &mut Context<'_>, origin: &ChallengeOriginV1) -> Result<Option<KnownUser>, Stop> {
    let Some((owner, realm)) = &origin.user else { return Ok(None) };
    match user_by_id(cx, owner)? {
        UserLookup::Entry(entry) => {
            let login = entry.login.clone();
            Ok(Some(KnownUser::new(entry, owner.clone(), realm.clone(), &login)))
        }
        UserLookup::Absent => Ok(None),
        UserLookup::Unavailable(outage) => Err(outage.refusal("look up the transaction's user").into()),
    }
}
