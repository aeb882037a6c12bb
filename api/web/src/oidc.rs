//! What OpenID Connect adds to the sign-in: dead ends and the sign-out.

pub(crate) mod view;
