//! Operations shared by the API (`tessera-api-calls`) and the web UI (`tessera-api-web`).

#![allow(
    missing_debug_implementations,
    reason = "requests and uploads hold secrets, which must not reach `Debug` output"
)]

pub mod audit;
pub mod cluster;
pub mod doctor;
pub mod enroll_params;
pub mod license_upload;
pub mod radius_clients;
pub mod reporting;
pub mod token_import;
pub mod user_paging;
