//! The binary as its users run it.

#![expect(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    clippy::print_stderr,
    reason = "the helpers of the tests may fail like the tests"
)]

mod audit;
mod backup;
mod check_config;
mod contract;
mod dev;
mod doctor;
mod files;
#[path = "../../../connectors/tests/it/freeradius.rs"]
mod freeradius;
mod hardware;
mod idle;
mod lists;
mod log;
mod machines;
mod messages;
mod outage;
mod partial;
mod person;
mod phones;
mod policies;
mod resolvers;
mod rotation;
mod sessions;
mod site;
mod support;
mod terminal;
mod types;
mod upstream;
mod usage;
mod why;
mod yubico;
