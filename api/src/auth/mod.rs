//! Who calls: the administrator behind a session cookie, and the client's address.

pub(crate) mod admission;
pub(crate) mod client;
pub(crate) mod cookie;
pub(crate) mod jwt;
pub(crate) mod lifetime;
pub(crate) mod session;
pub(crate) mod user;
pub(crate) mod watch;
