//! Tests of the core through its public interface.

#![allow(
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic,
    clippy::print_stderr,
    clippy::unwrap_used,
    reason = "everything in this binary is a test, its helper functions included"
)]

mod authenticator;
mod challenge;
mod config;
mod enroll;
mod events;
mod events_reference;
mod idempotency;
mod import;
mod import_batch;
mod import_formats;
mod import_meaning;
mod lockout;
mod losttoken;
mod oath;
mod otp_lookup;
mod phone;
mod policies;
mod property;
mod property_import;
mod property_passwords;
mod property_types;
mod radius_dictionary;
mod resync;
mod roles;
mod self_enrollment;
#[path = "../../src/decide/test_state.rs"]
mod state;
mod time_based;
mod tokens;
mod types;
mod u2f_key;
mod user_cache;
mod user_input;
mod validate;
