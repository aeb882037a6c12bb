//! `/selfservice/tokens/{serial}`: the token detail page.

pub(crate) mod handler;
pub(crate) mod view;
