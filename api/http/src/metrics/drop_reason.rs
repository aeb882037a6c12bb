//! Why a RADIUS packet got no answer, in words.

use crate::language::Language;

/// Why a packet was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DropReason {
    /// It is from no known gateway.
    Stranger,
    /// Its Message-Authenticator is wrong.
    WrongSecret,
    /// It has none.
    Unsigned,
    /// It is not RADIUS.
    Malformed,
    /// It is neither a login nor a health check.
    NoLogin,
    /// TLS could not be set up.
    Handshake,
    /// The node cannot take it now.
    Busy,
    /// The same packet is being answered.
    Duplicate,
}

impl DropReason {
    /// All reasons.
    pub const ALL: [Self; 8] = [
        Self::Stranger,
        Self::WrongSecret,
        Self::Unsigned,
        Self::Malformed,
        Self::NoLogin,
        Self::Handshake,
        Self::Busy,
        Self::Duplicate,
    ];

    /// Its name in metrics.
    #[must_use]
    pub const fn label(self) -> &'static str {
        match self {
            Self::Stranger => "unknown_client",
            Self::WrongSecret => "wrong_secret",
            Self::Unsigned => "unsigned",
            Self::Malformed => "malformed",
            Self::NoLogin => "no_login",
            Self::Handshake => "handshake",
            Self::Busy => "busy",
            Self::Duplicate => "duplicate",
        }
    }

    /// What an administrator is told.
    #[must_use]
    pub const fn words(self, language: Language) -> &'static str {
        let (english, german) = match self {
            Self::Stranger => (
                "no RADIUS client has this address, or this certificate",
                "kein RADIUS-Client hat diese Adresse oder dieses Zertifikat",
            ),
            Self::WrongSecret => {
                ("the gateway uses another secret", "das Gateway verwendet ein anderes Geheimnis")
            }
            Self::Unsigned => ("it has no Message-Authenticator", "es hat keinen Message-Authenticator"),
            Self::Malformed => ("it is damaged", "es ist beschädigt"),
            Self::NoLogin => (
                "it is no login; accounting is not served",
                "es ist keine Anmeldung; Accounting gibt es nicht",
            ),
            Self::Handshake => (
                "the TLS handshake failed; check the certificates of both sides",
                "der TLS-Handshake scheiterte; prüfen Sie die Zertifikate beider Seiten",
            ),
            Self::Busy => ("the node is overloaded or stopping", "der Knoten ist überlastet oder hält an"),
            Self::Duplicate => {
                ("the same packet is being answered", "dasselbe Paket wird gerade beantwortet")
            }
        };
        language.say(english, german)
    }
}
