//! `/manage/reports`: token and user counts over time.

pub(crate) mod handler;
mod view;
