//! Tests the client against a mock HTTP server that replies as LinOTP does.

#![expect(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "the helpers of the tests may fail like the tests"
)]

mod api;
mod failover;
mod owner;
mod server;
mod session;
mod tls;
mod validate;
