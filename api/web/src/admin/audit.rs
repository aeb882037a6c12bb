//! `/manage/audit`: the audit log.

pub(crate) mod events;
pub(crate) mod handler;
pub mod view;
