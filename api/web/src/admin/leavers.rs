//! `/manage/leavers`: reviews and approves the job that retires orphaned and unused tokens.

pub(crate) mod handler;
mod view;
