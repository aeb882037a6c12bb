//! `/manage/cluster/keys`: cluster key rotation.

pub(crate) mod handler;
mod view;
