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

pub mod admin_auth;
pub mod auth;
pub mod call;
pub mod client_address;
pub mod connection_limit;
pub mod csrf;
pub mod describe;
mod disabled_controllers;
pub mod dispatch;
pub mod endpoint;
pub mod error;
pub mod guard;
pub mod language;
pub mod metrics;
pub mod page;
pub mod params;
pub mod paths;
pub mod pipeline;
pub mod proxy_protocol;
pub mod rate_limit;
pub mod reply;
pub mod request_id;
pub mod router;
pub mod server;
pub mod settings;
pub mod state;
pub mod timeout;
pub mod uploads;
pub mod user_session;
