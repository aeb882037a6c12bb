//! The fields of a line of text.

use std::fmt;

use tracing::field::{Field, Visit};
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::fmt::FormatFields;
use tracing_subscriber::fmt::format::{DefaultFields, Writer};

/// The library's way, with a short cut for the span of a request: its fields are written for every request, whether or not a
/// line follows, and neither needs escapes.
pub(super) struct Fields;

impl<'writer> FormatFields<'writer> for Fields {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'writer>, fields: R) -> fmt::Result {
        let mut request = OfRequest { writer: writer.by_ref(), written: None };
        fields.record(&mut request);
        request.written.unwrap_or_else(|| DefaultFields::new().format_fields(writer, fields))
    }
}

struct OfRequest<'a> {
    writer: Writer<'a>,
    /// `None` unless the fields are those of a request.
    written: Option<fmt::Result>,
}

impl Visit for OfRequest<'_> {
    fn record_str(&mut self, field: &Field, value: &str) {
        let parts = match (field.index(), field.name(), self.written) {
            (0, "request.id", None) => ["request.id=", value, ""],
            (1, "endpoint", Some(Ok(()))) => [" endpoint=\"", value, "\""],
            _ => return self.record_debug(field, &value),
        };
        self.written = Some(parts.into_iter().try_for_each(|part| self.writer.write_str(part)));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        if self.written == Some(Ok(())) {
            self.written = Some(write!(self.writer, " {field}={value:?}"));
        }
    }
}
