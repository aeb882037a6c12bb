//! The node registry. Each node ID is assigned once, bound to one data directory and never reused.
//!
//! These requests change only the registry. Voters are determined by Raft's own membership, which the leader reconciles
//! with the registry. The leader also checks that a quorum would remain, because node reachability is not replicated.

use data_encoding::BASE32_NOPAD;
use sha2::{Digest, Sha256};

use crate::decide::prelude::*;
use crate::record::{InvitationV1, NodeEntry, NodeMemberV1, NodesV1};
use crate::secret::constant_time_eq;

pub const TOKEN_LIFETIME_SECONDS: u64 = 3600;
pub const TOKEN_LIFETIME_SECONDS_MAX: u64 = 7 * 24 * 3600;
const TOKEN_BYTES: usize = 20;
/// Maximum cluster size. This also bounds the size of the registry record.
const MEMBERS_MAX: usize = 64;

/// Creates the node registry of a new cluster, unless it already exists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InitNodeRegistry {
    pub bootstrap_node: RegisterNode,
    /// The other initial nodes, which register without a join token.
    pub expected: Vec<u64>,
}

/// `cluster/token`: reserves the next node ID and issues a single-use join token for it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct InviteNode {
    pub replaces: Option<u64>,
    /// Defaults to [`TOKEN_LIFETIME_SECONDS`].
    pub lifetime_seconds: Option<u64>,
}

/// A node ID and its join token. The token is returned only once, because only its hash is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeInvitation {
    pub node: u64,
    pub token: SecretText,
    pub expires_at: UnixMillis,
}

/// Registers a node and its data directory. Sent by the node itself, which authenticates with its certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegisterNode {
    /// The id in the node's certificate.
    pub node: u64,
    /// Generated randomly when the data directory was created.
    pub incarnation: [u8; 16],
    pub token: Option<SecretText>,
    /// The node's cluster address as `host:port`.
    pub raft_addr: String,
    pub api_url: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegistrationStatus {
    Member,
    /// The cluster is still bootstrapping; retry later.
    RetryLater,
}

/// `cluster/remove`, `cluster/leave`: permanently retires a node ID. The caller must check that a quorum remains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetireNode {
    pub node: u64,
}

/// Writes an audit row for a cluster command that does not change the state, such as a leadership transfer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditClusterCommand {
    pub description: String,
}

/// Returns the node registry, which is empty until bootstrap has completed.
#[must_use]
pub fn nodes(state: &dyn StateRead) -> Arc<NodesV1> {
    state.stored(&key::Nodes).unwrap_or_default()
}

/// Formats IDs as an English list: `1`, `1 and 2`, `1, 2 and 3`.
#[must_use]
pub fn format_id_list(ids: impl IntoIterator<Item = u64>) -> String {
    let ids: Vec<String> = ids.into_iter().map(|id| id.to_string()).collect();
    match ids.split_last() {
        None => "none".to_owned(),
        Some((only, [])) => only.clone(),
        Some((last, others)) => format!("{} and {last}", others.join(", ")),
    }
}

pub(super) fn load(cx: &mut Context<'_>) -> Option<NodesV1> {
    cx.view.get(&key::Nodes).map(Arc::unwrap_or_clone)
}

pub(super) fn store(cx: &mut Context<'_>, nodes: NodesV1) {
    cx.view.put(key::Nodes, nodes);
}

pub(super) fn rejection(text: impl Into<String>) -> Stop {
    Refusal::Conflict(text.into().into()).into()
}

fn members(nodes: &NodesV1) -> impl Iterator<Item = u64> {
    nodes.nodes.iter().filter(|(_, entry)| matches!(entry, NodeEntry::Member(_))).map(|(id, _)| *id)
}

pub(super) fn token_text(node: u64, secret: &[u8]) -> SecretText {
    let text = BASE32_NOPAD.encode(secret.get(..TOKEN_BYTES).unwrap_or(secret)).to_ascii_lowercase();
    SecretText::new(format!("{node}-{text}"))
}

pub(super) fn token_hash(token: &SecretText) -> [u8; 32] {
    Sha256::digest(token.expose().trim().to_ascii_lowercase()).into()
}

