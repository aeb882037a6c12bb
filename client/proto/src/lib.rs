//! The replies of Tessera's own API. The server, the client and the CLI all use these types, and their doc comments describe
//! them in `/openapi.json`.
//!
//! LinOTP's and privacyIDEA's replies are not here: the client reads those with types of its own, because shared types would
//! hide an incompatibility.
//!
//! A schema's name becomes a class in generated clients, so it never changes. `#[schemars(rename)]` keeps it where the Rust
//! name differs.

mod admin;
mod application;
mod audit;
mod cluster;
mod config;
mod invitation;
mod leavers;
pub mod migration;
mod radius;
mod resolver;
pub mod secret;
mod sink;
mod undo;
mod user;

pub use admin::*;
pub use application::*;
pub use audit::*;
pub use cluster::*;
pub use config::*;
pub use invitation::*;
pub use leavers::*;
pub use radius::*;
pub use resolver::*;
pub use secret::Secret;
pub use sink::*;
pub use undo::*;
pub use user::*;
