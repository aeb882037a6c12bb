//! Decides which packets to process. Dropping a packet is cheap: it needs no audit row, and only a few a second
//! get a task.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tessera_api_http::metrics::EndpointMetrics;
use tessera_api_http::metrics::drop_reason::DropReason;
use tessera_api_http::reply::Unserved;
use tessera_api_http::request_id::RequestId;
use tessera_api_http::state::SharedState;
use tessera_core::algo::radius::dictionary::{EAP_MESSAGE, NAS_IDENTIFIER, PROXY_STATE};
use tessera_core::algo::radius::nas_identifier::NasKey;
use tessera_core::algo::radius::{
    ACCESS_ACCEPT, ACCESS_REQUEST, ACCOUNTING_REQUEST, ACCOUNTING_RESPONSE, Authenticator, COA_NAK,
    COA_REQUEST, DISCONNECT_NAK, DISCONNECT_REQUEST, Packet, PacketBuilder, STATUS_SERVER, Signature,
};
use tessera_core::configuration::radius_client::{RadiusClientEntry, clients_for_address};
use tessera_core::decide::system::doctor::FaultKind;
use tessera_core::decision::facts::Caller;
use tessera_core::secret::Keyring;
use tessera_core::user::{RadiusClientName, RealmName};
use tessera_node::Cause;
use tessera_texts::Language;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;
use zeroize::Zeroizing;

use crate::accounting_limits::RecentEvents;

/// The maximum number of concurrent requests, including those waiting for a phone.
const IN_FLIGHT_MAX: usize = 8192;

/// How many packets are checked again within [`RECHECK_INTERVAL`]. This bounds the read barriers that forged packets cause.
const RECHECKS_MAX: usize = 32;
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The key for detecting retransmissions (RFC 5080 section 2.2.2).
type PacketKey = (SocketAddr, u8, Authenticator);

/// The requests in progress.
#[derive(Default)]
struct InFlight {
    by_sender: BTreeMap<IpAddr, BTreeSet<PacketKey>>,
    total: usize,
}

impl InFlight {
    /// A sender may hold only as many requests as there is still room for, so it cannot crowd out another.
    fn insert(&mut self, key: PacketKey) -> Result<(), DropReason> {
        let held = self.by_sender.get(&key.0.ip());
        if held.is_some_and(|held| held.contains(&key)) {
            return Err(DropReason::Duplicate);
        }
        if self.total + held.map_or(0, BTreeSet::len) >= IN_FLIGHT_MAX {
            return Err(DropReason::Busy);
        }
        self.by_sender.entry(key.0.ip()).or_default().insert(key);
        self.total += 1;
        Ok(())
    }

    fn remove(&mut self, key: &PacketKey) {
        let Some(held) = self.by_sender.get_mut(&key.0.ip()) else { return };
        self.total -= usize::from(held.remove(key));
        if held.is_empty() {
            self.by_sender.remove(&key.0.ip());
        }
    }
}

/// The listener that received a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Port {
    Udp,
    /// The UDP accounting port, which does not handle logins.
    Accounting,
    Tls,
}

/// How a request is handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Service {
    Login,
    /// A login whose NAS-Identifier matches no client.
    UnknownNas,
    Accounting,
    RecordedAccounting,
    HealthCheck {
        reply_code: u8,
    },
    /// A request that a TLS server must decline explicitly (RFC 6614 section 2.5).
    Unsupported {
        reply_code: u8,
    },
}

impl Port {
    const fn service(self, code: u8) -> Option<Service> {
        Some(match (code, self) {
            (ACCESS_REQUEST, Self::Udp | Self::Tls) => Service::Login,
            (ACCOUNTING_REQUEST, _) => Service::Accounting,
            (STATUS_SERVER, Self::Accounting) => Service::HealthCheck { reply_code: ACCOUNTING_RESPONSE },
            (STATUS_SERVER, _) => Service::HealthCheck { reply_code: ACCESS_ACCEPT },
            (DISCONNECT_REQUEST, Self::Tls) => Service::Unsupported { reply_code: DISCONNECT_NAK },
            (COA_REQUEST, Self::Tls) => Service::Unsupported { reply_code: COA_NAK },
            _ => return None,
        })
    }
}

