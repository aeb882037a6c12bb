//! Spaces out the background emails of each provider. Only the leader sends them, so this state need not be replicated.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tessera_core::user::ProviderName;
use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::time::{Instant, sleep_until};

#[derive(Debug, Default)]
pub(crate) struct MailPacer(Mutex<BTreeMap<ProviderName, Arc<Mutex<Option<Instant>>>>>);

/// The exclusive right to spend a provider's budget. Holds the time of the provider's last email.
pub(crate) struct BudgetLock(OwnedMutexGuard<Option<Instant>>);

impl MailPacer {
    /// The lock is fair, so invitations and notices take turns.
    pub(crate) async fn lock(&self, provider: &ProviderName) -> BudgetLock {
        let last = Arc::clone(self.0.lock().await.entry(provider.clone()).or_default());
        BudgetLock(last.lock_owned().await)
    }
}

impl BudgetLock {
    /// Waits until the next email may be sent. A rate of zero means no limit.
    pub(crate) async fn pace(&mut self, per_minute: u16) {
        if let Some((last, interval)) = self.0.zip(Duration::from_secs(60).checked_div(per_minute.into())) {
            sleep_until(last + interval).await;
        }
        *self.0 = Some(Instant::now());
    }
}
