//! `/manage/audit`: the audit log.

pub(crate) mod handler;
pub(crate) mod recent_events;
pub(crate) mod view;