/// State shared by all requests.
pub(crate) struct Server {
    pub(crate) shared: Arc<SharedState>,
    pub(crate) metrics: EndpointMetrics,
    pub(crate) accounting_metrics: EndpointMetrics,
    pub(crate) recent_events: RecentEvents,
    in_flight: Mutex<InFlight>,
    rechecks: Arc<Semaphore>,
    is_stopped: AtomicBool,
}

pub(crate) enum Admission {
    Admitted(AdmittedRequest),
    /// This node's configuration rejects the sender, but may lag behind a change that the cluster has confirmed.
    Doubtful(Recheck),
    Dropped(DropReason),
}

/// A packet to authenticate again once this node has caught up.
pub(crate) struct Recheck {
    server: Arc<Server>,
    bytes: Zeroizing<Vec<u8>>,
    peer: SocketAddr,
    port: Port,
    permit: OwnedSemaphorePermit,
}

impl Admission {
    /// Waits only for a doubtful packet.
    pub(crate) async fn resolve(
        self,
        is_eligible: impl Fn(&RadiusClientEntry) -> bool,
    ) -> Result<AdmittedRequest, DropReason> {
        let Recheck { server, bytes, peer, port, permit } = match self {
            Self::Admitted(request) => return Ok(request),
            Self::Dropped(reason) => return Err(reason),
            Self::Doubtful(recheck) => recheck,
        };
        // Without a quorum, the local configuration is the newest that this node can get.
        drop(Box::pin(server.shared.node.store().barrier()).await);
        server.try_admit(&bytes, peer, port, is_eligible).inspect_err(|reason| {
            server.record_drop(*reason, peer);
            tokio::spawn(async move {
                tokio::time::sleep(RECHECK_INTERVAL).await;
                drop(permit);
            });
        })
    }
}

const fn depends_on_configuration(reason: DropReason) -> bool {
    matches!(
        reason,
        DropReason::UnknownClient
            | DropReason::WrongSecret
            | DropReason::Unsigned
            | DropReason::UnknownNasIdentifier
    )
}

/// A request from a known RADIUS client. Retransmissions are ignored for as long as this value is alive.
pub(crate) struct AdmittedRequest {
    pub(crate) server: Arc<Server>,
    pub(crate) peer: SocketAddr,
    pub(crate) arrived: Instant,
    pub(crate) service: Service,
    pub(crate) client: RadiusClientName,
    pub(crate) realm: Option<RealmName>,
    pub(crate) secret: Zeroizing<Vec<u8>>,
    pub(crate) bytes: Zeroizing<Vec<u8>>,
    packet_key: PacketKey,
}

impl AdmittedRequest {
    pub(crate) fn caller(&self, action: &str) -> Caller {
        let (client, request_id) = (self.peer.ip().to_string(), RequestId::generate().0);
        Caller { client, action: action.to_owned(), request_id, ..Caller::default() }
    }

    /// Starts a reply that echoes the request's Proxy-State attributes.
    pub(crate) fn start_reply(&self, code: u8, request: &Packet<'_>) -> Option<PacketBuilder<'_>> {
        let mut reply = PacketBuilder::new(code, request.identifier, request.authenticator, &self.secret);
        request.get_all(PROXY_STATE).try_for_each(|state| reply.add(PROXY_STATE, state)).ok()?;
        Some(reply)
    }
}

impl Drop for AdmittedRequest {
    fn drop(&mut self) {
        self.server.in_flight().remove(&self.packet_key);
    }
}

impl Server {
    pub(crate) fn new(shared: Arc<SharedState>) -> Self {
        Self {
            metrics: shared.metrics.endpoint("radius"),
            accounting_metrics: shared.metrics.endpoint("radius_accounting"),
            recent_events: RecentEvents::default(),
            shared,
            in_flight: Mutex::default(),
            rechecks: Arc::new(Semaphore::new(RECHECKS_MAX)),
            is_stopped: false.into(),
        }
    }

