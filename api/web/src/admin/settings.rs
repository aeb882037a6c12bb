//! `/manage/settings`: cluster-wide settings.

pub(crate) mod handler;
#[cfg(test)]
mod reference;
mod undo;
pub(crate) mod view;
