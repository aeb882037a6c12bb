//! Measuring the store, describing its errors and injecting faults.

pub(crate) mod fault_injection;
pub(crate) mod histogram;

use std::error::Error;

/// Formats an error followed by its immediate source.
pub(crate) fn format_with_source(error: &dyn Error) -> String {
    error.source().map_or_else(|| error.to_string(), |source| format!("{error}: {source}"))
}

pub(crate) fn root_cause(error: &dyn Error) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}
