//! Error formatting for log messages.

use std::error::Error;

/// Formats an error followed by its immediate source.
pub(crate) fn with_source(error: &dyn Error) -> String {
    match error.source() {
        Some(source) => format!("{error}: {source}"),
        None => error.to_string(),
    }
}
