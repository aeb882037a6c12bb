//! `/manage/tokens/new`: token enrollment.

mod devices;
pub(crate) mod handler;
mod view;
