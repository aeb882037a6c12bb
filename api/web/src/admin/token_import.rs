//! `/manage/tokens/import`: token file import.

pub(crate) mod handler;
pub(super) mod problems;
mod view;
