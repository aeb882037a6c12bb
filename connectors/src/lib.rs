//! Connectors to external systems: resolvers, message providers and remote OTP servers.
//!
//! A connector translates between one external protocol or file format and the core's questions and effects. It makes
//! no decisions about tokens or policies and keeps no replicated state. Its caches are local to the node and can be
//! dropped at any time.
//!
//! Start reading at [`Connectors::answer`], then [`resolver::UserIdResolver`], which every resolver implements.

// The mock servers are shared with the integration tests, so their code refers to this crate by its external name.
#[cfg(test)]
extern crate self as tessera_connectors;

mod admin_password;
pub mod admission;
mod connectors;
mod directory_gates;
mod error;
mod foreign_hash;
#[cfg(any(test, feature = "fuzzing"))]
pub mod fuzz;
mod hasher;
mod http;
mod message;
mod oauth;
pub mod password;
pub mod resolver;
mod resolver_cache;
mod roster_cache;
pub mod rsa_key;
mod server_list;
pub mod sink;
mod subscription_signature;
mod upstream_health;
#[cfg(test)]
#[path = "../tests/it"]
#[allow(dead_code, clippy::wildcard_enum_match_arm, reason = "shared with the integration tests")]
mod test_servers {
    pub(crate) mod clock;
    pub(crate) mod gateway;
    pub(crate) mod slapd;
    pub(crate) mod support;
}
mod tls;
mod upstream;
mod user_cache;

pub use connectors::{ConnectorStatus, Connectors};
pub use error::error_chain;
pub use message::attempts::DeliveryAttempts;
pub use message::error::{Concern, DeliveryError, FailureKind, ProviderFailure};
pub use message::last_delivery::{LastDeliveries, LastDelivery};
pub use tls::crypto_provider;
