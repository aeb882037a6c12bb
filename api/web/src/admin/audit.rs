//! `/manage/audit`: the audit log.

pub(crate) mod handler;
mod login_filter;
pub(crate) mod recent_events;
pub(crate) mod view;
