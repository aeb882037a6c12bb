//! `/manage/cluster/keys`: rotation of the cluster key.

pub(crate) mod handler;
mod view;
