//! `/manage/administrators`: administrators and their rights.

pub(crate) mod handler;
mod view;
