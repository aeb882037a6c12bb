//! Chooses the serial of an imported token.
//!
//! In a file without serials, the derived one depends on how the owner and the seed are spelled. So a seed that its owner
//! already has is recognized: a second token would match every OTP as well, and a login that matches two tokens is rejected.
//!
//! A Yubikey serial contains only the first four bytes of the public ID, so keys programmed in sequence would collide.
//! Existing tokens and the first of the colliding keys keep the short serial. The remaining keys get a serial with the
//! full ID.

use super::has_seed;
use crate::algo::seed::clean_hex;
use crate::algo::yubikey::decode_modhex;
use crate::decide::directory::user::KnownUser;
use crate::decide::otp_key::OtpKeys;
use crate::decide::prelude::*;
use crate::decide::rights::device_routes::{OWNED_TOKENS_MAX, owned_serials};
use crate::decide::rights::reach::Reach;
use crate::import::{Row, SerialCollision};

/// Each owner's serials, including those from earlier rows of the batch.
#[derive(Default)]
pub(super) struct KnownSeeds(BTreeMap<Owner, BTreeSet<Serial>>);

impl KnownSeeds {
    /// Returns the token that already has the row's seed in the user's realm, if it has another serial.
    pub(super) fn find(&mut self, cx: &mut Context<'_>, row: &Row, user: &KnownUser) -> Option<Serial> {
        if !row.token.has_derived_serial || cx.view.token(&row.serial().into()).is_some() {
            return None;
        }
        let owned = self
            .0
            .entry(user.owner.clone())
            .or_insert_with(|| user.owners().flat_map(|owner| owned_serials(cx, owner)).collect());
        let found = owned
            .iter()
            .find(|serial| {
                let Some(token) = cx.view.token(serial) else { return false };
                token.token_type.name() == row.token.token_type
                    && has_same_parameters(&token, row)
                    && Reach::of(&token).contains(&user.realm)
                    && OtpKeys::of(cx.facts.keyring, serial, &token)
                        .overlaps(&OtpKeys::from_seed(&token, row.token.seed.expose().as_bytes()))
            })
            .cloned();
        if found.is_none() && owned.len() < OWNED_TOKENS_MAX {
            owned.insert(row.serial().into());
        }
        found
    }
}

/// With another time step or hash, the seed yields other OTPs and needs a token of its own.
fn has_same_parameters(token: &TokenV1, row: &Row) -> bool {
    let (step, hash) =
        (token_info::limit(&token.info, "timeStep").ok().flatten(), token_info::text(&token.info, "hashlib"));
    step.zip(row.token.time_step).is_none_or(|(stored, given)| stored == given)
        && hash
            .zip(row.token.hashlib.as_deref())
            .is_none_or(|(stored, given)| stored.eq_ignore_ascii_case(given))
}

pub(super) fn choose_serial<'r>(cx: &mut Context<'_>, row: &'r Row) -> Result<&'r str, Stop> {
    let Some(identity) = &row.identity else { return Ok(row.serial()) };
    let (short, long) = (Serial::from(row.serial()), Serial::from(identity.serial.as_str()));
    let is_taken = match cx.view.token(&short) {
        _ if cx.view.token(&long).is_some() => true,
        Some(stored) => is_different_yubikey(cx, (&short, &stored), row)?,
        None => identity.collision == SerialCollision::Subsequent,
    };
    Ok(if is_taken { &identity.serial } else { row.serial() })
}

/// Returns true if the stored token is a different physical key, rather than the same key with a new seed. The token's
/// description holds the public ID unless it was edited.
fn is_different_yubikey(
    cx: &Context<'_>,
    (serial, stored): (&Serial, &TokenV1),
    row: &Row,
) -> Result<bool, Stop> {
    let Some(identity) = &row.identity else { return Ok(false) };
    if stored.description.eq_ignore_ascii_case(&identity.public_id) {
        return Ok(false);
    }
    let has_public_id = stored.description.len() == identity.public_id.len()
        && decode_modhex(&stored.description.to_ascii_lowercase()).is_some();
    if !has_public_id && identity.collision == SerialCollision::Unique {
        return Ok(false);
    }
    let Ok(seed) = clean_hex(&row.token.seed) else { return Ok(true) };
    Ok(!has_seed(cx, serial, stored, &seed)?)
}
