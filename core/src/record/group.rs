//! A reference to a group in a directory.

use serde::{Deserialize, Serialize};

use crate::user::ResolverName;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupV1 {
    pub resolver: ResolverName,
    /// The stable ID where the directory has one, or else the group's full name.
    pub id: Box<str>,
    /// The name when the group was chosen, for display.
    pub name: Box<str>,
}
