//! Cluster configuration: settings, policies, message providers, RADIUS clients and the license.

pub mod applications;
pub mod blocked_sources;
pub mod doctor;
pub mod maintenance;
pub mod monitoring;
pub mod policy;
pub mod provider;
pub mod radius_clients;
mod sealed_display;
pub mod self_enrollment;
pub mod settings;
pub mod setup_checklist;
pub mod sinks;
pub mod strict;
pub mod submission;
pub mod subscription;
