//! Reasons for dropping a RADIUS packet.

use crate::language::Language;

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
        let (english, german) = match self {
            Self::UnknownClient => (
                "no RADIUS client matches this address or certificate",
                "kein RADIUS-Client hat diese Adresse oder dieses Zertifikat",
            ),
            Self::UnknownNasIdentifier => (
                "no RADIUS client at this address matches the NAS-Identifier",
                "kein RADIUS-Client mit dieser Adresse passt zum NAS-Identifier",
            ),
            Self::WrongSecret => {
                ("the shared secret does not match", "das Shared Secret stimmt nicht überein")
            }
            Self::Unsigned => ("the Message-Authenticator is missing", "der Message-Authenticator fehlt"),
            Self::Malformed => ("the packet is malformed", "das Paket ist fehlerhaft"),
            Self::UnsupportedCode => (
                "this type of request is not accepted on this port",
                "dieser Port bedient diese Art von Anfrage nicht",
            ),
            Self::Handshake => (
                "the TLS handshake failed; check the certificates on both sides",
                "der TLS-Handshake ist fehlgeschlagen; prüfen Sie die Zertifikate beider Seiten",
            ),
            Self::Busy => {
                ("the node is overloaded or stopping", "der Knoten ist überlastet oder wird beendet")
            }
            Self::Duplicate => (
                "an identical packet is already being processed",
                "ein identisches Paket wird bereits verarbeitet",
            ),
            Self::UnreadableSecret => (
                "failed to decrypt the stored shared secret; check this node's cluster key",
                "das Shared Secret lässt sich nicht entschlüsseln; prüfen Sie den Cluster-Schlüssel",
            ),
        };
        language.say(english, german)
    }
}