impl Request for InitNodeRegistry {
    /// Whether this request created the registry.
    type Reply = bool;
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        if load(cx).is_some() {
            return Ok(false);
        }
        let now = cx.facts.now;
        let mut nodes: BTreeMap<u64, NodeEntry> =
            self.expected.iter().map(|id| (*id, NodeEntry::Expected)).collect();
        nodes
            .insert(self.bootstrap_node.node, NodeEntry::Member(self.bootstrap_node.member(now, None, true)));
        let last_id = nodes.last_key_value().map_or(0, |(id, _)| *id);
        store(cx, NodesV1 { last_id, nodes });
        Ok(true)
    }
}

impl Request for InviteNode {
    type Reply = NodeInvitation;

    fn decide(&self, cx: &mut Context<'_>) -> Result<NodeInvitation, Stop> {
        self.invite(cx, token_hash)
    }
}

impl InviteNode {
    pub(super) fn invite(
        &self,
        cx: &mut Context<'_>,
        hash: fn(&SecretText) -> [u8; 32],
    ) -> Result<NodeInvitation, Stop> {
        let lifetime = self.lifetime_seconds.unwrap_or(TOKEN_LIFETIME_SECONDS);
        if lifetime == 0 || lifetime > TOKEN_LIFETIME_SECONDS_MAX {
            let problem = format!("must be between 1 and {TOKEN_LIFETIME_SECONDS_MAX} seconds");
            return Err(Refusal::invalid("lifetime", problem).into());
        }
        let now = cx.facts.now;
        let mut nodes =
            load(cx).ok_or_else(|| Refusal::Unavailable(text!(error_cluster_still_bootstrapping_try)))?;
        if let Some(old) = self.replaces
            && !matches!(nodes.nodes.get(&old), Some(NodeEntry::Member(_)))
        {
            let member_ids = format_id_list(members(&nodes));
            return Err(Refusal::NotFound(text!(error_node_old_cannot_replaced, old, member_ids)).into());
        }
        nodes.retire_stale_invitations(now, self.replaces);
        if nodes.nodes.values().filter(|entry| !matches!(entry, NodeEntry::Retired(_))).count() >= MEMBERS_MAX
        {
            return Err(rejection(format!("a cluster can have at most {MEMBERS_MAX} nodes")));
        }
        let node = nodes.last_id.checked_add(1).ok_or_else(|| rejection("there are no node ids left"))?;
        let token = token_text(node, &cx.random.bytes::<TOKEN_BYTES>());
        let expires_at = now.plus_seconds(lifetime);
        let invitation = InvitationV1 { token_hash: hash(&token), expires_at, replaces: self.replaces };
        nodes.last_id = node;
        nodes.nodes.insert(node, NodeEntry::Invited(invitation));
        store(cx, nodes);
        cx.audit.success = true;
        cx.note(&format!("node {node} invited"));
        Ok(NodeInvitation { node, token, expires_at })
    }
}

impl NodesV1 {
    /// Returns the member that uses `address`, unless it is `node` or the member that `node` replaces.
    pub(super) fn address_conflict(&self, node: u64, address: &str, replaces: Option<u64>) -> Option<u64> {
        self.nodes.iter().find_map(|(id, entry)| {
            let is_taken = matches!(entry, NodeEntry::Member(member) if *member.raft_addr == *address);
            (is_taken && *id != node && Some(*id) != replaces).then_some(*id)
        })
    }

    /// Retires the node IDs reserved by expired invitations, and by earlier invitations that were meant to replace the
    /// same member.
    fn retire_stale_invitations(&mut self, now: UnixMillis, replaces: Option<u64>) {
        for entry in self.nodes.values_mut() {
            if let NodeEntry::Invited(invitation) = entry
                && (invitation.expires_at <= now || (replaces.is_some() && invitation.replaces == replaces))
            {
                *entry = NodeEntry::Retired(now);
            }
        }
    }
}

impl RegisterNode {
    pub(super) fn member(&self, joined_at: UnixMillis, replaces: Option<u64>, first: bool) -> NodeMemberV1 {
        NodeMemberV1 {
            incarnation: self.incarnation,
            raft_addr: self.raft_addr.as_str().into(),
            api_url: self.api_url.as_str().into(),
            joined_at,
            replaces,
            first,
        }
    }

