//! `admin/checkstatus`: lists the challenges for a transaction, a token or a user.

use super::show::{TokenRow, row_without_owner};
use crate::decide::challenge::{StoredChallenge, all_for_token, find_by_transaction};
use crate::decide::directory::user::{UserParams, UserResolution, identify_user, tokens_of};
use crate::decide::prelude::*;
use crate::decide::rights::token_selection::audit_tokens;
use crate::decide::rights::{require_any_realm, require_permission_for_tokens, require_user};
use crate::policy::catalogue::admin;
use crate::record::ChallengeV1;

/// Lists challenges. At least one of `transaction`, `serial` and `user` is required, and their results are combined.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckStatus {
    /// The `transactionid` or `state` parameter.
    pub transaction: Option<String>,
    /// Selects all challenges for this token.
    pub serial: Option<String>,
    /// Selects the open challenges for all of this user's tokens.
    pub user: UserParams,
    /// Includes closed challenges. LinOTP misleadingly calls this parameter `open`.
    pub include_closed: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenChallenges {
    /// The token, without information about its owner.
    pub token: TokenRow,
    /// The token's challenges, newest first.
    pub challenges: Vec<ChallengeView>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChallengeView {
    /// Increases with every record created, so it orders challenges by age.
    pub id: u64,
    pub transaction_id: TransactionId,
    pub record: Arc<ChallengeV1>,
}

impl From<StoredChallenge> for ChallengeView {
    fn from(found: StoredChallenge) -> Self {
        Self { id: found.created, transaction_id: found.id, record: found.record }
    }
}

impl Request for CheckStatus {
    /// Sorted by serial. Tokens without a matching challenge are omitted.
    type Reply = Vec<TokenChallenges>;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<TokenChallenges>, Stop> {
        let non_empty = |text: &Option<String>| text.clone().filter(|text| !text.is_empty());
        let (transaction, serial) = (non_empty(&self.transaction), non_empty(&self.serial));
        if transaction.is_none() && serial.is_none() && self.user.user.is_empty() {
            return Err(Refusal::Usage("transactionid, state, serial, user").into());
        }
        let mut found: Vec<StoredChallenge> = Vec::new();
        if let Some(serial) = serial.map(Serial::from) {
            require_permission_for_tokens(cx, &admin::CHECK_STATUS, std::slice::from_ref(&serial))?;
            found.extend(all_for_token(cx, &serial));
        }
        if let Some(transaction) = &transaction {
            found.extend(self.select_by_transaction(cx, transaction)?);
        }
        found.retain(|challenge| self.include_closed || challenge.record.open);
        found.extend(self.select_by_user(cx)?);
        let tokens = group_by_token(cx, found)?;
        if let Some(serial) = self.serial.as_deref().filter(|_| tokens.is_empty()) {
            cx.audit.serial = serial.into();
        }
        Ok(tokens)
    }
}

impl CheckStatus {
    /// Returns a transaction's challenges. Requires permission in the realms of the challenged tokens. Callers without
    /// permission in any realm are rejected whether or not the transaction exists.
    fn select_by_transaction(
        &self,
        cx: &mut Context<'_>,
        transaction: &str,
    ) -> Result<Vec<StoredChallenge>, Stop> {
        require_any_realm(cx, &admin::CHECK_STATUS)?;
        let found = find_by_transaction(cx, transaction);
        let serials: Vec<Serial> = found.iter().map(|challenge| challenge.record.serial.clone()).collect();
        require_permission_for_tokens(cx, &admin::CHECK_STATUS, &serials)?;
        Ok(found)
    }

    fn select_by_user(&self, cx: &mut Context<'_>) -> Result<Vec<StoredChallenge>, Stop> {
        let user = identify_user(cx, &self.user)?;
        if user == UserResolution::NoUser {
            return Ok(Vec::new());
        }
        require_user(cx, &admin::CHECK_STATUS, &self.user, &user)?;
        let mut found = Vec::new();
        if let Some(user) = user.into_known_user()? {
            for serial in tokens_of(cx, &user) {
                found.extend(all_for_token(cx, &serial));
            }
        }
        found.retain(|challenge| challenge.record.open);
        Ok(found)
    }
}

fn group_by_token(
    cx: &mut Context<'_>,
    stored_challenges: Vec<StoredChallenge>,
) -> Result<Vec<TokenChallenges>, Stop> {
    let mut by_token: BTreeMap<Serial, Vec<ChallengeView>> = BTreeMap::new();
    let mut seen = BTreeSet::new();
    for challenge in stored_challenges {
        if seen.insert(challenge.id.clone()) {
            by_token.entry(challenge.record.serial.clone()).or_default().push(challenge.into());
        }
    }
    let serials: Vec<Serial> = by_token.keys().cloned().collect();
    audit_tokens(cx, &serials)?;
    let mut tokens = Vec::with_capacity(by_token.len());
    for (serial, challenges) in by_token {
        if let Some(token) = row_without_owner(cx, &serial) {
            tokens.push(TokenChallenges { token, challenges });
        }
    }
    cx.audit.success = true;
    Ok(tokens)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_challenge, add_policy, add_token, root_admin};
    use crate::decide::test_state::TestState;
    use crate::record::{Key, Record};
    use crate::state::StateRead;

    const FIRST_ID: &str = "10000000000000001";
    const SECOND_ID: &str = "10000000000000002";

    fn state() -> TestState {
        let mut state = TestState::with_users();
        add_token(&mut state, "A1", Some(("staff", "u1")), &["corp"]);
        add_token(&mut state, "C1", Some(("guests", "u3")), &["lab"]);
        add_challenge(&mut state, FIRST_ID, "A1");
        add_challenge(&mut state, SECOND_ID, "A1");
        add_challenge(&mut state, "10000000000001.01", "A1");
        add_challenge(&mut state, "10000000000001.02", "C1");
        let key = Key::Challenge(FIRST_ID.into());
        if let Some(Record::Challenge(mut record)) = state.record(&key).map(|slot| slot.record) {
            Arc::make_mut(&mut record).open = false;
            state.put(key, Record::Challenge(record));
        }
        state
    }

    #[track_caller]
    fn list_challenges(state: &mut TestState, request: &CheckStatus) -> Vec<(String, Vec<String>)> {
        let tokens = state.run(request).unwrap().into_iter();
        tokens
            .map(|one| {
                let ids = one.challenges.iter().map(|challenge| challenge.transaction_id.to_string());
                (one.token.serial.to_string(), ids.collect())
            })
            .collect()
    }

    fn entry(serial: &str, ids: &[&str]) -> (String, Vec<String>) {
        (serial.to_owned(), ids.iter().map(|id| (*id).to_owned()).collect())
    }

    #[test]
    fn closed_challenges_are_listed_only_on_request() {
        let mut state = state();
        let a1 = CheckStatus { serial: Some("A1".into()), ..CheckStatus::default() };
        assert_eq!(list_challenges(&mut state, &a1), [entry("A1", &["10000000000001.01", SECOND_ID])]);
        let all = CheckStatus { include_closed: true, ..a1 };
        assert_eq!(
            list_challenges(&mut state, &all),
            [entry("A1", &["10000000000001.01", SECOND_ID, FIRST_ID])]
        );
        let alice =
            CheckStatus { user: UserParams::login("alice"), include_closed: true, ..CheckStatus::default() };
        assert_eq!(list_challenges(&mut state, &alice), [entry("A1", &["10000000000001.01", SECOND_ID])]);
        let several = CheckStatus { transaction: Some("10000000000001".into()), ..CheckStatus::default() };
        assert_eq!(
            list_challenges(&mut state, &several),
            [entry("A1", &["10000000000001.01"]), entry("C1", &["10000000000001.02"])]
        );
        let unknown = CheckStatus { transaction: Some("1".into()), ..CheckStatus::default() };
        assert_eq!(list_challenges(&mut state, &unknown), []);
        assert!(matches!(state.run(&CheckStatus::default()), Err(Refusal::Usage(_))));
    }

    #[test]
    fn requires_permission_in_the_token_realms() {
        let mut state = state();
        state.caller.administrator = Some(root_admin());
        add_policy(&mut state, "p", "admin", "checkstatus", "lab");
        let request = |serial: Option<&str>, transaction: Option<&str>| CheckStatus {
            serial: serial.map(str::to_owned),
            transaction: transaction.map(str::to_owned),
            ..CheckStatus::default()
        };
        let is_denied = |result| matches!(result, Err(Refusal::NotAllowed(_)));
        assert!(is_denied(state.run(&request(Some("A1"), None))));
        assert!(is_denied(state.run(&request(None, Some(SECOND_ID)))));
        assert!(!is_denied(state.run(&request(Some("C1"), None))));
        add_policy(&mut state, "p", "admin", "enable", "lab");
        assert!(is_denied(state.run(&request(None, Some("1")))));
    }
}
