//! The JSON form of an event. The field comments appear in `docs/reference/events.md`.

use serde::{Serialize, Serializer};

use super::one_line::write_json;
use super::{Event, SCHEMA_VERSION, Timestamp};
use crate::audit::reason::FailureReason;

#[derive(Serialize)]
struct Envelope<'a> {
    /// The schema version. CEF: Device Version.
    version: u32,
    /// The event type. CEF: Device Event Class ID.
    #[serde(rename = "type")]
    kind: &'a str,
    /// When the request was decided. CEF: `rt`.
    timestamp: Timestamp,
    /// The cluster ID. CEF: `deviceExternalId`.
    cluster: &'a str,
    /// The number of the audit log entry, or 0 for `sink.test`. CEF: `externalId`.
    sequence: u64,
    /// `info`, `notice` or `warning`. CEF: Severity 1, 4 or 7.
    severity: &'a str,
    /// An object with the remaining fields.
    data: Data<'a>,
}

#[derive(Serialize)]
struct Data<'a> {
    /// The audit action, usually an API path. CEF: `act`.
    action: &'a str,
    /// Whether the action succeeded. A denied deletion also has the type `token.remove`. CEF: `outcome`.
    success: bool,
    /// The code for why a login failed, or `null`. CEF: `reason`.
    reason: Option<&'a str>,
    /// The affected user. An unknown name appears as it was typed. CEF: `duser`.
    user: &'a str,
    /// The user's realm. CEF: `cs1`.
    realm: &'a str,
    /// The affected tokens, separated by spaces. CEF: `cs2`.
    serial: &'a str,
    /// The types of those tokens. CEF: `cs3`.
    token_type: &'a str,
    /// The administrator or API key that made the request. CEF: `suser`.
    administrator: &'a str,
    /// The client's address. CEF: `src` (IPv4), `c6a2` (IPv6) or `shost`.
    client: &'a str,
    /// The end user's address, present only if the client reported it. It is not verified. CEF: `flexString1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    station: Option<&'a str>,
    /// The application that a login was for, present only if there is one. CEF: `destinationServiceName`.
    #[serde(skip_serializing_if = "Option::is_none")]
    application: Option<&'a str>,
    /// The node that handled the request. CEF: `dvchost`.
    node: &'a str,
    /// The request's `X-Request-Id`. CEF: `cs4`.
    request_id: &'a str,
    /// Free text, which may change between releases. CEF: `cs5`.
    detail: &'a str,
    /// Further free text, which may also change. CEF: `msg`.
    info: &'a str,
    /// Only in `sink.gap`: the entries from this number to `sequence` were lost or removed. CEF: `cn1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    first_missing: Option<u64>,
    /// Present if fields were shortened to keep the event within 7,500 bytes or a webhook's size limit. CEF: `cs6`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    truncated: bool,
}

impl Serialize for Timestamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

pub(super) fn write(event: &Event<'_>, out: &mut Vec<u8>) {
    let (row, source) = (&event.row, event.row.source());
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
            station: source.station,
            application: source.application,
            node: row.server,
            request_id: row.request_id,
            detail: row.action_detail,
            info: row.info,
            first_missing: event.first_missing,
            truncated: event.is_truncated,
        },
    };
    write_json(&envelope, out);
}
