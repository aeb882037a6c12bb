//! `/manage/policies`: the policy list and editor.

mod action_input;
pub(crate) mod action_labels;
mod condition_labels;
mod draft;
mod dry_run;
mod editor;
pub(crate) mod handler;
pub(crate) mod import;
mod lost_rights;
mod templates;
pub(crate) mod view;

const NEW_POLICY_PATH: &str = "/manage/policies/new";
