//! `/manage/users`: user search and the details of a user.

mod diagnosis;
pub(crate) mod handler;
mod view;
