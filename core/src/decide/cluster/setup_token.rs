//! Setup tokens, which `tessera setup join` exchanges for the cluster's keys.
//!
//! A setup token is stored as an invitation, but with a different kind of hash than a join token. Redeeming it replaces
//! that hash with the ordinary one, which turns the setup token into the new node's join token. A setup token can
//! therefore be exchanged for the keys only once, and a join token can never be exchanged for them.

use sha2::{Digest, Sha256};

use super::node_registry::{
    InviteNode, NodeInvitation, TOKEN_LIFETIME_SECONDS, load, rejection, store, token_hash,
};
use super::setup_issuers::{ISSUER_RIGHTS, IssuerStatus, issuer_status, record_issuer, record_redemption};
use crate::decide::prelude::*;
use crate::decide::rights::{require, require_all_rights};
use crate::decision::facts::is_api_key;
use crate::record::NodeEntry;
use crate::secret::constant_time_eq;

pub const LIFETIME_SECONDS_MAX: u64 = 24 * 3600;

/// Reserves the next node ID and issues a setup token for it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct IssueSetupToken(pub InviteNode);

/// Like [`IssueSetupToken`], but checks no permission. Only for an operator who has access to the node's files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IssueSetupTokenAsOperator;

/// Consumes a setup token. The cluster's keys may be sent to the new node only after this request has been committed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RedeemSetupToken {
    pub token: SecretText,
    /// The new node's cluster address as `host:port`.
    pub raft_addr: String,
}

/// Hashes a setup token with an uppercase prefix. [`token_hash`] converts its input to lowercase, so it never hashes
/// this prefix, and no join token can have the same hash as a setup token.
pub(super) fn hash_setup_token(token: &SecretText) -> [u8; 32] {
    Sha256::new().chain_update("SETUP ").chain_update(token.expose()).finalize().into()
}

fn unusable_token_error(problem: &str) -> Stop {
    rejection(format!("the setup token {problem}; create a new one with `tessera setup token`"))
}

impl Request for IssueSetupToken {
    type Reply = NodeInvitation;

    fn decide(&self, cx: &mut Context<'_>) -> Result<NodeInvitation, Stop> {
        if cx.facts.caller.administrator.as_ref().is_some_and(is_api_key) {
            return Err(Refusal::NotAllowed("an API key cannot create setup tokens".into()).into());
        }
        for action in ISSUER_RIGHTS {
            require(cx, action)?;
        }
        require_all_rights(cx, "create setup tokens")?;
        if self.0.lifetime_seconds.is_some_and(|seconds| !(1..=LIFETIME_SECONDS_MAX).contains(&seconds)) {
            let problem = format!("must be between 1 and {LIFETIME_SECONDS_MAX} seconds");
            return Err(Refusal::invalid("lifetime", problem).into());
        }
        let invitation = self.0.invite(cx, hash_setup_token)?;
        record_issuer(cx, invitation.node)?;
        Ok(invitation)
    }
}

impl Request for IssueSetupTokenAsOperator {
    type Reply = NodeInvitation;

    fn decide(&self, cx: &mut Context<'_>) -> Result<NodeInvitation, Stop> {
        let invitation = InviteNode::default().invite(cx, hash_setup_token)?;
        record_issuer(cx, invitation.node)?;
        Ok(invitation)
    }
}

impl Request for RedeemSetupToken {
    /// The new node's ID.
    type Reply = u64;

    fn decide(&self, cx: &mut Context<'_>) -> Result<u64, Stop> {
        const INVALID: &str = "is invalid";
        const USED: &str = "has already been used";
        let id = self.token.expose().split_once('-').and_then(|(id, _)| id.parse::<u64>().ok());
        let id = id.ok_or_else(|| unusable_token_error(INVALID))?;
        cx.note(&format!("node {id}"));
        let mut nodes = load(cx).unwrap_or_default();
        let invitation = match nodes.nodes.get_mut(&id) {
            Some(NodeEntry::Invited(invitation)) => invitation,
            Some(NodeEntry::Member(_)) => return Err(unusable_token_error(USED)),
            Some(NodeEntry::Retired(_)) => return Err(unusable_token_error("has expired or was revoked")),
            Some(NodeEntry::Expected) | None => return Err(unusable_token_error(INVALID)),
        };
        let join_hash = token_hash(&self.token);
        if constant_time_eq(&join_hash, &invitation.token_hash) {
            return Err(unusable_token_error(USED));
        }
        if !constant_time_eq(&hash_setup_token(&self.token), &invitation.token_hash) {
            return Err(unusable_token_error(INVALID));
        }
        if invitation.expires_at <= cx.facts.now {
            return Err(unusable_token_error("has expired"));
        }
        match issuer_status(cx, id)? {
            IssuerStatus::Entitled => record_redemption(cx, id),
            IssuerStatus::NotEntitled => {
                return Err(unusable_token_error("was issued by an administrator who is no longer an Owner"));
            }
            IssuerStatus::Unknown => {
                return Err(Refusal::Unavailable(
                    "failed to check the setup token's issuer: a resolver is unavailable; try again later"
                        .into(),
                )
                .into());
            }
        }
        invitation.token_hash = join_hash;
        // Extend the invitation, because the node needs time to start even if the setup token was about to expire.
        invitation.expires_at = cx.facts.now.plus_seconds(TOKEN_LIFETIME_SECONDS);
        let replaces = invitation.replaces;
        if let Some(other) = nodes.address_conflict(id, &self.raft_addr, replaces) {
            return Err(rejection(format!(
                "node {other} already uses this address; to replace that node, create a token with `tessera \
                 setup token --replace {other}`"
            )));
        }
        store(cx, nodes);
        cx.audit.success = true;
        Ok(id)
    }
}

