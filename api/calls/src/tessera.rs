//! Tessera's own API: the cluster, administrators, API keys and configuration checks.

mod admins;
mod applications;
mod audit;
mod cluster;
mod config;
mod consistency;
pub(crate) mod doctor;
mod invitations;
mod leavers;
mod migration;
pub(crate) mod routes;
mod setup;
mod sinks;
mod undo;
mod users;
