//! `/manage/users/{realm}/{login}`: the page of one user.

mod access;
mod diagnosis;
pub(crate) mod handler;
mod state;
mod view;
