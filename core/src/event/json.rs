//! The JSON form of an event.

use serde::{Serialize, Serializer};

use super::{Event, SCHEMA_VERSION, Timestamp};
use crate::audit::reason::FailureReason;

#[derive(Serialize)]
struct Envelope<'a> {
    version: u32,
    #[serde(rename = "type")]
    kind: &'a str,
    timestamp: Timestamp,
    cluster: &'a str,
    sequence: u64,
    severity: &'a str,
    data: Data<'a>,
}

#[derive(Serialize)]
struct Data<'a> {
    action: &'a str,
    success: bool,
    reason: Option<&'a str>,
    user: &'a str,
    realm: &'a str,
    serial: &'a str,
    token_type: &'a str,
    administrator: &'a str,
    client: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    station: Option<&'a str>,
    node: &'a str,
    request_id: &'a str,
    detail: &'a str,
    info: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    first_missing: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    truncated: bool,
}

impl Serialize for Timestamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

pub(super) fn write(event: &Event<'_>, out: &mut Vec<u8>) {
    let row = &event.row;
    let envelope = Envelope {
        version: SCHEMA_VERSION,
        kind: event.kind.code,
        timestamp: Timestamp(row.at),
        cluster: event.cluster,
        sequence: event.sequence,
        severity: event.kind.severity.name(),
        data: Data {
            action: row.action,
            success: row.success,
            reason: event.reason.map(FailureReason::code),
            user: row.user,
            realm: row.realm,
            serial: row.serial,
            token_type: row.token_type,
            administrator: row.administrator,
            client: row.client,
            station: event.station(),
            node: row.server,
            request_id: row.request_id,
            detail: row.action_detail,
            info: row.info,
            first_missing: event.first_missing,
            truncated: event.is_truncated,
        },
    };
    // Serializing strings and numbers to a `Vec` cannot fail.
    let _ = serde_json::to_writer(out, &envelope);
}
