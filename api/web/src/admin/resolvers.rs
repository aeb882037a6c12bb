//! `/manage/stores`: resolvers.

pub(crate) mod detail;
mod edit;
mod error_advice;
pub(crate) mod fields;
pub(crate) mod list;
pub(crate) mod realm_assignment;
mod replacement;
mod test_result;
mod user_import;
pub(crate) mod view;
