//! Recognizes a seed that its owner already has, in files without serials.
//!
//! The derived serial depends on how the owner and the seed are spelled. A second token would match every OTP as well,
//! and a login that matches two tokens is rejected.

use std::collections::{BTreeMap, BTreeSet};

use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::otp_key::OtpKeys;
use crate::decide::rights::device_routes::{OWNED_TOKENS_MAX, owned_serials};
use crate::decide::rights::reach::Reach;
use crate::import::Row;
use crate::record::{TokenV1, token_info};
use crate::user::{Owner, Serial};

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
