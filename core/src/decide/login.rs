//! Login handling, from the client's request to the result. Start at [`validate`].

pub mod admin_mfa;
pub(crate) mod attempt;
mod auth_cache;
pub mod authorize;
pub(crate) mod autoassign;
pub(crate) mod autoenroll;
mod check_request;
pub mod diagnosis;
pub(crate) mod expired_tokens;
pub(crate) mod forward_server;
pub mod idempotency;
pub mod offline;
pub mod passkey;
pub mod phone_app;
pub mod privacyidea;
pub mod radius;
pub(crate) mod rollout_tokens;
pub(crate) mod token_ownership;
pub(crate) mod tokenless_user;
pub mod transaction;
pub mod u2f_facets;
pub mod validate;
mod verdict;
pub(crate) mod without_pin;
