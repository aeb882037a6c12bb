//! The slow parts of importing users and tokens, which run outside the request loop.

pub(crate) mod passwords;
pub(crate) mod tokens;
