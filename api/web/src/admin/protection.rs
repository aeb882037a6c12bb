//! `/manage/protection`: the sources that are blocked for password spraying.

pub(crate) mod handler;
mod view;
