//! Tessera's own API: the cluster, administrators, API keys and configuration checks.

mod admins;
mod cluster;
mod consistency;
mod doctor;
pub(crate) mod routes;
