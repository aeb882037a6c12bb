//! Decides which packets to process. Dropping a packet is cheap: at most one HMAC, with no task or audit row.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tessera_api_http::metrics::EndpointMetrics;
use tessera_api_http::metrics::drop_reason::DropReason;
use tessera_api_http::state::SharedState;
use tessera_core::algo::radius::dictionary::{EAP_MESSAGE, PROXY_STATE};
use tessera_core::algo::radius::{ACCESS_REQUEST, Authenticator, Packet, STATUS_SERVER, Signature};
use tessera_core::radius_client::{RadiusClientEntry, longest_prefix_match};
use tessera_core::user::{RadiusClientName, RealmName};
use zeroize::Zeroizing;

/// The maximum number of concurrent requests, including those waiting for a phone.
const IN_FLIGHT_MAX: usize = 4096;

/// The key for detecting retransmissions (RFC 5080 section 2.2.2).
type PacketKey = (SocketAddr, u8, Authenticator);

/// State shared by all requests.
pub(crate) struct Server {
    pub(crate) shared: Arc<SharedState>,
    pub(crate) metrics: EndpointMetrics,
    in_flight: Mutex<BTreeSet<PacketKey>>,
    is_stopped: AtomicBool,
}

/// A request from a known RADIUS client. Retransmissions are ignored for as long as this value is alive.
pub(crate) struct AdmittedRequest {
    pub(crate) server: Arc<Server>,
    pub(crate) peer: SocketAddr,
    pub(crate) client: RadiusClientName,
    pub(crate) realm: Option<RealmName>,
    pub(crate) secret: Zeroizing<Vec<u8>>,
    pub(crate) bytes: Zeroizing<Vec<u8>>,
    identity: PacketKey,
}

impl Drop for AdmittedRequest {
    fn drop(&mut self) {
        self.server.in_flight().remove(&self.identity);
    }
}

impl Server {
    pub(crate) fn new(shared: Arc<SharedState>) -> Self {
        Self {
            metrics: shared.metrics.endpoint("radius"),
            shared,
            in_flight: Mutex::default(),
            is_stopped: false.into(),
        }
    }

    fn in_flight(&self) -> MutexGuard<'_, BTreeSet<PacketKey>> {
        self.in_flight.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn has_pending_requests(&self) -> bool {
        !self.in_flight().is_empty()
    }

    /// Stops admitting requests.
    pub(crate) fn stop(&self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }

    pub(crate) fn record_drop(&self, reason: DropReason, peer: SocketAddr) {
        self.shared.metrics.drops.record_drop(reason, peer.ip(), self.shared.node.store().now());
    }

    /// Authenticates a packet. `is_eligible` selects the RADIUS clients allowed on its transport.
    pub(crate) fn admit(
        self: &Arc<Self>,
        bytes: &[u8],
        peer: SocketAddr,
        is_eligible: impl Fn(&RadiusClientEntry) -> bool,
    ) -> Result<AdmittedRequest, DropReason> {
        let configuration = self.shared.node.configuration();
        let client = longest_prefix_match(&configuration.radius_clients, peer.ip(), is_eligible)
            .ok_or(DropReason::UnknownClient);
        // Catch panics. A single loop receives all packets, so one bad packet could otherwise stop RADIUS on all nodes.
        let check = |client| catch_unwind(AssertUnwindSafe(|| self.check(bytes, peer, client)));
        client
            .and_then(|client| check(client).unwrap_or(Err(DropReason::Malformed)))
            .inspect_err(|reason| self.record_drop(*reason, peer))
    }

    fn check(
        self: &Arc<Self>,
        bytes: &[u8],
        peer: SocketAddr,
        client: &RadiusClientEntry,
    ) -> Result<AdmittedRequest, DropReason> {
        let packet = Packet::read(bytes).ok_or(DropReason::Malformed)?;
        if !matches!(packet.code, ACCESS_REQUEST | STATUS_SERVER) {
            return Err(DropReason::UnsupportedCode);
        }
        let secret = client.secret(&self.shared.node.keyring()).map_err(|_| DropReason::UnreadableSecret)?;
        match packet.signature(&packet.authenticator, &secret) {
            Signature::Valid => {}
            Signature::Absent if may_be_unsigned(client, &packet) => {}
            Signature::Absent => return Err(DropReason::Unsigned),
            Signature::Invalid => return Err(DropReason::WrongSecret),
        }
        let identity = (peer, packet.identifier, packet.authenticator);
        let mut in_flight = self.in_flight();
        if in_flight.len() >= IN_FLIGHT_MAX || self.is_stopped.load(Ordering::Relaxed) {
            return Err(DropReason::Busy);
        }
        if !in_flight.insert(identity) {
            return Err(DropReason::Duplicate);
        }
        let (client, realm) = (client.name.clone(), client.record.realm.clone());
        Ok(AdmittedRequest {
            server: self.clone(),
            peer,
            client,
            realm,
            secret,
            bytes: bytes.to_vec().into(),
            identity,
        })
    }
}

/// Returns true if the packet may omit the Message-Authenticator. Over UDP, only plain logins may do so.
///
/// The RFCs require signing EAP and Status-Server, and Proxy-State lets an attacker inject chosen bytes into a reply
/// (CVE-2024-3596).
fn may_be_unsigned(client: &RadiusClientEntry, packet: &Packet<'_>) -> bool {
    let is_plain =
        packet.code == ACCESS_REQUEST && packet.get(PROXY_STATE).or(packet.get(EAP_MESSAGE)).is_none();
    client.certificate().is_some() || (client.record.allows_unsigned && is_plain)
}
