//! `/manage/stores`: resolvers.

mod detail;
mod diagnosis;
pub(crate) mod edit;
pub(crate) mod fields;
pub(crate) mod handler;
mod import;
mod placement;
mod test_result;
pub(crate) mod view;
