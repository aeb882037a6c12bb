//! The binary as its users run it.

#![expect(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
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
#[path = "../../../api/tests/it/ports.rs"]
mod ports;
mod resolvers;
mod rotation;
mod sessions;
mod site;
mod soak;
mod support;
mod terminal;
#[path = "../../../api/tests/it/tools.rs"]
mod tools;
mod types;
mod upstream;
mod usage;
mod why;
mod yubico;
