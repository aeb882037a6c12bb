//! `/manage/tokens`: the token list and token details.

mod actions;
mod bulk;
mod detail;
mod edit;
pub(crate) mod handler;
pub(crate) mod link_page;
pub(crate) mod lost;
pub(crate) mod permissions;
pub(crate) mod row;
mod search;
mod shown_owners;
pub(crate) mod view;
