//! Encrypts the passwords in the URLs of `remote` tokens and policies, which 0.1.0 stored in plaintext.

use std::sync::Arc;

use super::batch::Batch;
use crate::configuration::Configuration;
use crate::context::Context;
use crate::decide::system::policy::seal;
use crate::decision::Stop;
use crate::record::{IndexKey, Key, PolicyV1, Record, TokenType};
use crate::state::StateRead;
use crate::token::with_sealed_server;

pub(super) fn find(state: &dyn StateRead) -> Vec<Key> {
    let (_, mut keys) = state.index(&IndexKey::TokensOfType(TokenType::Remote));
    keys.extend(Configuration::load(state).policies.iter().map(|policy| Key::Policy(policy.name.clone())));
    keys
}

pub(super) fn convert(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    for key in &batch.keys {
        match (key, cx.view.get(key)) {
            (Key::Token(serial), Some(Record::Token(token))) => {
                if let Some(sealed) = with_sealed_server(cx.facts.keyring, serial, &token, cx.random.bytes())?
                {
                    cx.view.put_token(serial, sealed);
                }
            }
            (Key::Policy(_), Some(Record::Policy(policy))) => match seal(cx, &policy.action) {
                Ok(action) if *action != *policy.action => {
                    let sealed = PolicyV1 { action: action.into(), ..PolicyV1::clone(&policy) };
                    cx.view.put(key.clone(), Record::Policy(Arc::new(sealed)));
                }
                // A policy that cannot be parsed has no effect and is left for an administrator to fix.
                Ok(_) | Err(Stop::Refuse(_)) => {}
                Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => return Err(stop),
            },
            _ => {}
        }
    }
    Ok(())
}
