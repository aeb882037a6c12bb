//! Integration tests for the HTTP API. Most run against a single in-process node.

#![expect(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "a test fails by panicking")]

mod admin;
mod admin_ui;
mod admins;
mod api_v2;
mod audit;
mod branding;
mod cases;
mod client_quirks;
mod clock;
mod cluster;
mod compatibility;
mod concurrent;
mod consistency;
mod dashboard;
mod endpoints_reference;
mod errors;
mod floods;
mod gettoken;
mod health;
mod https;
mod impact;
#[path = "../../../connectors/tests/it/json_server.rs"]
#[expect(dead_code, reason = "shared with the connectors' tests")]
mod json_server;
mod limits;
mod login_counts;
mod long_lists;
mod maintenance;
mod manage;
mod markdown;
mod metrics;
mod metrics_reference;
mod migration;
#[path = "../../../connectors/tests/it/mock_graph.rs"]
mod mock_graph;
#[path = "../../../connectors/tests/it/mock_scim.rs"]
#[expect(dead_code, reason = "shared with the connectors' tests")]
mod mock_scim;
mod model;
mod monitoring;
mod oidc;
mod openapi;
mod outages;
mod policy_editor;
mod protection;
mod radius;
mod radius_chap;
mod recent_logins;
mod reference;
mod reporting;
mod rights;
mod server;
mod sinks;
mod sizes;
mod structure;
mod system;
mod test_cluster;
mod tools;
mod transport;
mod userservice;
mod validate;
