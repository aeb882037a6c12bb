//! Administrator sessions: cookies, tokens, lifetimes and revalidation.

pub mod admin_recheck;
pub mod cookie;
pub mod jwt;
pub mod lifetime;
pub mod session;
