//! End-to-end tests of the `tessera` binary.

#![expect(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    reason = "test support code may panic"
)]

mod audit;
mod backup;
mod check_config;
mod contract;
mod dev;
mod dev_cluster;
mod doctor;
#[path = "../../../connectors/tests/it/freeradius.rs"]
mod freeradius;
mod hardware;
mod idle_connections;
mod imports;
mod key_rotation;
mod lists;
mod log;
mod mock_yubico;
mod operator;
mod outage;
mod partial_results;
mod phones;
mod policies;
mod provision;
mod resolvers;
mod sessions;
mod sms_and_email;
mod soak;
mod support;
mod terminal;
mod token_types;
#[path = "../../../api/tests/it/tools.rs"]
mod tools;
mod upstream;
mod usage;
mod why;
