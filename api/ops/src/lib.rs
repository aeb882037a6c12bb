//! Operations shared by the API (`tessera-api-calls`) and the web UI (`tessera-api-web`).

#![allow(
    missing_debug_implementations,
    reason = "requests and uploads hold secrets, which must not reach `Debug` output"
)]

pub mod applications;
pub mod audit;
pub mod cluster;
pub mod config_params;
pub mod doctor;
pub mod enroll_params;
pub mod impact;
pub mod invitations;
pub mod license_upload;
pub mod login_outcome;
pub mod login_stats;
pub mod person;
pub mod radius_clients;
pub mod reporting;
pub mod sinks;
pub mod table_params;
pub mod token_import;
pub mod undo;
pub mod user_import;
pub mod user_paging;
pub mod user_status;
