//! `/manage/undo`: recent token changes, and undoing them.

pub(crate) mod handler;
mod list;
mod review;
