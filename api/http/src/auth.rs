//! Administrator sessions: cookies, tokens, lifetimes and revalidation.

pub mod cookie;
pub mod jwt;
pub mod lifetime;
pub mod membership;
pub mod session;
