//! `/manage/messages`: message providers.

mod config;
mod fields;
mod form;
pub(crate) mod handler;
mod view;