    fn in_flight(&self) -> MutexGuard<'_, InFlight> {
        self.in_flight.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn has_pending_requests(&self) -> bool {
        self.in_flight().total > 0
    }

    /// Stops admitting requests.
    pub(crate) fn stop(&self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }

    pub(crate) fn record_drop(&self, reason: DropReason, peer: SocketAddr) {
        if reason == DropReason::Busy {
            self.shared.report(Unserved::Busy(Cause::Overload));
        }
        let node = &self.shared.node;
        self.shared.metrics.drop_tracker.record_drop(reason, peer.ip(), node.store().now());
        if (depends_on_configuration(reason) || reason == DropReason::UnreadableSecret)
            && let Some(subject) = self.fault_subject(peer)
        {
            node.faults().record(FaultKind::RadiusClient, &subject, reason.message(Language::En));
        }
    }

    /// Includes the address, so that the other hosts of a network do not hide one with a wrong secret.
    fn fault_subject(&self, peer: SocketAddr) -> Option<String> {
        let configuration = self.shared.node.configuration();
        let clients = clients_for_address(&configuration.radius_clients, peer.ip(), |_| true);
        Some(format!("{} ({})", clients.first()?.name, peer.ip()))
    }

    /// Authenticates a packet. `is_eligible` selects the RADIUS clients that may use the transport on which the packet
    /// arrived.
    pub(crate) fn admit(
        self: &Arc<Self>,
        bytes: &[u8],
        peer: SocketAddr,
        port: Port,
        is_eligible: impl Fn(&RadiusClientEntry) -> bool,
    ) -> Admission {
        let reason = match self.try_admit(bytes, peer, port, is_eligible) {
            Ok(request) => return Admission::Admitted(request),
            Err(reason) => reason,
        };
        if depends_on_configuration(reason)
            && let Ok(permit) = self.rechecks.clone().try_acquire_owned()
        {
            let bytes = bytes.to_vec().into();
            return Admission::Doubtful(Recheck { server: self.clone(), bytes, peer, port, permit });
        }
        self.record_drop(reason, peer);
        Admission::Dropped(reason)
    }

    fn try_admit(
        self: &Arc<Self>,
        bytes: &[u8],
        peer: SocketAddr,
        port: Port,
        is_eligible: impl Fn(&RadiusClientEntry) -> bool,
    ) -> Result<AdmittedRequest, DropReason> {
        let configuration = self.shared.node.configuration();
        let candidates = clients_for_address(&configuration.radius_clients, peer.ip(), is_eligible);
        // Catch panics. A single loop receives all packets, so one bad packet could otherwise stop RADIUS on all nodes.
        catch_unwind(AssertUnwindSafe(|| self.check(bytes, peer, port, &candidates)))
            .unwrap_or(Err(DropReason::Malformed))
    }

    fn check(
        self: &Arc<Self>,
        bytes: &[u8],
        peer: SocketAddr,
        port: Port,
        candidates: &[&RadiusClientEntry],
    ) -> Result<AdmittedRequest, DropReason> {
        if candidates.is_empty() {
            return Err(DropReason::UnknownClient);
        }
        let packet = Packet::read(bytes).ok_or(DropReason::Malformed)?;
        let service = port.service(packet.code).ok_or(DropReason::UnsupportedCode)?;
        let Sender { client, secret, matches_nas } =
            authenticate(candidates, &packet, &self.shared.node.keyring())?;
        let service = match (service, matches_nas) {
            (Service::Login, false) => Service::UnknownNas,
            (Service::Accounting, true) if client.options.records_accounting => Service::RecordedAccounting,
            _ => service,
        };
        let identity = (peer, packet.identifier, packet.authenticator);
        if self.is_stopped.load(Ordering::Relaxed) {
            return Err(DropReason::Busy);
        }
        self.in_flight().insert(identity)?;
        let faults = self.shared.node.faults();
        if faults.has_any()
            && !matches!(service, Service::UnknownNas)
            && let Some(subject) = self.fault_subject(peer)
        {
            faults.clear(FaultKind::RadiusClient, &subject);
        }
        let (client, realm) = (client.name.clone(), client.record.realm.clone());
        Ok(AdmittedRequest {
            server: self.clone(),
            peer,
            arrived: Instant::now(),
            service,
            client,
            realm,
            secret,
            bytes: bytes.to_vec().into(),
            packet_key: identity,
        })
    }
}

/// The maximum number of secrets to try for one packet. This bounds the cost of a forged packet.
const SECRETS_MAX: usize = 16;

struct Sender<'a> {
    client: &'a RadiusClientEntry,
    secret: Zeroizing<Vec<u8>>,
    /// False if the packet was authenticated with the client's secret but its NAS-Identifier does not match the
    /// client's. Such a packet must not log a user in.
    matches_nas: bool,
}

