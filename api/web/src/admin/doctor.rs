//! `/manage/doctor`: the findings of the configuration checks.

pub mod handler;
pub(crate) mod view;
