//! Keeps a form from acting on a token that has changed hands since the form was shown.
//!
//! Every form about tokens carries [`input`], and its handler calls [`check`] with the same serials.

use tessera_core::state::StateRead as _;

use crate::prelude::*;

const FIELD: &str = "owners";

fn digest(call: &Call, serials: &[impl AsRef<str>]) -> String {
    let state = call.shared.node.store().view();
    let owners = serials.iter().map(|serial| state.stored_token(&serial.as_ref().into())?.owner.clone());
    let text = format!("{:?}", Vec::from_iter(owners));
    format!("{:08x}", crc32fast::hash(text.as_bytes()))
}

pub(super) fn input(call: &Call, serials: &[impl AsRef<str>]) -> Html {
    hidden_input(FIELD, &digest(call, serials))
}

pub(super) fn check(call: &Call, serials: &[impl AsRef<str>]) -> Result<(), Refusal> {
    match call.params.text(FIELD) {
        Some(shown) if shown != digest(call, serials) => {
            Err(Refusal::Conflict(text!(token_nothing_changed_because_token)))
        }
        Some(_) | None => Ok(()),
    }
}
