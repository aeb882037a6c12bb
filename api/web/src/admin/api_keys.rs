//! `/manage/keys`: API keys.

pub(crate) mod handler;
mod view;
