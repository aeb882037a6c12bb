//! `/manage/invitations`: jobs that email enrollment links to many users.

mod form;
pub(crate) mod handler;
mod view;
