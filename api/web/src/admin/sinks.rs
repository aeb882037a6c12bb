//! `/manage/sinks`: event sinks.

pub(crate) mod handler;
mod table;
mod view;
