//! `/manage/messages`: message providers.

mod fields;
mod form;
mod form_mapping;
pub(crate) mod handler;
pub(crate) mod view;
