//! `/manage/radius`: RADIUS clients.

pub(crate) mod handler;
mod view;