#[cfg(test)]
mod tests {
    use super::super::node_registry::{InitNodeRegistry, RegisterNode, RegistrationStatus, RetireNode};
    use super::*;
    use crate::decide::test_state::TestState;

    fn register(node: u64, token: &str) -> RegisterNode {
        let (token, raft_addr) = (Some(token.into()), format!("otp{node}:7580"));
        RegisterNode { node, incarnation: [1; 16], token, raft_addr, api_url: String::new() }
    }

    fn redeem(token: &str) -> RedeemSetupToken {
        RedeemSetupToken { token: token.into(), raft_addr: "otp2:7580".to_owned() }
    }

    fn cluster_with_token() -> (TestState, String) {
        let mut state = TestState::new();
        state.run(&InitNodeRegistry { bootstrap_node: register(1, ""), expected: vec![] }).unwrap();
        let token = state.run(&IssueSetupToken::default()).unwrap().token.expose().to_owned();
        (state, token)
    }

    #[track_caller]
    fn assert_rejected(state: &mut TestState, token: &str, reason: &str) {
        let message = state.run(&redeem(token)).unwrap_err().to_string();
        assert!(message.contains(reason), "{message}");
        assert!(!state.last_audit().success);
    }

    #[test]
    fn a_token_is_redeemed_once_and_then_admits_its_node() {
        let (mut state, token) = cluster_with_token();
        state.now = state.now.plus_seconds(3599);
        assert_eq!(state.run(&redeem(&token)), Ok(2));
        assert_rejected(&mut state, &token, "already been used");
        state.now = state.now.plus_seconds(60);
        assert_eq!(state.run(&register(2, &token)), Ok(RegistrationStatus::Member));
        assert_rejected(&mut state, &token, "already been used");
    }

    #[test]
    fn setup_tokens_and_join_tokens_are_not_interchangeable() {
        let (mut state, token) = cluster_with_token();
        assert!(state.run(&register(2, &token)).is_err());
        assert!(state.run(&register(2, &format!("SETUP {token}"))).is_err());
        let join_token = state.run(&InviteNode::default()).unwrap().token;
        assert!(state.run(&redeem(join_token.expose())).is_err());
    }

    #[test]
    fn failed_attempts_do_not_use_up_the_token() {
        let (mut state, token) = cluster_with_token();
        for altered in ["", "2-", &token[..33], &token.to_uppercase(), &format!("1{token}")] {
            assert_rejected(&mut state, altered, "is invalid");
        }
        let taken = RedeemSetupToken { raft_addr: "otp1:7580".to_owned(), ..redeem(&token) };
        assert!(state.run(&taken).unwrap_err().to_string().contains("--replace 1"));
        assert_eq!(state.run(&redeem(&token)), Ok(2));
    }

    #[test]
    fn expired_and_revoked_tokens_are_rejected() {
        let (mut state, token) = cluster_with_token();
        state.now = state.now.plus_seconds(3600);
        assert_rejected(&mut state, &token, "has expired");
        let (mut state, token) = cluster_with_token();
        state.run(&RetireNode { node: 2 }).unwrap();
        assert_rejected(&mut state, &token, "revoked");
    }

    #[test]
    fn the_lifetime_is_limited_to_a_day() {
        let (mut state, _) = cluster_with_token();
        for (seconds, is_valid) in [(0, false), (86_400, true), (86_401, false)] {
            let request = IssueSetupToken(InviteNode { lifetime_seconds: Some(seconds), replaces: None });
            assert_eq!(state.run(&request).is_ok(), is_valid, "{seconds}");
        }
    }
}
