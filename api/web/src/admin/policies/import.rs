//! `/manage/policies/import`: policy file import.

pub(crate) mod handler;
mod view;
