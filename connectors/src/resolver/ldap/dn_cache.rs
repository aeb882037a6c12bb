//! Passes a user's distinguished name from the lookup to the password check that follows it, which saves a search.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use tessera_core::user::UserId;
use tokio::time::Instant;

/// Maximum age of a cached DN. It is short, because an entry can be renamed and its DN given to another user.
const AGE_MAX: Duration = Duration::from_secs(1);
/// When this limit is reached, all entries are dropped.
const ENTRIES_MAX: usize = 4096;

#[derive(Debug, Default)]
pub(super) struct DnCache(Mutex<HashMap<UserId, (String, Instant)>>);

impl DnCache {
    pub(super) fn insert(&self, uid: &UserId, dn: &str) {
        let mut entries = self.0.lock();
        if entries.len() >= ENTRIES_MAX {
            entries.clear();
        }
        entries.insert(uid.clone(), (dn.to_owned(), Instant::now()));
    }

    pub(super) fn take(&self, uid: &UserId) -> Option<String> {
        let (dn, found_at) = self.0.lock().remove(uid)?;
        (found_at.elapsed() < AGE_MAX).then_some(dn)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn dn_is_returned_once_and_only_while_fresh() {
        let (recent, uid) = (DnCache::default(), UserId::from("1"));
        recent.insert(&uid, "uid=alice");
        assert_eq!(recent.take(&UserId::from("2")), None);
        assert_eq!(recent.take(&uid).as_deref(), Some("uid=alice"));
        assert_eq!(recent.take(&uid), None);
        recent.insert(&uid, "uid=alice");
        tokio::time::advance(AGE_MAX).await;
        assert_eq!(recent.take(&uid), None);
    }
}
