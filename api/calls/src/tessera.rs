//! Tessera's own API: the cluster, administrators, API keys and configuration checks.

mod admins;
mod applications;
mod audit;
mod block;
mod blocked_sources;
mod cluster;
mod config;
mod consistency;
pub(crate) mod doctor;
mod group_list;
mod impact;
mod invitations;
mod leavers;
mod login_stats;
mod lost_rights;
mod migration;
mod radius_clients;
pub(crate) mod routes;
mod sinks;
mod undo;
mod user_status;
mod why;
