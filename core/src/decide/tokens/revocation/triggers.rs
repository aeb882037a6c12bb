//! Determines which changes revoke a token.

use super::is_enrolled;
use crate::context::Context;
use crate::decide::directory::user::realms_of;
use crate::record::token_info::FORWARD_SERIAL;
use crate::record::{CREDENTIAL_ID, TokenV1};
use crate::secret::{Purpose, Sealed, constant_time_eq};
use crate::token::pw::password_salt;
use crate::user::{RealmName, Serial};

/// Token info keys that, like the seed, determine who can authenticate with the token.
const CREDENTIAL_KEYS: [&str; 11] = [
    CREDENTIAL_ID,
    FORWARD_SERIAL,
    "email_address",
    "keyHandle",
    "phone",
    "radius.server",
    "radius.user",
    "remote.realm",
    "remote.serial",
    "remote.user",
    "yubico.tokenid",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RevocationKind {
    /// The device is no longer trusted: the token was removed, disabled, unpaired or given a new secret.
    Device,
    /// The owner lost access to the token, either entirely or in one realm.
    Ownership,
}

/// Classifies a change to an active or fully enrolled token. `after` is `None` if the token was removed.
pub(super) fn revocation_kind(
    cx: &mut Context<'_>,
    serial: &Serial,
    before: &TokenV1,
    after: Option<&TokenV1>,
) -> Option<RevocationKind> {
    if !before.active && !is_enrolled(before) {
        return None;
    }
    let Some(after) = after else { return Some(RevocationKind::Device) };
    // Ignore tokens that are still being enrolled, because enrollment steps also change secrets.
    let has_new_secret =
        is_enrolled(before) && (!is_enrolled(after) || has_new_credential(cx, serial, before, after));
    if has_new_secret || (before.active && !after.active) {
        return Some(RevocationKind::Device);
    }
    (before.owner != after.owner || leaves_realm(cx, before, after)).then_some(RevocationKind::Ownership)
}

/// Returns true if the token now refers to another device, address or account.
pub(crate) fn has_new_credential(
    cx: &Context<'_>,
    serial: &Serial,
    before: &TokenV1,
    after: &TokenV1,
) -> bool {
    let is_replaced = |key: &str| before.info.get(key).is_some_and(|old| after.info.get(key) != Some(old));
    CREDENTIAL_KEYS.into_iter().any(is_replaced) || has_new_seed(cx, serial, before, after)
}

/// Compares the decrypted seeds, because key rotation changes the ciphertext. Replacing the foreign hash of a
/// password does not count as a new seed.
fn has_new_seed(cx: &Context<'_>, serial: &Serial, before: &TokenV1, after: &TokenV1) -> bool {
    let Some(old) = before.seed.as_ref().filter(|_| before.seed != after.seed) else { return false };
    let open = |seed: &Sealed| cx.facts.keyring.open(Purpose::Seed, serial.as_str(), seed).ok();
    !open(old).zip(after.seed.as_ref().and_then(open)).is_some_and(|(old, new)| {
        constant_time_eq(&old, &new)
            || password_salt(&old).is_some_and(|salt| password_salt(&new) == Some(salt))
    })
}

/// Returns true if the token stops working in some realm. A token without realms works in all of its owner's realms.
fn leaves_realm(cx: &mut Context<'_>, before: &TokenV1, after: &TokenV1) -> bool {
    let Some(owner) = &before.owner else { return false };
    if before.realms == after.realms || after.realms.is_empty() {
        return false;
    }
    let is_removed = |realm: &RealmName| !after.realms.contains(realm);
    match before.realms.is_empty() {
        true => realms_of(cx, owner).iter().any(is_removed),
        false => before.realms.iter().any(is_removed),
    }
}
