//! Tests the client against a mock HTTP server that replies as LinOTP does.

#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "test support code may panic")]

mod api;
mod errors;
mod failover;
mod owner;
mod server;
mod session;
mod tls;
mod validate;
