//! Prepares the state of a surviving node for a cluster in which it is the only member.
//!
//! Unlike a backup, that state is nearly current and comes with its audit log. So the audit signing key, the sinks'
//! cursors, API keys, links and jobs all stay.

use super::node_registry::{
    self, NodeInvitation, RegisterNode, TOKEN_LIFETIME_SECONDS, token_hash, token_text,
};
use super::setup_token::hash_setup_token;
use super::unseen_otps::{self, SkipSummary};
use crate::decide::admins::session::signing_key;
use crate::decide::prelude::*;
use crate::decide::stored::secrets::put_cluster_secret;
use crate::record::{InvitationV1, NodeEntry};
use crate::secret::SIGNING_KEY_NAME;
use crate::secret::{Keyring, constant_time_eq, hmac_sha256};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recover {
    pub survivor: RegisterNode,
    /// A description of the survivor's data for the audit log.
    pub origin: String,
    /// The number of OTPs to skip per token. 0 also keeps recovery codes valid.
    pub otps_to_skip: u64,
    /// The number of nodes to invite; see [`open_invitations`].
    pub invitations: usize,
    pub invitation_kind: InvitationKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InvitationKind {
    SetupToken,
    JoinToken,
}

impl InvitationKind {
    fn hash(self, token: &SecretText) -> [u8; 32] {
        match self {
            Self::SetupToken => hash_setup_token(token),
            Self::JoinToken => token_hash(token),
        }
    }
}

impl Request for Recover {
    type Reply = SkipSummary;

    fn decide(&self, cx: &mut Context<'_>) -> Result<SkipSummary, Stop> {
        cx.audit.success = true;
        cx.note(&self.origin);
        for (key, _) in cx.view.untracked_state().records(Key::Challenge("".into())) {
            // These may have been used up on the lost nodes.
            if matches!(
                key,
                Key::Challenge(_) | Key::ChallengeOrigin(_) | Key::Message(_) | Key::CachedLogin(_)
            ) {
                cx.view.delete(key);
            }
        }
        // Otherwise, old nodes that come back could issue sessions for this cluster.
        let signing_key: [u8; 32] = cx.random.bytes();
        put_cluster_secret(cx, SIGNING_KEY_NAME, &signing_key)?;
        self.replace_members(cx, &signing_key);
        Ok(unseen_otps::skip(cx, self.otps_to_skip))
    }
}

impl Recover {
    fn replace_members(&self, cx: &mut Context<'_>, signing_key: &[u8]) {
        let (mut registry, now) = (node_registry::load(cx).unwrap_or_default(), cx.facts.now);
        for entry in registry.nodes.values_mut().filter(|entry| !matches!(entry, NodeEntry::Retired(_))) {
            *entry = NodeEntry::Retired(now);
        }
        registry.nodes.insert(self.survivor.node, NodeEntry::Member(self.survivor.member(now, None, true)));
        registry.last_id = registry.last_id.max(self.survivor.node);
        for _ in 0..self.invitations {
            registry.last_id = registry.last_id.saturating_add(1);
            let invitation = InvitationV1 {
                token_hash: self.invitation_kind.hash(&derive_token(signing_key, registry.last_id)),
                expires_at: now.plus_seconds(TOKEN_LIFETIME_SECONDS),
                replaces: None,
            };
            registry.nodes.insert(registry.last_id, NodeEntry::Invited(invitation));
        }
        node_registry::store(cx, registry);
    }
}

/// The tokens are derived, so that an interrupted command can still print them. Anyone with the session signing key
/// could issue such tokens anyway.
fn derive_token(signing_key: &[u8], node: u64) -> SecretText {
    token_text(node, &hmac_sha256(signing_key, &[b"recovery invitation\0", &node.to_be_bytes()]))
}

/// Returns the invitations of the last recovery that can still be used.
#[must_use]
pub fn open_invitations(
    state: &dyn StateRead,
    keyring: &Keyring,
    kind: InvitationKind,
    now: UnixMillis,
) -> Vec<NodeInvitation> {
    let Ok(Some(key)) = signing_key(state, keyring) else { return Vec::new() };
    let registry = node_registry::nodes(state);
    let open = registry.nodes.iter().filter_map(|(node, entry)| {
        let NodeEntry::Invited(invitation) = entry else { return None };
        let (token, expires_at) = (derive_token(&key, *node), invitation.expires_at);
        let is_open = now < expires_at && constant_time_eq(&kind.hash(&token), &invitation.token_hash);
        is_open.then_some(NodeInvitation { node: *node, token, expires_at })
    });
    open.collect()
}
