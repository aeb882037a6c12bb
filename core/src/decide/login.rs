//! Login handling, from the client's request to the result. Start at [`validate`].

pub(crate) mod attempt;
mod auth_cache;
pub mod authorize;
pub(crate) mod autoassign;
pub(crate) mod autoenroll;
pub mod diagnosis;
pub(crate) mod exhausted;
pub mod facets;
pub(crate) mod fallback;
pub(crate) mod forward;
pub mod idempotency;
pub mod offline;
pub mod passkey;
pub mod phone;
pub mod privacyidea;
pub mod radius;
pub(crate) mod rollout;
pub mod second_factor;
pub(crate) mod token_ownership;
pub mod transaction;
pub mod validate;
pub(crate) mod without_pin;