/// Identifies which RADIUS client sent the packet. The candidates are the clients configured for the packet's source
/// address, most specific first.
///
/// Health checks and accounting requests often lack the NAS-Identifier, so they may also use the secret of a client
/// whose NAS-Identifier does not match. The same applies to logins over TLS, which must be answered with an
/// Access-Reject because a dropped request would leave its packet identifier in use.
fn authenticate<'a>(
    candidates: &[&'a RadiusClientEntry],
    packet: &Packet<'_>,
    keyring: &Keyring,
) -> Result<Sender<'a>, DropReason> {
    let nas = packet.get_text(NAS_IDENTIFIER).as_deref().map(NasKey::new);
    let best = candidates.iter().find(|client| client.accepts_nas(nas));
    let others = candidates.iter().filter(|client| {
        !client.accepts_nas(nas) && (packet.code != ACCESS_REQUEST || client.certificate().is_some())
    });
    let mut first_error = None;
    for &client in best.into_iter().chain(others).take(SECRETS_MAX) {
        match verify(client, packet, keyring) {
            Ok(secret) => return Ok(Sender { client, secret, matches_nas: client.accepts_nas(nas) }),
            Err(reason) => first_error = first_error.or(Some(reason)),
        }
    }
    Err(first_error.unwrap_or(DropReason::UnknownNasIdentifier))
}

/// Returns the client's secret if the packet is authentic.
fn verify(
    client: &RadiusClientEntry,
    packet: &Packet<'_>,
    keyring: &Keyring,
) -> Result<Zeroizing<Vec<u8>>, DropReason> {
    let secret = client.secret(keyring).map_err(|_| DropReason::UnreadableSecret)?;
    match packet.request_signature(&secret) {
        Signature::Valid => Ok(secret),
        Signature::Absent if may_be_unsigned(client, packet) => Ok(secret),
        Signature::Absent => Err(DropReason::Unsigned),
        Signature::Invalid => Err(DropReason::WrongSecret),
    }
}

/// Returns true if the packet may omit the Message-Authenticator. Over UDP, only plain logins may do so.
///
/// The RFCs require EAP and Status-Server packets to be signed. Packets with Proxy-State must be signed too, because
/// that attribute lets an attacker inject chosen bytes into a reply (CVE-2024-3596).
fn may_be_unsigned(client: &RadiusClientEntry, packet: &Packet<'_>) -> bool {
    let is_plain =
        packet.code == ACCESS_REQUEST && packet.get(PROXY_STATE).or(packet.get(EAP_MESSAGE)).is_none();
    client.certificate().is_some() || (client.record.allows_unsigned && is_plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flooding_gateway_leaves_room_for_others() {
        let key =
            |host: u8, port: u16| (SocketAddr::from(([192, 0, 2, host], port)), 0, Authenticator::default());
        let mut in_flight = InFlight::default();
        let mut flood =
            |host| (0..u16::MAX).take_while(|port| in_flight.insert(key(host, *port)).is_ok()).count();
        assert_eq!([flood(1), flood(2), flood(3)], [4096, 2048, 1024]);
        assert_eq!(in_flight.insert(key(1, 0)), Err(DropReason::Duplicate));
        (0..4096).for_each(|port| in_flight.remove(&key(1, port)));
        assert_eq!((in_flight.total, in_flight.by_sender.len()), (3072, 2));
    }
}
