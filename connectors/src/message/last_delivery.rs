//! Remembers whether each provider accepted the last message that this node sent to it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;
use tessera_core::message::REPEATED_ERROR_RECIPIENTS;
use tessera_core::message::{OutgoingMessage, ProviderRef};
use tessera_core::record::{Channel, ProviderV1};
use tessera_core::user::ProviderName;

use super::Concern;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LastDelivery {
    /// The provider's settings at the time of the delivery. The result no longer applies once the settings change.
    pub definition: Arc<ProviderV1>,
    pub succeeded: bool,
    pub at: Instant,
    /// The errors since the last success, except those that concern one recipient.
    pub failures: u32,
    /// The first recipients who got an unclear error since the last success.
    unclear_recipients: BTreeSet<String>,
}

pub type LastDeliveries = BTreeMap<(Channel, ProviderName), LastDelivery>;

#[derive(Debug, Default)]
pub(crate) struct DeliveryTracker(Mutex<LastDeliveries>);

impl DeliveryTracker {
    /// Returns true if `error` is unclear, and so were the errors of several recipients since the last success.
    pub(super) fn record(
        &self,
        message: &OutgoingMessage,
        provider: &ProviderRef,
        error: Option<Concern>,
    ) -> bool {
        let (key, definition) = ((message.channel, provider.name.clone()), provider.definition.clone());
        let mut all = self.0.lock();
        let last = all.remove(&key).filter(|last| error.is_some() && last.definition == definition);
        let earlier = last.as_ref().map_or(0, |last| last.failures);
        let failures =
            earlier.saturating_add(error.is_some_and(|concern| concern != Concern::Recipient).into());
        let mut unclear_recipients = last.map(|last| last.unclear_recipients).unwrap_or_default();
        let is_unclear = error == Some(Concern::Unclear);
        if is_unclear && unclear_recipients.len() < REPEATED_ERROR_RECIPIENTS {
            unclear_recipients.insert(message.content.to.clone());
        }
        let is_repeated = is_unclear && unclear_recipients.len() == REPEATED_ERROR_RECIPIENTS;
        all.insert(
            key,
            LastDelivery {
                definition,
                succeeded: error.is_none(),
                at: Instant::now(),
                failures,
                unclear_recipients,
            },
        );
        is_repeated
    }

    pub(crate) fn snapshot(&self) -> LastDeliveries {
        self.0.lock().clone()
    }
}
