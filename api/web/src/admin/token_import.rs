//! `/manage/tokens/import`: the import of token files.

pub(crate) mod handler;
mod view;
