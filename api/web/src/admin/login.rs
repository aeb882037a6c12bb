//! `/manage/login`: sign-in, sign-out and language selection.

pub(crate) mod handler;
mod view;
