//! The address of the cluster page and the permissions that its panels share.

pub(crate) const PAGE: &str = "/manage/cluster";

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ClusterPermissions {
    pub(crate) add: bool,
    pub(crate) backup: bool,
    pub(crate) compare: bool,
    pub(crate) keys: bool,
}
