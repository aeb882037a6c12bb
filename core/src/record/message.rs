//! Records for message providers, the outbox, and the queued notices about token changes.

use serde::{Deserialize, Serialize};

use crate::named_enum;
use crate::secret::Sealed;
use crate::time::UnixMillis;
use crate::user::{Owner, ProviderName, RealmName, Serial, TransactionId};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProviderV1 {
    /// The LinOTP class name, as entered.
    pub class: Box<str>,
    /// The timeout setting as entered, in seconds: either one value, or separate connect and read timeouts.
    pub timeout: Box<str>,
    /// The settings as a JSON object, encrypted because they include passwords.
    pub config: Sealed,
    /// An optional password that protects the provider definition.
    pub managed: Option<Sealed>,
}

/// An OTP message awaiting delivery. It is removed once it has been delivered or has expired.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageV1 {
    pub channel: Channel,
    /// The providers to try, in order.
    pub providers: Vec<ProviderName>,
    /// Recipient, OTP and text as encrypted JSON.
    pub content: Sealed,
    /// The associated challenge, which is removed if delivery fails.
    pub challenge: Option<TransactionId>,
    /// The token enrolled with this message. It is deleted if delivery fails, because the user was never notified.
    pub enrolled: Option<Serial>,
    /// When the sending node's claim expires and the leader takes over delivery.
    pub claimed_until: UnixMillis,
    pub expires_at: UnixMillis,
}

named_enum! {
    /// A delivery channel. Variants are stored by position, so only append new ones.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    pub enum Channel {
        Sms = "sms",
        Email = "email",
        Voice = "voice",
        Push = "push",
    }
}

impl Channel {
    /// Looks up a channel by name, ignoring case.
    #[must_use]
    pub fn find(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|channel| channel.name().eq_ignore_ascii_case(name))
    }

    #[must_use]
    pub const fn default_provider_key(self) -> &'static str {
        match self {
            Self::Sms => "Provider.Default.sms_provider",
            Self::Email => "Provider.Default.email_provider",
            Self::Voice => "Provider.Default.voice_provider",
            Self::Push => "Provider.Default.push_provider",
        }
    }

    #[must_use]
    pub const fn config_key(self) -> &'static str {
        match self {
            Self::Sms => "SMSProvider",
            Self::Email => "EmailProvider",
            Self::Voice => "VoiceProvider",
            Self::Push => "PushProvider",
        }
    }
}

/// A change that a token's owner is notified of. Variants are stored by position, so only append new ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum TokenEvent {
    Added,
    /// The token got a new secret, phone number or address.
    Replaced,
    Removed,
    Disabled,
    Enabled,
    PinChanged,
    Locked,
    /// The token is locked only for networks from which its owner has not logged in.
    LockedElsewhere,
}

/// A notice holds no address, so that the change it reports does not depend on the directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeV1 {
    pub owner: Owner,
    pub realm: RealmName,
    pub event: TokenEvent,
    pub serials: Vec<Serial>,
    /// The address of the request that made the change. Empty for a background job.
    pub client: Box<str>,
    pub is_by_administrator: bool,
    pub changed_at: UnixMillis,
}
