//! Syslog messages (RFC 5424 or BSD), framed for a stream (RFC 5425 and RFC 6587).

use super::{Event, Timestamp, append};
use crate::audit::event_type::Severity;
use crate::record::{SinkFormat, SinkFraming};

/// `authpriv`, which syslog servers keep out of world-readable files.
const FACILITY: u8 = 10;
const HOST_NAME_MAX: usize = 255;

/// Returns one framed message per event.
#[must_use]
pub fn frames(events: &[Event<'_>], format: SinkFormat, framing: SinkFraming) -> Vec<u8> {
    let (mut out, mut message) = (Vec::new(), Vec::new());
    for event in events {
        message.clear();
        write_header(event, framing, &mut message);
        // No byte order mark precedes the text, because JSON and CEF parsers reject it.
        event.write(format, &mut message);
        match framing {
            SinkFraming::OctetCounting => append(&mut out, format_args!("{} ", message.len())),
            SinkFraming::Newline | SinkFraming::Auto | SinkFraming::Bsd => message.push(b'\n'),
        }
        out.extend_from_slice(&message);
    }
    out
}

fn write_header(event: &Event<'_>, framing: SinkFraming, out: &mut Vec<u8>) {
    let severity = match event.kind.severity {
        Severity::Info => 6,
        Severity::Notice => 5,
        Severity::Warning => 4,
    };
    let host = event.row.server;
    let is_valid =
        (1..=HOST_NAME_MAX).contains(&host.len()) && host.bytes().all(|byte| byte.is_ascii_graphic());
    let host = if is_valid { host } else { "-" };
    let (priority, time) = (FACILITY * 8 + severity, Timestamp(event.row.at));
    if framing == SinkFraming::Bsd {
        // The timestamp of RFC 3164 has no year or zone, so the server would take UTC for its local time.
        append(out, format_args!("<{priority}>{time} {host} tessera: "));
    } else {
        append(out, format_args!("<{priority}>1 {time} {host} tessera - {} - ", event.kind.code));
    }
}
