//! Reasons for dropping a RADIUS packet.

use tessera_texts::{Language, msg};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DropReason {
    UnknownClient,
    /// The Message-Authenticator or the authenticator of an Accounting-Request is wrong.
    WrongSecret,
    /// The Message-Authenticator is missing.
    Unsigned,
    /// Not a valid RADIUS packet.
    Malformed,
    /// The port does not serve this type of request.
    UnsupportedCode,
    /// The TLS handshake failed.
    Handshake,
    /// The node is overloaded or shutting down.
    Busy,
    /// An identical packet is already being processed.
    Duplicate,
    /// The stored shared secret cannot be decrypted.
    UnreadableSecret,
    /// The packet's NAS-Identifier does not match any of the RADIUS clients configured for its source address.
    UnknownNasIdentifier,
}

impl DropReason {
    pub const ALL: [Self; 10] = [
        Self::UnknownClient,
        Self::WrongSecret,
        Self::Unsigned,
        Self::Malformed,
        Self::UnsupportedCode,
        Self::Handshake,
        Self::Busy,
        Self::Duplicate,
        Self::UnreadableSecret,
        Self::UnknownNasIdentifier,
    ];

    /// Returns the metric label.
    #[must_use]
    pub const fn label(self) -> &'static str {
        match self {
            Self::UnknownClient => "unknown_client",
            Self::WrongSecret => "wrong_secret",
            Self::Unsigned => "unsigned",
            Self::Malformed => "malformed",
            Self::UnsupportedCode => "no_login",
            Self::Handshake => "handshake",
            Self::Busy => "busy",
            Self::Duplicate => "duplicate",
            Self::UnreadableSecret => "unreadable_secret",
            Self::UnknownNasIdentifier => "unknown_nas_identifier",
        }
    }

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
