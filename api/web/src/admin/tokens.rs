//! `/manage/tokens`: the token list and the details of a token.

mod actions;
mod bulk;
mod detail;
pub(crate) mod handler;
pub(crate) mod row;
pub(crate) mod view;
