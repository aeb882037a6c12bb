//! Delivery of events to the receivers that operators run.

mod collector;
mod splunk;
mod syslog;

use std::collections::BTreeMap;

use tessera_connectors::sink::SinkClient;
use tessera_core::audit::event::{Event, EventRow};
use tessera_core::record::{SinkFilterV1, SinkFormat, SinkFraming, SinkV1};
use tessera_core::time::UnixMillis;

use crate::support::keyring;

const NAME: &str = "siem";
const NOW: UnixMillis = UnixMillis(1_795_293_000_007);

fn sink(url: &str, format: SinkFormat) -> SinkV1 {
    SinkV1 {
        url: url.into(),
        is_enabled: true,
        format,
        syslog: SinkFraming::Auto.into(),
        batch_size: 1000,
        filter: SinkFilterV1::default(),
        ca_certificate: None,
        secrets: BTreeMap::new(),
    }
}

fn client(sink: &SinkV1) -> SinkClient {
    SinkClient::new(&NAME.into(), sink, &keyring()).unwrap()
}

fn login(sequence: u64, user: &str) -> Event<'_> {
    let row = EventRow { at: NOW, action: "validate/check", user, server: "otp1", ..EventRow::default() };
    Event::from_row("cluster", sequence, row)
}
