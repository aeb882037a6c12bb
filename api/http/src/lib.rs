//! The HTTP layer that all endpoints share: server, request pipeline, parameters, replies, sessions, limits and
//! metrics.
//!
//! This crate has no handlers; other crates add them to a [`router::RouteTable`]. A request passes through [`server`],
//! [`dispatch`] and [`pipeline`], and reaches its handler as a [`call::Call`]. LinOTP's conventions are confined to
//! [`params`], [`reply`] and [`error`].

#![allow(
    missing_debug_implementations,
    reason = "requests and uploads hold secrets, which must not reach `Debug` output"
)]

mod accept_pace;
mod accept_queues;
mod activity;
pub mod admin_auth;
pub mod auth;
pub mod call;
pub mod client_address;
pub mod csrf;
pub mod dispatch;
pub mod endpoint;
pub mod endpoint_doc;
pub mod error;
mod handshake_gate;
mod https_certificate;
pub mod metrics;
mod oidc;
pub mod page_request;
pub mod params;
pub mod path_prefixes;
pub mod pipeline;
pub mod proxy_protocol;
pub mod rate_limit;
pub mod read_delay;
pub mod reply;
pub mod request_id;
pub mod router;
pub mod selfservice_cookie;
pub mod server;
pub mod settings;
pub mod state;
pub mod throttle;
pub mod timeout;
pub mod upload_budget;
