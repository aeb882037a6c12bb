//! `/manage/settings`: cluster-wide settings.

mod catalogue;
pub(crate) mod handler;
mod undo;
mod value;
pub(crate) mod view;
