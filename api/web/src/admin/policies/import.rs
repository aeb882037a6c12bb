//! `/manage/policies/import`: the import of policy files.

pub(crate) mod handler;
mod view;
