//! Why RADIUS packets were dropped. The client sees only a timeout, so administrators need the server to report why.

use std::collections::BTreeMap;
use std::net::IpAddr;

use parking_lot::Mutex;
use prometheus::{IntCounterVec, Registry};
use tessera_core::named_enum;
use tessera_core::time::UnixMillis;
use tessera_texts::{Language, msg};

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum DropReason {
        UnknownClient = "unknown_client",
        /// The Message-Authenticator or the authenticator of an Accounting-Request is wrong.
        WrongSecret = "wrong_secret",
        /// The Message-Authenticator is missing.
        Unsigned = "unsigned",
        /// Not a valid RADIUS packet.
        Malformed = "malformed",
        /// The port does not serve this type of request.
        UnsupportedCode = "no_login",
        /// The TLS handshake failed.
        Handshake = "handshake",
        /// The node is overloaded or shutting down.
        Busy = "busy",
        /// An identical packet is already being processed.
        Duplicate = "duplicate",
        /// The stored shared secret cannot be decrypted.
        UnreadableSecret = "unreadable_secret",
        /// The packet's NAS-Identifier does not match any of the RADIUS clients configured for its source address.
        UnknownNasIdentifier = "unknown_nas_identifier",
    }
}

impl DropReason {
    /// Returns the explanation shown to administrators.
    #[must_use]
    pub const fn message(self, language: Language) -> &'static str {
        let text = match self {
            Self::UnknownClient => msg::radius_no_radius_client_matches,
            Self::UnknownNasIdentifier => msg::radius_no_radius_client_at,
            Self::WrongSecret => msg::radius_shared_secret_does_not,
            Self::Unsigned => msg::radius_message_authenticator_missing,
            Self::Malformed => msg::radius_packet_malformed,
            Self::UnsupportedCode => msg::radius_type_request_not_accepted,
            Self::Handshake => msg::radius_tls_handshake_failed_check,
            Self::Busy => msg::radius_node_overloaded_or_stopping,
            Self::Duplicate => msg::radius_identical_packet_already_being,
            Self::UnreadableSecret => msg::radius_failed_decrypt_stored_shared,
        };
        language.say(text)
    }
}

/// The minimum interval between log lines for each drop reason, so that an attacker cannot flood the log.
const LOG_INTERVAL_SECONDS: u64 = 10;
/// How long a dropped packet is shown to administrators.
const RETENTION_SECONDS: u64 = 600;

/// The packets that this node has dropped.
pub struct DropTracker {
    counters: IntCounterVec,
    last: Mutex<BTreeMap<DropReason, LastDrop>>,
}

struct LastDrop {
    from: IpAddr,
    at: UnixMillis,
    logged_at: UnixMillis,
}

impl DropTracker {
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let help = "RADIUS packets dropped without processing, by reason.";
        let counters =
            super::counters(registry, "tessera_radius_dropped_total", help, "reason", &DropReason::NAMES)?;
        Ok(Self { counters, last: Mutex::default() })
    }

    pub fn record_drop(&self, reason: DropReason, from: IpAddr, now: UnixMillis) {
        self.counters.with_label_values(&[reason.name()]).inc();
        if reason == DropReason::Duplicate {
            return;
        }
        let mut last = self.last.lock();
        let logged_at = last
            .get(&reason)
            .map(|last| last.logged_at)
            .filter(|at| now < at.plus_seconds(LOG_INTERVAL_SECONDS));
        last.insert(reason, LastDrop { from, at: now, logged_at: logged_at.unwrap_or(now) });
        drop(last);
        if logged_at.is_none() {
            tracing::warn!(%from, "dropped a RADIUS packet: {}", reason.message(Language::En));
        }
    }

    /// Returns the latest dropped packet for each drop reason, omitting those that are too old.
    pub fn recent(&self, now: UnixMillis) -> Vec<(DropReason, IpAddr, UnixMillis)> {
        let last = self.last.lock();
        let recent = last.iter().filter(|(_, last)| now < last.at.plus_seconds(RETENTION_SECONDS));
        recent.map(|(reason, last)| (*reason, last.from, last.at)).collect()
    }
}
