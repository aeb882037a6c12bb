//! Gives each assigned token the trust record that it has had since 0.3.0. The oldest token's realms stay trusted.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use super::batch::Batch;
use crate::context::Context;
use crate::decide::tokens::trust::owner_logins::look_up;
use crate::decide::tokens::trust::{Factors, store};
use crate::decision::Stop;
use crate::record::{Key, TokenTrustV1};
use crate::state::StateRead;

/// Returns the oldest first, because a token's level depends on the earlier ones.
pub(super) fn find(state: &dyn StateRead) -> Vec<Key> {
    let mut found = Vec::new();
    state.tokens("", &mut |serial, _, token, _| {
        if token.owner.is_some() && state.record(&Key::TokenTrust(serial.into())).is_none() {
            found.push((token.created_at, Key::Token(serial.into())));
        }
        ControlFlow::Continue(())
    });
    found.sort_unstable();
    found.into_iter().map(|(_, key)| key).collect()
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
    let mut people = BTreeMap::new();
    for (serial, owner) in &tokens {
        let login = logins.get(owner).map(String::as_str);
        let factors = people.entry(owner).or_insert_with(|| Factors::load(cx, owner, login));
        let trust = factors.trust(serial).cloned().unwrap_or_default();
        store(cx, serial, TokenTrustV1 { login: login.map(Into::into), ..trust });
    }
    Ok(())
}
