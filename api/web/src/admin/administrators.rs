//! `/manage/administrators`: administrators and their permissions.

pub(crate) mod handler;
mod role_form;
mod role_view;
mod view;
