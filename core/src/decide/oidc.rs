//! The OpenID Connect provider.
//!
//! A browser's [`request`] gets a code from [`authorize`], after a [`sign_in`] unless its [`session`] suffices. The
//! client then [`redeem`]s the code, and may [`refresh`] the tokens.

pub mod authorize;
pub mod claims;
pub mod issue;
pub mod redeem;
pub mod refresh;
pub mod request;
pub mod session;
pub mod setup;
pub mod sign_in;
pub mod sign_out;
pub mod signing_keys;
pub mod userinfo;
