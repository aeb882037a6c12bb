//! `/manage/stores`: resolvers.

mod detail;
pub(crate) mod edit;
mod error_advice;
pub(crate) mod fields;
mod form_outcome;
pub(crate) mod handler;
mod realm_assignment;
mod replacement;
mod test_result;
mod user_import;
pub(crate) mod view;
