//! The record beside each assigned token: its owner's login, and whether the owner enrolled it.
//!
//! The login tells the owner from the next holder of a reusable ID, and identifies namesakes and moved users when the
//! directory cannot. The records are derived from a decision's writes. An owner who loses their last token keeps needing
//! one, unless the request states an `Intent` that says otherwise.

pub(crate) mod changes;
pub mod owner_logins;

use std::sync::Arc;

use crate::context::Context;
use crate::record::{TokenTrustV1, key};
use crate::user::Serial;

pub(crate) fn stored(cx: &Context<'_>, serial: &Serial) -> Option<TokenTrustV1> {
    cx.view.stored_trust(serial).map(Arc::unwrap_or_clone)
}

pub(crate) fn store(cx: &mut Context<'_>, serial: &Serial, record: TokenTrustV1) {
    cx.view.put(key::TokenTrust(serial.clone()), record);
}
