//! `/manage/administrators`: administrators and their permissions.

pub(crate) mod handler;
mod view;
