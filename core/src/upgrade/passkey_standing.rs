//! Stores whether each passkey from before 0.4.0 replaces the password.
//!
//! One that its owner enrolled does. One from a link or an administrator needs the password once.

use std::sync::Arc;

use super::batch::Batch;
use crate::context::Context;
use crate::decide::enrollment::passkey_standing::{PASSWORD_SHOWN_KEY, Standing};
use crate::decision::Stop;
use crate::record::{IndexKey, InfoValue, Key, Record, TokenIssuer, TokenType, TokenV1, UndoEntryV1};
use crate::state::StateRead;
use crate::user::Serial;

/// Undo can bring back a removed passkey.
pub(super) fn find(state: &dyn StateRead) -> Vec<Key> {
    [IndexKey::TokensOfType(TokenType::Fido2), IndexKey::Undo]
        .iter()
        .flat_map(|index| state.index(index).1)
        .collect()
}

pub(super) fn convert(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    for key in &batch.keys {
        match (key, cx.view.get(key)) {
            (Key::Token(serial), Some(Record::Token(token))) => {
                if let Some(token) = with_standing(cx, serial, &token) {
                    cx.view.put_token(serial, token);
                }
            }
            (_, Some(Record::Undo(entry))) => {
                if let Some(token) = with_standing(cx, &entry.serial, &entry.token) {
                    let entry = UndoEntryV1 { token, ..UndoEntryV1::clone(&entry) };
                    cx.view.put(key.clone(), Record::Undo(Arc::new(entry)));
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// Returns `None` if the token needs no change.
fn with_standing(cx: &mut Context<'_>, serial: &Serial, token: &TokenV1) -> Option<TokenV1> {
    if token.token_type != TokenType::Fido2
        || token.credential_id().is_none()
        || token.info.contains_key(PASSWORD_SHOWN_KEY)
        || cx.view.get(&Key::MigratedToken(serial.clone())).is_some()
    {
        return None;
    }
    let was_issued = cx.view.stored_trust(serial).is_some_and(|trust| {
        matches!(trust.issuer, TokenIssuer::Administrator | TokenIssuer::RealmAdministrator(_))
    });
    let standing = if was_issued { Standing::None } else { Standing::User };
    let mut token = token.clone();
    token.info.insert(PASSWORD_SHOWN_KEY.into(), InfoValue::Integer(standing as i64));
    Some(token)
}
