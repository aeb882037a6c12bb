//! Fuzz targets for the parsers of untrusted input.
//!
//! The parsers are private, so each subject has its targets in its own `fuzz` module. A unit test runs them on mutations
//! of their seeds, and `connectors/fuzz` runs them under libFuzzer. No target uses the network.

#[cfg(test)]
mod tests;

use crate::{message, password, resolver, sink, upstream};

#[derive(Debug)]
pub struct Target {
    pub name: &'static str,
    /// Inputs that the parser accepts.
    pub seeds: &'static [&'static [u8]],
    /// Panics if an invariant is broken. Returns `None` if the parser rejects the input.
    pub check: fn(&[u8]) -> Option<()>,
}

pub fn targets() -> impl Iterator<Item = &'static Target> {
    [
        message::fuzz::TARGETS,
        message::smpp::fuzz::TARGETS,
        message::smtp::fuzz::TARGETS,
        password::fuzz::TARGETS,
        resolver::http::fuzz::TARGETS,
        resolver::http::scim::fuzz::TARGETS,
        resolver::ldap::fuzz::TARGETS,
        resolver::passwd::fuzz::TARGETS,
        sink::fuzz::TARGETS,
        upstream::fuzz::TARGETS,
        upstream::radius::fuzz::TARGETS,
    ]
    .into_iter()
    .flatten()
}

pub(crate) fn utf8(input: &[u8]) -> Option<&str> {
    std::str::from_utf8(input).ok()
}

pub(crate) fn json(input: &[u8]) -> Option<serde_json::Value> {
    serde_json::from_slice(input).ok()
}
