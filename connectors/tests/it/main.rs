//! Tests of the connectors through their public interface.

#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::wildcard_enum_match_arm,
    reason = "test helpers fail the test on errors and unexpected variants"
)]

mod clock;
mod connectors;
mod entra;
mod forward;
mod freeradius;
mod gateway;
mod json_server;
mod ldap;
mod ldap_accounts;
mod ldap_ad_groups;
mod ldap_binds;
mod ldap_failover;
mod ldap_firewall;
mod ldap_group_ids;
mod ldap_groups;
mod ldap_lists;
mod ldap_mock;
mod log;
mod mail;
mod mail_server;
mod message;
mod message_errors;
mod message_retries;
mod mock_graph;
mod mock_latency;
mod mock_scim;
mod passwd;
mod pgbouncer;
mod phone_numbers;
mod proxy;
mod radius;
mod radius_timeouts;
mod resolver_contract;
mod samba;
mod scim;
mod scim_false_totals;
mod scim_limits;
mod sinks;
mod slapd;
mod smpp;
mod smpp_accounts;
mod sms_presets;
mod sms_service;
mod smtp;
mod sql;
mod sql_rows;
mod sql_server;
mod support;
mod tls_server;
mod token_endpoint;
mod unsigned_radius;
mod yubico;
