//! An event in the Common Event Format (CEF), version 0.

use std::net::IpAddr;

use super::{Event, SCHEMA_VERSION, UNICODE_LINE_BREAKS, append};
use crate::audit::event_type::{EventType, Severity};
use crate::audit::reason::FailureReason;

pub(super) fn write(event: &Event<'_>, out: &mut Vec<u8>) {
    let (EventType { code, title, severity, .. }, row) = (event.kind, &event.row);
    let severity = match severity {
        Severity::Info => 1,
        Severity::Notice => 4,
        Severity::Warning => 7,
    };
    // The header holds only constants, none of which needs escaping.
    append(out, format_args!("CEF:0|Tessera|Tessera|{SCHEMA_VERSION}|{code}|{title}|{severity}|"));
    append(out, format_args!("rt={} externalId={}", row.at.0, event.sequence));
    let client_key = match row.client.parse() {
        Ok(IpAddr::V4(_)) => " src=",
        Ok(IpAddr::V6(_)) => " c6a2Label=client c6a2=",
        Err(_) => " shost=",
    };
    let source = row.source();
    for (key, value) in [
        (" deviceExternalId=", event.cluster),
        (" act=", row.action),
        (" outcome=", if row.success { "success" } else { "failure" }),
        (" reason=", event.reason.map_or("", FailureReason::code)),
        (" duser=", row.user),
        (" suser=", row.administrator),
        (client_key, row.client),
        (" flexString1Label=station flexString1=", source.station.unwrap_or_default()),
        (" destinationServiceName=", source.application.unwrap_or_default()),
        (" dvchost=", row.server),
        (" cs1Label=realm cs1=", row.realm),
        (" cs2Label=serial cs2=", row.serial),
        (" cs3Label=token_type cs3=", row.token_type),
        (" cs4Label=request_id cs4=", row.request_id),
        (" cs5Label=detail cs5=", row.action_detail),
        (" cs6Label=truncated cs6=", if event.is_truncated { "true" } else { "" }),
        (" msg=", row.info),
    ] {
        if !value.is_empty() {
            out.extend_from_slice(key.as_bytes());
            write_escaped(value, out);
        }
    }
    if let Some(first) = event.first_missing {
        append(out, format_args!(" cn1Label=first_missing cn1={first}"));
    }
}

fn write_escaped(value: &str, out: &mut Vec<u8>) {
    for character in value.chars() {
        match character {
            '\\' => out.extend(b"\\\\"),
            '=' => out.extend(b"\\="),
            '\n' => out.extend(b"\\n"),
            '\r' => out.extend(b"\\r"),
            // CEF has no escape for these, and some receivers end a message at a NUL.
            _ if character.is_ascii_control() || UNICODE_LINE_BREAKS.contains(&character) => out.push(b'?'),
            _ => out.extend(character.encode_utf8(&mut [0; 4]).bytes()),
        }
    }
}
