//! Chooses the serial of an imported token.
//!
//! A Yubikey serial contains only the first four bytes of the public ID, so keys programmed in sequence would collide.
//! Existing tokens and the first of the colliding keys keep the short serial. The remaining keys get a serial with the
//! full ID.

use super::has_seed;
use crate::algo::seed::clean_hex;
use crate::algo::yubikey::decode_modhex;
use crate::context::Context;
use crate::decision::Stop;
use crate::import::{Row, SerialCollision};
use crate::record::TokenV1;
use crate::user::Serial;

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
