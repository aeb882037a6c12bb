//! Removes expired records.

use crate::decide::prelude::*;

/// Removes expired records. The node passes candidates it found in the state; each is checked again.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemoveExpired {
    pub keys: Vec<Key>,
}

impl Request for RemoveExpired {
    /// Number of records removed.
    type Reply = u32;
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<u32, Stop> {
        let mut removed = 0;
        for key in &self.keys {
            let expires_at = cx.view.get(key).and_then(|record| record.expires_at());
            if expires_at.is_some_and(|end| end <= cx.facts.now) {
                cx.view.delete(key.clone());
                removed += 1;
            }
        }
        Ok(removed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_challenge, add_token, exists, token_exists};
    use crate::decide::test_state::TestState;
    use crate::user::{Serial, TransactionId};

    #[test]
    fn removes_only_expired_records_without_auditing() {
        let mut state = TestState::with_users();
        add_token(&mut state, "H1", None, &[]);
        add_challenge(&mut state, "1", "H1");
        let challenge = Key::Challenge(TransactionId::from("1"));
        let missing_key = Key::Challenge(TransactionId::from("2"));
        let keys = vec![Key::Token(Serial::from("H1")), challenge.clone(), missing_key];
        let request = RemoveExpired { keys };
        let end = state.now.plus_seconds(120);
        state.now.0 = end.0 - 1;
        assert_eq!(state.run(&request), Ok(0));
        assert!(exists(&state, &challenge));
        state.now = end;
        assert_eq!(state.run(&request), Ok(1));
        assert!(!exists(&state, &challenge));
        assert!(token_exists(&state, "H1"));
        assert!(state.audit.is_empty());
    }
}
