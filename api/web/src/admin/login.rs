//! `/manage/login`: sign-in, sign-out and the choice of language.

pub(crate) mod handler;
mod view;
