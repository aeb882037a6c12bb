//! `/manage/settings`: the settings of the cluster.

mod catalogue;
pub(crate) mod handler;
mod undo;
mod value;
pub(crate) mod view;
