//! `/manage/doctor`: configuration check results.

pub mod handler;
pub(crate) mod view;
