//! `/manage/tokens/import`: token file import.

pub(crate) mod handler;
mod problems;
mod view;
