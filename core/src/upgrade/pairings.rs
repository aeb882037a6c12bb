//! Gives a week to the pairing URLs of LinOTP's app that have no deadline.

use super::batch::Batch;
use crate::context::Context;
use crate::decision::Stop;
use crate::record::{IndexKey, InfoValue, Key, TokenType, TokenV1};
use crate::state::StateRead;
use crate::token::phone::pairing::PAIRING_EXPIRY_KEY;
use crate::token::push::uses_privacyidea_app;

const WEEK_SECONDS: u64 = 7 * 86_400;

pub(super) fn find(state: &dyn StateRead) -> Vec<Key> {
    let types = [TokenType::Qr, TokenType::Push].into_iter();
    types.flat_map(|token_type| state.index(&IndexKey::TokensOfType(token_type)).1).collect()
}

pub(super) fn convert(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    let until = i64::try_from(cx.facts.now.plus_seconds(WEEK_SECONDS).seconds()).unwrap_or(i64::MAX);
    for key in &batch.keys {
        if let Key::Token(serial) = key
            && let Some(token) = cx.view.token(serial)
            && token.token_type.rules().pending_state(&token.info).is_some()
            && !uses_privacyidea_app(&token.info)
            && !token.info.contains_key(PAIRING_EXPIRY_KEY)
        {
            let mut token = TokenV1::clone(&token);
            token.info.insert(PAIRING_EXPIRY_KEY.into(), InfoValue::Integer(until));
            cx.view.put_token(serial, token);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::add_token;
    use crate::decide::test_state::TestState;
    use crate::token::phone::pairing::accepts_pairing_response;

    #[test]
    fn a_pairing_url_without_a_deadline_works_for_a_week() {
        let mut state = TestState::with_users();
        for (serial, stage) in [("NEW", "pairing_url_sent"), ("PAIRED", "pairing_complete")] {
            add_token(&mut state, serial, None, &["corp"]);
            state.change_token(serial, |token| {
                token.token_type = TokenType::Qr;
                token.info.insert("state".into(), InfoValue::Text(stage.into()));
            });
        }
        let (request, start) = (Batch::new(convert, find(&state)), state.now);
        assert_eq!(state.run(&request).unwrap().0, 1);
        state.now = start.plus_seconds(86_400);
        assert_eq!(state.run(&request).unwrap().0, 0);
        let accepts =
            |serial, seconds| accepts_pairing_response(&state.token(serial), 0, start.plus_seconds(seconds));
        assert_eq!(
            [accepts("NEW", 604_800), accepts("NEW", 604_801), accepts("PAIRED", 604_801)],
            [true, false, true]
        );
    }
}
