//! `/manage/tokens/new`: token enrollment.

pub(crate) mod handler;
mod view;