    /// Returns the node's new registry entry, or `None` if it is unchanged.
    fn updated_entry(
        &self,
        known: Option<&NodeEntry>,
        last_id: u64,
        now: UnixMillis,
    ) -> Result<Option<NodeMemberV1>, Stop> {
        let id = self.node;
        match known {
            Some(NodeEntry::Expected) => Ok(Some(self.member(now, None, true))),
            Some(NodeEntry::Invited(invitation)) => {
                self.check_token(invitation, now)?;
                Ok(Some(self.member(now, invitation.replaces, false)))
            }
            Some(NodeEntry::Member(member)) if member.incarnation == self.incarnation => {
                let fresh = self.member(member.joined_at, member.replaces, member.first);
                Ok((fresh != *member).then_some(fresh))
            }
            Some(NodeEntry::Member(_)) => Err(rejection(format!(
                "node {id} is registered with a different data directory; a node that lost its data must not rejoin \
                 under its old id; run `tessera cluster replace {id}` and join with the new node id that it prints, or \
                 use `tessera setup token --replace {id}`"
            ))),
            Some(NodeEntry::Retired(_)) => Err(retired_error(id)),
            None if id <= last_id => Err(retired_error(id)),
            None => Err(rejection(format!(
                "node id {id} was never issued; run `tessera cluster token` to get an id and a join token"
            ))),
        }
    }

    /// Rejects an address that another member uses, since a node could then replicate to itself. A replacement node may
    /// reuse the address of the member it replaces.
    fn check_address(&self, nodes: &NodesV1, replaces: Option<u64>) -> Result<(), Stop> {
        match nodes.address_conflict(self.node, &self.raft_addr, replaces) {
            None => Ok(()),
            Some(taken) => Err(rejection(format!(
                "node {taken} already uses the address {}; remove it with `tessera cluster remove {taken}` or \
                 replace it with `tessera cluster replace {taken}`",
                self.raft_addr
            ))),
        }
    }

    fn check_token(&self, invitation: &InvitationV1, now: UnixMillis) -> Result<(), Stop> {
        let id = self.node;
        let Some(token) = &self.token else {
            return Err(rejection(format!(
                "node {id} needs its join token; pass it to `tessera cluster join` or set TESSERA_CLUSTER_JOIN_TOKEN"
            )));
        };
        if !constant_time_eq(&token_hash(token), &invitation.token_hash) {
            return Err(Refusal::Denied(format!("invalid join token for node {id}").into()).into());
        }
        if invitation.expires_at <= now {
            return Err(rejection(format!(
                "the join token for node {id} has expired; run `tessera cluster token` to get a new id and token, or \
                 start again with `tessera setup token`"
            )));
        }
        Ok(())
    }
}

fn retired_error(id: u64) -> Stop {
    rejection(format!(
        "node id {id} was removed from the cluster and cannot be reused; empty the data directory and run `tessera \
         cluster token` to get a new id and join token, or start again with `tessera setup token`"
    ))
}

impl Request for RegisterNode {
    type Reply = RegistrationStatus;

    fn decide(&self, cx: &mut Context<'_>) -> Result<RegistrationStatus, Stop> {
        cx.note(&format!("node {}", self.node));
        let Some(mut nodes) = load(cx) else { return Ok(RegistrationStatus::RetryLater) };
        let entry = self.updated_entry(nodes.nodes.get(&self.node), nodes.last_id, cx.facts.now)?;
        if let Some(member) = entry {
            // Members may swap addresses. The leader uses a member's new address only once the member answers there.
            if !matches!(nodes.nodes.get(&self.node), Some(NodeEntry::Member(_))) {
                self.check_address(&nodes, member.replaces)?;
            }
            nodes.nodes.insert(self.node, NodeEntry::Member(member));
            store(cx, nodes);
        }
        cx.audit.success = true;
        Ok(RegistrationStatus::Member)
    }
}

impl Request for RetireNode {
    /// False if the node was already retired.
    type Reply = bool;

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let id = self.node;
        let mut nodes = load(cx).unwrap_or_default();
        let member_ids = format_id_list(members(&nodes));
        match nodes.nodes.get(&id) {
            Some(NodeEntry::Retired(_)) => {
                cx.audit.success = true;
                return Ok(false);
            }
            Some(NodeEntry::Member(_)) if members(&nodes).count() == 1 => {
                return Err(rejection(format!(
                    "node {id} is the only member of the cluster and cannot be removed"
                )));
            }
            Some(NodeEntry::Member(_) | NodeEntry::Expected | NodeEntry::Invited(_)) => {}
            None => {
                return Err(Refusal::NotFound(text!(error_cannot_remove_unknown_node, id, member_ids)).into());
            }
        }
        nodes.nodes.insert(id, NodeEntry::Retired(cx.facts.now));
        store(cx, nodes);
        cx.audit.success = true;
        cx.note(&format!("node {id} removed"));
        Ok(true)
    }
}

