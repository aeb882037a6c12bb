//! Remembers whether each provider accepted the last message that this node sent to it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use tessera_core::message::ProviderRef;
use tessera_core::record::{Channel, ProviderV1};
use tessera_core::user::ProviderName;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LastDelivery {
    /// The provider's settings at the time of the delivery. The result no longer applies once the settings change.
    pub definition: Arc<ProviderV1>,
    pub succeeded: bool,
}

pub type LastDeliveries = BTreeMap<(Channel, ProviderName), LastDelivery>;

#[derive(Debug, Default)]
pub(crate) struct DeliveryTracker(Mutex<LastDeliveries>);

impl DeliveryTracker {
    pub(super) fn record(&self, channel: Channel, provider: &ProviderRef, succeeded: bool) {
        let delivery = LastDelivery { definition: provider.definition.clone(), succeeded };
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert((channel, provider.name.clone()), delivery);
    }

    pub(crate) fn snapshot(&self) -> LastDeliveries {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
