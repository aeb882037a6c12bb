//! Examples of the records for event sinks.

use std::sync::Arc;

use tessera_core::record::{
    Record, SinkCursorV1, SinkFailureV1, SinkFilterV1, SinkFormat, SinkFraming, SinkSecret, SinkV1,
    SyslogOptions,
};
use tessera_core::time::UnixMillis;

use super::{check_enum, sealed};

pub(super) const FRAMING: Record = Record::SinkFraming(SinkFraming::Newline);

pub(super) fn sink() -> Record {
    Record::Sink(Arc::new(SinkV1 {
        url: "tls://x".into(),
        is_enabled: true,
        format: SinkFormat::Cef,
        syslog: SinkFraming::OctetCounting.into(),
        batch_size: 100,
        filter: SinkFilterV1 { types: vec!["login.*".into()], realms: vec!["corp".into()] },
        ca_certificate: Some("ca".into()),
        secrets: [SinkSecret::Signing, SinkSecret::Authorization, SinkSecret::ClientCertificate]
            .map(|kind| (kind, sealed()))
            .into(),
    }))
}

pub(super) fn cursor() -> Record {
    let failure = Some(SinkFailureV1 { since: UnixMillis(300), message: "x".into() });
    Record::SinkCursor(Arc::new(SinkCursorV1 { position: 900, failure }))
}

#[test]
fn options_keep_their_encoding() {
    let formats = [SinkFormat::Json, SinkFormat::Cef, SinkFormat::Splunk];
    check_enum("sink_format", formats.map(|format| (format.name(), format)).into());
    let framings = [SinkFraming::OctetCounting, SinkFraming::Newline, SinkFraming::Auto, SinkFraming::Bsd];
    check_enum("sink_framing", framings.map(|framing| (framing.name(), framing)).into());
    let mut options = Vec::from(framings.map(|framing| (framing.name(), SyslogOptions::from(framing))));
    options.push(("strict", SyslogOptions { framing: SinkFraming::Newline, is_strict: true }));
    check_enum("syslog_options", options);
    check_enum("sink_secret", SinkSecret::ALL.map(|kind| (kind.name(), kind)).into());
}
