//! Who calls: the administrator behind a session cookie, and the client's address.

pub mod cookie;
pub mod jwt;
pub mod lifetime;
pub mod membership;
pub mod session;
