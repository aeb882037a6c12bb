//! Makes a stopped node the only member of its cluster.

use std::collections::BTreeMap;
use std::error::Error;
use std::net::{TcpStream, ToSocketAddrs as _};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use rustls::{ClientConfig, ClientConnection, RootCertStore};
use tessera_connectors::crypto_provider;
use tessera_core::decide::cluster::node_registry::{NodeInvitation, RegisterNode, format_id_list};
use tessera_core::decide::cluster::recover::{InvitationKind, Recover, open_invitations};
use tessera_core::decide::cluster::unseen_otps::SkipSummary;
use tessera_core::time::UnixMillis;
use tessera_raft::cluster::Member;
use tessera_raft::recovery::restore::RestoreError;
use tessera_raft::recovery::stopped_store::LockedDir;

use super::{KeptData, StoppedNode, StoppedNodeError, as_owner};
use crate::backup::{decide_offline, target};
use crate::certificates;
use crate::config::NodeConfig;
use crate::membership::start_request;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Also covers name resolution, whose servers may have been lost too.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(5);

/// The default look-ahead window, so that none of the OTPs that the survivor would have accepted next stays valid.
pub const DEFAULT_OTPS_TO_SKIP: u64 = 10;

#[derive(Clone, Debug)]
pub struct Recovery {
    /// `None` if an earlier run has already skipped the OTPs.
    pub skipped: Option<SkipSummary>,
    pub kept: Option<KeptData>,
    /// The tokens for the nodes that replace the lost ones; see [`invitation_kind`].
    pub invitations: Vec<NodeInvitation>,
}

/// Only a node with HTTPS and the CA's key can redeem setup tokens.
#[must_use]
pub const fn invitation_kind(config: &NodeConfig) -> InvitationKind {
    if config.cluster.renewal.is_some() && config.http.tls.is_some() {
        InvitationKind::SetupToken
    } else {
        InvitationKind::JoinToken
    }
}

/// Locks the data directory, and finishes an interrupted recovery.
fn lock(config: &NodeConfig) -> Result<LockedDir, StoppedNodeError> {
    as_owner(&config.node.data_dir, || {
        let dir = LockedDir::open(&config.node.data_dir)?;
        dir.finish_recovery()?;
        Ok::<_, StoppedNodeError>(dir)
    })
}

/// Recovers the data of another cluster ID into the configured one. Returns `None` if it already belongs to that.
pub fn recover_into_configured_cluster(
    config: &NodeConfig,
    otps_to_skip: u64,
    now: UnixMillis,
) -> Result<Option<Recovery>, StoppedNodeError> {
    let dir = lock(config)?;
    if dir.belongs_to(&config.cluster.id)? {
        return Ok(None);
    }
    let node = StoppedNode::load(config, dir, None)?;
    node.ensure_not_removed()?;
    node.replace_cluster(otps_to_skip, 0, now).map(Some)
}

impl<'a> StoppedNode<'a> {
    /// Like [`Self::open`], but finishes an interrupted recovery, and fails if another member is running.
    pub fn open_for_recovery(config: &'a NodeConfig) -> Result<Self, StoppedNodeError> {
        let node = Self::load(config, lock(config)?, Some(&config.cluster.id))?;
        node.ensure_not_removed()?;
        ensure_none_running(config, node.store.other_members())?;
        Ok(node)
    }

    fn ensure_not_removed(&self) -> Result<(), StoppedNodeError> {
        if start_request::was_removed(&self.config.node.data_dir) {
            return Err(StoppedNodeError::Removed);
        }
        Ok(())
    }

    /// Returns the IDs and cluster addresses of the other members.
    #[must_use]
    pub fn other_members(&self) -> Vec<(u64, String)> {
        self.store.other_members().into_iter().map(|(id, member)| (id, member.raft_addr)).collect()
    }

    /// Returns true if [`Self::recover`] would only repeat the result of an earlier recovery.
    #[must_use]
    pub fn is_recovered(&self) -> bool {
        self.store.is_recovered()
    }

    /// Recovers the cluster under its old ID, so that the configuration and certificates stay valid.
    pub fn recover(self, otps_to_skip: u64, now: UnixMillis) -> Result<Recovery, StoppedNodeError> {
        if self.is_recovered() {
            let invitations =
                open_invitations(self.store.state(), &self.keyring, invitation_kind(self.config), now);
            return Ok(Recovery {
                skipped: None,
                kept: KeptData::find(&self.config.node.data_dir),
                invitations,
            });
        }
        let lost_voters = self.store.voter_count().saturating_sub(1);
        self.replace_cluster(otps_to_skip, lost_voters, now)
    }

    fn replace_cluster(
        self,
        otps_to_skip: u64,
        invitations: usize,
        now: UnixMillis,
    ) -> Result<Recovery, StoppedNodeError> {
        let origin = format!(
            "recovered from node {}, whose last entry is from {}; removed nodes: {}",
            self.config.node.id,
            self.last_entry_at().format("%FT%TZ"),
            format_id_list(self.store.other_members().into_keys())
        );
        let Self { config, store, keyring } = self;
        let survivor = RegisterNode {
            node: config.node.id,
            incarnation: store.incarnation(),
            token: None,
            raft_addr: config.cluster.advertised_address.clone(),
            api_url: config.http.url.clone(),
        };
        let kind = invitation_kind(config);
        let request = Recover { survivor, origin, otps_to_skip, invitations, invitation_kind: kind };
        let (skipped, txn) =
            decide_offline(store.state(), &keyring, config, "cluster/recover", now, &request)
                .map_err(RestoreError::InvalidState)?;
        let state = as_owner(&config.node.data_dir, || store.recover(&target(config), txn))?;
        Ok(Recovery {
            skipped: Some(skipped),
            kept: KeptData::find(&config.node.data_dir),
            invitations: open_invitations(&state, &keyring, kind, now),
        })
    }
}

/// Fails if a member's address answers with that member's certificate. Silence proves nothing, so the operator has to
/// confirm it too.
fn ensure_none_running(config: &NodeConfig, members: BTreeMap<u64, Member>) -> Result<(), StoppedNodeError> {
    let roots = certificates::load_client_cas(&config.cluster.tls.ca)?;
    let (sender, running) = mpsc::channel();
    for (node, Member { raft_addr: address, .. }) in members {
        let (name, roots, sender) =
            (certificates::node_name(&config.cluster.id, node), roots.clone(), sender.clone());
        std::thread::spawn(move || {
            if handshake(&address, name, roots).is_ok() {
                // Only the first answer is awaited.
                let _ = sender.send(StoppedNodeError::PeerRunning { node, address });
            }
        });
    }
    drop(sender);
    running.recv_timeout(TOTAL_TIMEOUT).map_or(Ok(()), Err)
}

/// With TLS 1.3, the server proves its name before it rejects a client without a certificate.
fn handshake(address: &str, name: String, roots: RootCertStore) -> Result<(), Box<dyn Error>> {
    let connect = |address| TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).ok();
    let mut stream = address.to_socket_addrs()?.find_map(connect).ok_or("failed to connect")?;
    stream.set_read_timeout(Some(TOTAL_TIMEOUT))?;
    let config = ClientConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .with_root_certificates(roots)
        .with_no_client_auth();
    let mut connection = ClientConnection::new(Arc::new(config), name.try_into()?)?;
    let result = connection.complete_io(&mut stream);
    if connection.is_handshaking() {
        Err(result.err().map_or_else(|| "timed out".into(), Into::into))
    } else {
        Ok(())
    }
}
