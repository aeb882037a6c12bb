//! The pages of OpenID Connect under `/oidc/`, built from the portal's views.
//!
//! The client's request is not stored. Every form and link repeats it in its query, so each tab keeps its own.

pub(crate) mod confirm;
pub(crate) mod login;
pub(crate) mod logout;
mod request;
mod view;
