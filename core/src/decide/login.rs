//! Login handling, from the client's request to the result. Start at [`validate`].

pub(crate) mod attempt;
pub mod authorize;
pub(crate) mod autoassign;
pub(crate) mod autoenroll;
mod cache;
pub mod diagnosis;
pub(crate) mod enrollment;
pub(crate) mod exceed;
pub mod facets;
pub(crate) mod factor;
pub(crate) mod fallback;
pub(crate) mod forward;
pub mod offline;
pub mod once;
pub mod passkey;
pub mod phone;
pub mod plugin;
pub mod radius;
pub(crate) mod rollout;
pub mod second_factor;
pub mod transaction;
pub mod validate;
