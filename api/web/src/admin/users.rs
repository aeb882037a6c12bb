//! `/manage/users`: user search and user details.

mod diagnosis;
pub(crate) mod handler;
mod view;
