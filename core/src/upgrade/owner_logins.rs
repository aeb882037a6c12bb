//! Gives each assigned token the record of its owner's login that it has had since 0.3.0.

use super::batch::Batch;
use crate::context::Context;
use crate::decide::tokens::ownership::owner_logins::look_up;
use crate::decide::tokens::ownership::store;
use crate::decision::Stop;
use crate::record::{Key, TokenTrustV1};
use crate::state::StateRead;

pub(super) fn find(state: &dyn StateRead) -> Vec<Key> {
    let mut found = Vec::new();
    state.for_each_token(|serial, token| {
        if token.owner.is_some() && state.record(&Key::TokenTrust(serial.into())).is_none() {
            found.push(Key::Token(serial.into()));
        }
    });
    found
}

/// The login of an owner whose resolver is down stays unknown, and the leader looks it up later.
pub(super) fn convert(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    let mut tokens = Vec::new();
    for key in &batch.keys {
        if let Key::Token(serial) = key
            && cx.view.get(&Key::TokenTrust(serial.clone())).is_none()
            && let Some(owner) = cx.view.token(serial).and_then(|token| token.owner.clone())
        {
            tokens.push((serial, owner));
        }
    }
    let logins = look_up(cx, &mut tokens.iter().map(|(_, owner)| owner), &mut batch.unavailable.clone())?;
    for (serial, owner) in &tokens {
        let login = logins.get(owner).map(|login| login.to_lowercase().into());
        store(cx, serial, TokenTrustV1 { login, ..TokenTrustV1::default() });
    }
    Ok(())
}
