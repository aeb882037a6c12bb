//! Examples of the records of the configuration history.

use std::sync::Arc;

use tessera_core::record::{ConfigChangeV1, ConfigHistoryV1, Record};
use tessera_core::time::UnixMillis;

use super::sealed;

pub(super) const EXTENT: Record =
    Record::ConfigHistory(ConfigHistoryV1 { oldest: 2, current: 7, bytes: 900 });

pub(super) fn change() -> Record {
    Record::ConfigChange(Arc::new(ConfigChangeV1 {
        at: UnixMillis(300),
        administrator: "root".into(),
        client: "10.0.0.1".into(),
        action: "config/apply".into(),
        first_items: vec!["realms.corp".into()],
        item_count: 6,
        details: Some(sealed()),
    }))
}
