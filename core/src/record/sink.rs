//! Records for event sinks. Enum variants are stored by position, so only append new ones.

use std::collections::BTreeMap;
use tessera_proto::{SinkFormat, SinkFraming};

use serde::{Deserialize, Serialize};

use crate::named_enum;
use crate::secret::Sealed;
use crate::time::UnixMillis;
use crate::user::{RealmName, SinkName};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SinkV1 {
    /// `tcp://` or `tls://` for syslog, `http://` or `https://` for a webhook.
    pub url: Box<str>,
    pub is_enabled: bool,
    pub format: SinkFormat,
    pub syslog: SyslogOptions,
    /// The maximum number of events in one webhook request.
    pub batch_size: u32,
    pub filter: SinkFilterV1,
    /// The only CA certificates to trust, in PEM format.
    pub ca_certificate: Option<Box<str>>,
    pub secrets: BTreeMap<SinkSecret, Sealed>,
}

/// Selects events. An empty list matches all events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SinkFilterV1 {
    /// Event types. A trailing `*` matches any suffix, and a leading `!` excludes.
    pub types: Vec<Box<str>>,
    pub realms: Vec<RealmName>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredSyslogOptions", into = "StoredSyslogOptions")]
pub struct SyslogOptions {
    pub framing: SinkFraming,
    /// Repeats events if their connection ends like that of a load balancer without a server.
    pub is_strict: bool,
}

impl From<SinkFraming> for SyslogOptions {
    fn from(framing: SinkFraming) -> Self {
        Self { framing, is_strict: false }
    }
}

/// Two framings without strict confirmation have a short encoding.
#[derive(Clone, Copy, Serialize, Deserialize)]
enum StoredSyslogOptions {
    OctetCounting,
    Newline,
    Extended(SinkFraming, bool),
}

impl From<SyslogOptions> for StoredSyslogOptions {
    fn from(options: SyslogOptions) -> Self {
        match (options.framing, options.is_strict) {
            (SinkFraming::OctetCounting, false) => Self::OctetCounting,
            (SinkFraming::Newline, false) => Self::Newline,
            (framing, is_strict) => Self::Extended(framing, is_strict),
        }
    }
}

impl From<StoredSyslogOptions> for SyslogOptions {
    fn from(stored: StoredSyslogOptions) -> Self {
        match stored {
            StoredSyslogOptions::OctetCounting => SinkFraming::OctetCounting.into(),
            StoredSyslogOptions::Newline => SinkFraming::Newline.into(),
            StoredSyslogOptions::Extended(framing, is_strict) => Self { framing, is_strict },
        }
    }
}

named_enum! {
    /// Each is named like its API parameter.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    pub enum SinkSecret {
        /// A webhook's signing secret, `whsec_…`.
        Signing = "secret",
        /// The value of a webhook's `Authorization` header.
        Authorization = "authorization",
        /// A TLS client certificate and its private key, in PEM format.
        ClientCertificate = "client_certificate",
        /// The URL of a webhook's proxy, which may contain a password.
        Proxy = "proxy",
    }
}

impl SinkSecret {
    /// Returns the associated data for the encrypted secret.
    #[must_use]
    pub fn encryption_context(self, sink: &SinkName) -> String {
        format!("{sink}/{}", self.name())
    }
}

/// A sink's progress. It is not part of the configuration, so advancing it never conflicts with a login.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SinkCursorV1 {
    /// Every audit row up to this number has been delivered, filtered out or reported as a gap.
    pub position: u64,
    pub failure: Option<SinkFailureV1>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SinkFailureV1 {
    pub since: UnixMillis,
    pub message: Box<str>,
}
