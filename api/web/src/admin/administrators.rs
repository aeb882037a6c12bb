//! `/manage/administrators`: administrators and their permissions.

pub(crate) mod handler;
mod rights_summary;
mod role_form;
mod role_parts;
mod role_view;
mod view;

const PAGE: &str = "/manage/administrators";
