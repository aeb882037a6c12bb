//! End-to-end tests of the `tessera` binary.

#![expect(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    reason = "test support code may panic"
)]

mod admin_recovery;
mod applications;
mod audit;
mod backup;
mod branding;
mod check_config;
mod config_file;
mod contract;
mod dev;
mod dev_cluster;
mod doctor;
mod failover;
#[path = "../../../connectors/tests/it/freeradius.rs"]
mod freeradius;
mod hardware;
mod idle_connections;
mod imports;
mod invitations;
#[path = "../../../connectors/tests/it/json_server.rs"]
#[expect(dead_code, reason = "shared with the connectors' tests")]
mod json_server;
mod key_rotation;
mod leavers;
mod lists;
mod log;
mod mail_quota;
#[path = "../../../connectors/tests/it/mail_server.rs"]
mod mail_server;
mod migrate;
#[path = "../../../connectors/tests/it/mock_latency.rs"]
mod mock_latency;
#[path = "../../../connectors/tests/it/mock_scim.rs"]
#[expect(dead_code, reason = "shared with the connectors' tests")]
mod mock_scim;
mod mock_yubico;
mod operator;
mod outage;
mod partial_results;
mod phones;
mod policies;
mod privacyidea;
mod protection;
mod providers;
mod provision;
mod realm_aliases;
mod recover;
mod replacement;
mod resolvers;
mod restarts;
mod roles;
mod script;
mod sessions;
mod settings;
mod sinks;
mod sms_and_email;
mod soak;
mod support;
mod systemd;
mod terminal;
mod token_types;
mod tokenless_users;
#[path = "../../../api/tests/it/tools.rs"]
mod tools;
#[path = "../../../core/tests/it/config/typed_settings.rs"]
mod typed_settings;
mod undo;
mod unknown_realms;
mod upstream;
mod usage;
mod why;
