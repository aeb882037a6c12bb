//! What each node tells the others about itself, so that any node can report on the whole cluster.

pub(crate) mod certificate_expiry;
pub(crate) mod disk_and_clock;
pub(crate) mod member_names;
