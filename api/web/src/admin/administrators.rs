//! `/manage/administrators`: administrators and their permissions.

pub(crate) mod handler;
mod rights_summary;
mod role_form;
mod view;

const PAGE: &str = "/manage/administrators";
