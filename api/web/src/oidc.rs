//! What OpenID Connect adds to the sign-in: the return to the client, dead ends, and the sign-out.

pub(crate) mod exit;
pub(crate) mod logout;
pub(crate) mod view;