impl Request for AuditClusterCommand {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        cx.audit.success = true;
        cx.note(&self.description);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::test_state::TestState;

    fn node(id: u64, incarnation: u8) -> RegisterNode {
        RegisterNode {
            node: id,
            incarnation: [incarnation; 16],
            token: None,
            raft_addr: format!("otp{id}:7580"),
            api_url: format!("https://otp{id}:7480"),
        }
    }

    fn register_request_with_token(id: u64, incarnation: u8, token: &SecretText) -> RegisterNode {
        RegisterNode { token: Some(token.clone()), ..node(id, incarnation) }
    }

    fn bootstrapped_state() -> TestState {
        let mut state = TestState::new();
        let request = InitNodeRegistry { bootstrap_node: node(1, 1), expected: vec![2, 3] };
        assert_eq!(state.run(&request), Ok(true));
        state
    }

    #[track_caller]
    fn assert_rejected(state: &mut TestState, request: &RegisterNode, part: &str) {
        match state.run(request) {
            Err(Refusal::Conflict(text) | Refusal::Denied(text)) => {
                assert!(text.to_string().contains(part), "{part:?} is not in {text:?}");
            }
            other => panic!("{other:?}"),
        }
        assert!(!state.last_audit().success && state.last_audit().info.contains(part));
    }

    #[test]
    fn registry_is_initialized_only_once() {
        let mut state = bootstrapped_state();
        assert_eq!(state.run(&InitNodeRegistry { bootstrap_node: node(7, 9), expected: vec![] }), Ok(false));
        assert_eq!(nodes(&state).last_id, 3);
        assert!(!nodes(&state).nodes.contains_key(&7));
    }

    #[test]
    fn initial_nodes_register_once_without_a_join_token() {
        let mut state = TestState::new();
        assert_eq!(state.run(&node(2, 2)), Ok(RegistrationStatus::RetryLater));
        let mut state = bootstrapped_state();
        assert_eq!(state.run(&node(2, 2)), Ok(RegistrationStatus::Member));
        assert_eq!(state.run(&node(2, 2)), Ok(RegistrationStatus::Member), "retry after a lost response");
        assert_rejected(&mut state, &node(2, 5), "tessera cluster replace 2");
        assert_rejected(&mut state, &node(1, 5), "tessera cluster replace 1");
    }

    #[test]
    fn join_token_is_single_use_and_bound_to_its_node() {
        let mut state = bootstrapped_state();
        let first = state.run(&InviteNode::default()).unwrap();
        let second = state.run(&InviteNode::default()).unwrap();
        assert_eq!((first.node, second.node), (4, 5));
        assert!(first.token.expose().starts_with("4-") && first.token.expose().len() == 34);
        assert_ne!(first.token.expose()[2..], second.token.expose()[2..]);
        assert_rejected(&mut state, &node(4, 4), "needs its join token");
        assert_rejected(&mut state, &register_request_with_token(4, 4, &second.token), "invalid join token");
        assert_rejected(&mut state, &register_request_with_token(6, 4, &second.token), "never issued");
        assert_eq!(
            state.run(&register_request_with_token(4, 4, &first.token)),
            Ok(RegistrationStatus::Member)
        );
        assert_eq!(
            state.run(&register_request_with_token(4, 4, &first.token)),
            Ok(RegistrationStatus::Member)
        );
        assert_rejected(
            &mut state,
            &register_request_with_token(4, 8, &first.token),
            "tessera cluster replace 4",
        );
        let stored = format!("{:?}", nodes(&state));
        assert!(
            !stored.contains(&first.token.expose()[2..]) && !stored.contains(&second.token.expose()[2..])
        );
    }

    #[test]
    fn expired_token_is_rejected_and_its_id_retired() {
        let mut state = bootstrapped_state();
        let invited = state.run(&InviteNode { lifetime_seconds: Some(60), ..InviteNode::default() }).unwrap();
        state.now = state.now.plus_seconds(60);
        assert_rejected(&mut state, &register_request_with_token(4, 4, &invited.token), "has expired");
        assert_eq!(state.run(&InviteNode::default()).unwrap().node, 5);
        assert_rejected(&mut state, &register_request_with_token(4, 4, &invited.token), "cannot be reused");
    }

