//! The cluster page's URL and the permissions shared by its panels.

pub(crate) const PAGE: &str = "/manage/cluster";

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ClusterPermissions {
    pub(crate) members: bool,
    pub(crate) can_back_up: bool,
    pub(crate) maintenance: bool,
    pub(crate) keys: bool,
}
