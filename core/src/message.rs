//! Messages that carry an OTP: which provider gets them ([`route`]) and what they say ([`text`]).
//!
//! [`crate::decide::messages::wording`] asks what policies say about them.

pub mod class;
pub mod mask;
pub mod route;
pub mod text;

use crate::record::Channel;
use std::collections::BTreeSet;
use std::sync::Arc;

use self::text::Content;
use crate::record::ProviderV1;
use crate::user::{ProviderName, TransactionId};

/// The providers of one channel that are configured.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Providers {
    /// All of them.
    pub names: BTreeSet<ProviderName>,
    /// The one chosen as default; it may have been deleted since.
    pub chosen: Option<ProviderName>,
}

impl Providers {
    /// The provider used where no policy names one: the chosen one, else the first by name, which is the same on every
    /// node.
    #[must_use]
    pub fn default_provider(&self) -> Option<&ProviderName> {
        let chosen = self.chosen.as_ref().filter(|name| self.names.contains(*name));
        chosen.or_else(|| self.names.first())
    }
}

/// A provider a message may be handed to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProviderRef {
    /// Its name.
    pub name: ProviderName,
    /// Its definition.
    pub definition: Arc<ProviderV1>,
}

/// A message as the node that delivers it needs it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outgoing {
    /// Its id: that of its challenge, or one of its own.
    pub id: TransactionId,
    /// How it reaches its user.
    pub channel: Channel,
    /// The providers that may be tried, in this order.
    pub providers: Vec<ProviderRef>,
    /// What it says, and to whom.
    pub content: Content,
}
