//! Reasons for dropping a RADIUS packet.

use tessera_core::named_enum;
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
