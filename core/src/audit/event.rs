//! Events: audit rows in the versioned schema that sinks receive. `docs/reference/events.md` documents it.

mod cef;
pub mod destination;
pub mod filter;
mod json;
mod one_line;
pub mod syslog;
pub mod webhook;

use std::fmt;

use crate::audit::GenericAuditRow;
use crate::audit::action::AuditAction;
use crate::audit::detail::Detail;
use crate::audit::event_type::{self, EventType};
use crate::audit::login_outcome::LoginResult;
use crate::audit::reason::FailureReason;
use crate::record::SinkFormat;
use crate::time::UnixMillis;

/// Raised only if a field is removed or changes its meaning.
pub const SCHEMA_VERSION: u32 = 1;

/// Leaves room for the syslog header within rsyslog's default limit of 8,096 bytes.
pub const EVENT_BYTES_MAX: usize = 7500;
/// Limits on the bytes per field, tried in turn. With the last one, an event fits even if every byte is escaped.
const FIELD_LIMITS: [usize; 4] = [usize::MAX, 2000, 400, 90];
/// Line breaks outside ASCII. Java's and Python's line readers end a record at them too.
const UNICODE_LINE_BREAKS: [char; 3] = ['\u{85}', '\u{2028}', '\u{2029}'];

/// An audit row that borrows its strings from the stored bytes.
pub type EventRow<'a> = GenericAuditRow<&'a str>;

#[derive(Clone, Debug)]
pub struct Event<'a> {
    /// The cluster's ID. A restored cluster has a new ID and numbers its rows from 1 again.
    pub cluster: &'a str,
    /// The number of the audit row; 0 for a test event.
    pub sequence: u64,
    pub kind: &'static EventType,
    row: EventRow<'a>,
    reason: Option<FailureReason>,
    /// For a gap, the first missing row. `sequence` is the last one.
    first_missing: Option<u64>,
    is_truncated: bool,
}

impl<'a> Event<'a> {
    #[must_use]
    pub fn from_row(cluster: &'a str, sequence: u64, row: EventRow<'a>) -> Self {
        let reason = row.failure_reason();
        let kind = AuditAction::find(row.action).map_or(&event_type::OTHER, |action| {
            action.event_type(LoginResult::new(action.class, row.success, Detail::parse(row.action_detail)))
        });
        Self { cluster, sequence, kind, row, reason, first_missing: None, is_truncated: false }
    }

    /// Reports that the rows `first..=last` were lost or removed before their delivery was confirmed.
    #[must_use]
    pub fn gap(cluster: &'a str, server: &'a str, at: UnixMillis, (first, last): (u64, u64)) -> Self {
        let event = Self::from_row(cluster, last, EventRow { at, server, ..EventRow::default() });
        Self { kind: &event_type::SINK_GAP, first_missing: Some(first), ..event }
    }

    #[must_use]
    pub fn test(cluster: &'a str, server: &'a str, at: UnixMillis) -> Self {
        let row = EventRow { at, server, success: true, ..EventRow::default() };
        Self { kind: &event_type::SINK_TEST, ..Self::from_row(cluster, 0, row) }
    }

    /// Appends the event as one line of at most [`EVENT_BYTES_MAX`] bytes.
    pub fn write(&self, format: SinkFormat, out: &mut Vec<u8>) {
        let start = out.len();
        for limit in FIELD_LIMITS {
            out.truncate(start);
            let event = self.shortened(limit);
            match format {
                SinkFormat::Json | SinkFormat::Splunk => json::write(&event, out),
                SinkFormat::Cef => cef::write(&event, out),
            }
            if out.len() - start <= EVENT_BYTES_MAX {
                return;
            }
        }
    }

    /// Returns ever shorter versions of the event, for a receiver that rejects its size.
    #[must_use]
    pub fn shorter_versions(&self) -> Vec<Self> {
        FIELD_LIMITS
            .into_iter()
            .map(|limit| self.shortened(limit))
            .filter(|event| event.is_truncated)
            .collect()
    }

    fn shortened(&self, limit: usize) -> Self {
        let mut event = self.clone();
        let row = &mut event.row;
        for text in [
            &mut row.action,
            &mut row.serial,
            &mut row.token_type,
            &mut row.user,
            &mut row.realm,
            &mut row.administrator,
            &mut row.action_detail,
            &mut row.info,
            &mut row.server,
            &mut row.client,
            &mut row.request_id,
        ] {
            if text.len() > limit {
                *text = text.get(..text.floor_char_boundary(limit)).unwrap_or_default();
                event.is_truncated = true;
            }
        }
        event
    }
}

/// Displays a time as in RFC 3339, with milliseconds.
#[derive(derive_more::Display)]
#[display("{:.3}Z", _0.to_civil())]
struct Timestamp(UnixMillis);

fn append(out: &mut Vec<u8>, text: fmt::Arguments<'_>) {
    // Writing to a `Vec` cannot fail.
    let _ = std::io::Write::write_fmt(out, text);
}
