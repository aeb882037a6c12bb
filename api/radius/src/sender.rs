//! Identifies and authenticates the sender of a packet.

use tessera_api_http::metrics::drop_reason::DropReason;
use tessera_core::algo::radius::dictionary::{EAP_MESSAGE, NAS_IDENTIFIER, PROXY_STATE};
use tessera_core::algo::radius::nas_identifier::NasKey;
use tessera_core::algo::radius::{ACCESS_REQUEST, Packet, Signature};
use tessera_core::configuration::radius_client::RadiusClientEntry;
use tessera_core::secret::Keyring;
use zeroize::Zeroizing;

/// The maximum number of secrets to try for one packet. This bounds the cost of a forged packet.
const SECRETS_MAX: usize = 16;

pub(crate) struct Sender<'a> {
    pub(crate) client: &'a RadiusClientEntry,
    pub(crate) secret: Zeroizing<Vec<u8>>,
    /// False if the packet was authenticated with the client's secret but its NAS-Identifier does not match the
    /// client's. Such a packet must not log a user in.
    pub(crate) matches_nas: bool,
}

/// Identifies which RADIUS client sent the packet. The candidates are the clients configured for the packet's source
/// address, most specific first.
///
/// Health checks and accounting requests often lack the NAS-Identifier, so they may also use the secret of a client
/// whose NAS-Identifier does not match. The same applies to logins over TLS, which must be answered with an
/// Access-Reject because a dropped request would leave its packet identifier in use.
pub(crate) fn authenticate<'a>(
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
