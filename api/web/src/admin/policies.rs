//! `/manage/policies`: the policy list and editor.

pub(crate) mod action_labels;
mod condition_labels;
mod condition_warnings;
mod convert;
mod draft;
mod dry_run;
mod editor;
pub(crate) mod handler;
pub(crate) mod import;
mod lost_rights;
mod model;
mod templates;
pub(crate) mod view;

const NEW_POLICY_PATH: &str = "/manage/policies/new";
