//! Decides which packets to process. A dropped packet costs at most one HMAC, and no task or audit row.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tessera_api_http::metrics::EndpointMetrics;
use tessera_api_http::metrics::drop_reason::DropReason;
use tessera_api_http::state::Shared;
use tessera_core::algo::radius::dictionary::{EAP_MESSAGE, PROXY_STATE};
use tessera_core::algo::radius::{ACCESS_REQUEST, Authenticator, Packet, STATUS_SERVER, Signature};
use tessera_core::gateway::{Gateway, closest};
use tessera_core::user::{GatewayName, RealmName};
use zeroize::Zeroizing;

/// The maximum number of concurrent requests, including those waiting for a phone.
const OPEN_MAX: usize = 4096;

/// The key for detecting retransmissions (RFC 5080 section 2.2.2).
type Identity = (SocketAddr, u8, Authenticator);

/// State shared by all requests.
pub(crate) struct Server {
    pub(crate) shared: Arc<Shared>,
    pub(crate) metrics: EndpointMetrics,
    open: Mutex<BTreeSet<Identity>>,
    is_stopped: AtomicBool,
}

/// A request from a known RADIUS client. Retransmissions are ignored until it is dropped.
pub(crate) struct Admitted {
    pub(crate) server: Arc<Server>,
    pub(crate) peer: SocketAddr,
    pub(crate) gateway: GatewayName,
    pub(crate) realm: Option<RealmName>,
    pub(crate) secret: Zeroizing<Vec<u8>>,
    pub(crate) bytes: Zeroizing<Vec<u8>>,
    identity: Identity,
}

impl Drop for Admitted {
    fn drop(&mut self) {
        self.server.open().remove(&self.identity);
    }
}

impl Server {
    pub(crate) fn new(shared: Arc<Shared>) -> Self {
        Self {
            metrics: shared.metrics.endpoint("radius"),
            shared,
            open: Mutex::default(),
            is_stopped: false.into(),
        }
    }

    fn open(&self) -> MutexGuard<'_, BTreeSet<Identity>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn has_open_requests(&self) -> bool {
        !self.open().is_empty()
    }

    /// Stops admitting requests.
    pub(crate) fn stop(&self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }

    pub(crate) fn count(&self, reason: DropReason, peer: SocketAddr) {
        self.shared.metrics.drops.count(reason, peer.ip(), self.shared.node.store().now());
    }

    /// Authenticates a packet. `is_eligible` selects the RADIUS clients allowed on its transport.
    pub(crate) fn admit(
        self: &Arc<Self>,
        bytes: &[u8],
        peer: SocketAddr,
        fits: impl Fn(&Gateway) -> bool,
    ) -> Result<Admitted, DropReason> {
        let configuration = self.shared.node.configuration();
        let gateway = closest(&configuration.gateways, peer.ip(), fits).ok_or(DropReason::Stranger);
        // A single loop receives all packets, so a packet that caused a panic could take down every node.
        let check = |gateway| catch_unwind(AssertUnwindSafe(|| self.check(bytes, peer, gateway)));
        gateway
            .and_then(|gateway| check(gateway).unwrap_or(Err(DropReason::Malformed)))
            .inspect_err(|reason| self.count(*reason, peer))
    }

    fn check(
        self: &Arc<Self>,
        bytes: &[u8],
        peer: SocketAddr,
        gateway: &Gateway,
    ) -> Result<Admitted, DropReason> {
        let packet = Packet::read(bytes).ok_or(DropReason::Malformed)?;
        if !matches!(packet.code, ACCESS_REQUEST | STATUS_SERVER) {
            return Err(DropReason::NoLogin);
        }
        let secret = gateway.secret(&self.shared.node.keyring()).map_err(|_| DropReason::Busy)?;
        match packet.signature(&packet.authenticator, &secret) {
            Signature::Right => {}
            Signature::Absent if may_be_unsigned(gateway, &packet) => {}
            Signature::Absent => return Err(DropReason::Unsigned),
            Signature::Wrong => return Err(DropReason::WrongSecret),
        }
        let identity = (peer, packet.identifier, packet.authenticator);
        let mut open = self.open();
        if open.len() >= OPEN_MAX || self.is_stopped.load(Ordering::Relaxed) {
            return Err(DropReason::Busy);
        }
        if !open.insert(identity) {
            return Err(DropReason::Duplicate);
        }
        let (gateway, realm) = (gateway.name.clone(), gateway.record.realm.clone());
        Ok(Admitted {
            server: self.clone(),
            peer,
            gateway,
            realm,
            secret,
            bytes: bytes.to_vec().into(),
            identity,
        })
    }
}

/// Over TLS, the packet is already protected. Otherwise only plain logins may be unsigned.
///
/// The RFCs require signing EAP and Status-Server, and Proxy-State lets an attacker inject chosen bytes into a reply
/// (CVE-2024-3596).
fn may_be_unsigned(gateway: &Gateway, packet: &Packet<'_>) -> bool {
    let is_plain =
        packet.code == ACCESS_REQUEST && packet.get(PROXY_STATE).or(packet.get(EAP_MESSAGE)).is_none();
    gateway.certificate().is_some() || (gateway.record.allows_unsigned && is_plain)
}
