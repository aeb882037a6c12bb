//! `/manage/users`: the user list with enrollment status, filters and export.

pub(crate) mod handler;
pub(crate) mod view;