    #[test]
    fn join_token_lifetime_is_limited_to_a_week() {
        let mut state = bootstrapped_state();
        for lifetime in [0, TOKEN_LIFETIME_SECONDS_MAX + 1] {
            let request = InviteNode { lifetime_seconds: Some(lifetime), replaces: None };
            assert!(matches!(state.run(&request), Err(Refusal::InvalidParameter { .. })));
        }
    }

    #[test]
    fn a_removed_id_is_never_used_again() {
        let mut state = bootstrapped_state();
        let invited = state.run(&InviteNode::default()).unwrap();
        state.run(&register_request_with_token(4, 4, &invited.token)).unwrap();
        assert_eq!(state.run(&RetireNode { node: 4 }), Ok(true));
        assert_eq!(state.run(&RetireNode { node: 4 }), Ok(false));
        assert_rejected(&mut state, &register_request_with_token(4, 4, &invited.token), "cannot be reused");
        assert_rejected(&mut state, &node(4, 9), "cannot be reused");
        assert_eq!(state.run(&InviteNode::default()).unwrap().node, 5);
        assert!(
            matches!(state.run(&RetireNode { node: 9 }), Err(Refusal::NotFound(text)) if text.to_string().contains("members: 1"))
        );
    }

    #[test]
    fn last_member_cannot_be_removed() {
        let mut state = bootstrapped_state();
        assert!(
            matches!(state.run(&RetireNode { node: 1 }), Err(Refusal::Conflict(text)) if text.to_string().contains("only member"))
        );
        assert_eq!(state.run(&RetireNode { node: 2 }), Ok(true), "an initial node that never registered");
        assert_rejected(&mut state, &node(2, 2), "cannot be reused");
    }

    #[test]
    fn member_has_at_most_one_replacement() {
        let mut state = bootstrapped_state();
        let replacement_for = |old| InviteNode { replaces: Some(old), ..InviteNode::default() };
        assert!(
            matches!(state.run(&replacement_for(2)), Err(Refusal::NotFound(text)) if text.to_string().contains("members: 1"))
        );
        state.run(&node(2, 2)).unwrap();
        let first = state.run(&replacement_for(2)).unwrap();
        let second = state.run(&replacement_for(2)).unwrap();
        assert_rejected(
            &mut state,
            &register_request_with_token(first.node, 4, &first.token),
            "cannot be reused",
        );
        state.run(&register_request_with_token(second.node, 5, &second.token)).unwrap();
        let nodes = nodes(&state);
        let Some(NodeEntry::Member(member)) = nodes.nodes.get(&second.node) else { panic!("{nodes:?}") };
        assert_eq!((member.replaces, member.first), (Some(2), false));
    }

    #[test]
    fn only_a_replacement_may_reuse_an_address() {
        let mut state = bootstrapped_state();
        state.run(&node(2, 2)).unwrap();
        let reuse_address = |invitation: &NodeInvitation| RegisterNode {
            raft_addr: "otp2:7580".to_owned(),
            ..register_request_with_token(invitation.node, 9, &invitation.token)
        };
        let invitation = state.run(&InviteNode::default()).unwrap();
        assert_rejected(&mut state, &reuse_address(&invitation), "tessera cluster replace 2");
        let invitation = state.run(&InviteNode { replaces: Some(2), ..InviteNode::default() }).unwrap();
        assert_eq!(state.run(&reuse_address(&invitation)), Ok(RegistrationStatus::Member));
    }

    #[test]
    fn a_member_may_move_to_another_address() {
        let mut state = bootstrapped_state();
        state.run(&node(2, 2)).unwrap();
        let moved = RegisterNode { raft_addr: "new:1".to_owned(), ..node(2, 2) };
        assert_eq!(state.run(&moved), Ok(RegistrationStatus::Member));
        let nodes = nodes(&state);
        assert!(matches!(&nodes.nodes[&2], NodeEntry::Member(member) if &*member.raft_addr == "new:1"));
        assert!(state.decide(&moved).txn.writes.is_empty(), "nothing to write the second time");
    }

    #[test]
    fn formats_id_lists() {
        assert_eq!(format_id_list([]), "none");
        assert_eq!(format_id_list([1]), "1");
        assert_eq!(format_id_list([1, 2]), "1 and 2");
        assert_eq!(format_id_list([1, 2, 3]), "1, 2 and 3");
    }
}
