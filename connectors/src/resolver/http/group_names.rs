//! The names by which policies, roles and RADIUS replies refer to groups.

use std::collections::BTreeMap;
use std::sync::Arc;

use tessera_core::user::UserEntry;
use tessera_core::user::group::Group;

use super::client::{Result, invalid_reply};
use super::directory::Groups;
use crate::resolver::definition::{Definition, DefinitionError};

const GROUPS: &str = "groups";
const MEMBER_OF: &str = "memberOf";
const NAMES_MAX: usize = 200;

pub(super) fn is_group_attribute(name: &str) -> bool {
    name.eq_ignore_ascii_case(GROUPS) || name.eq_ignore_ascii_case(MEMBER_OF)
}

#[derive(Debug)]
pub(super) struct GroupNames {
    /// The configured name of each group ID.
    by_id: BTreeMap<String, String>,
    /// Never combined with IDs or configured names, which the creator of a group could otherwise imitate.
    uses_display_names: bool,
    /// The group attributes that policies use, as spelled there.
    policy_attributes: Vec<String>,
}

impl GroupNames {
    pub(super) fn read(
        definition: &Definition<'_>,
        trusts_display_names: bool,
    ) -> Result<Self, DefinitionError> {
        let mut by_id = BTreeMap::new();
        for (name, id) in definition.mapping("GROUP_NAMES")? {
            let (name, id) = (name.trim(), id.trim());
            if name.is_empty() || id.is_empty() || by_id.insert(id.to_owned(), name.to_owned()).is_some() {
                return Err(DefinitionError::invalid("GROUP_NAMES", "each group needs one name and one ID"));
            }
        }
        if by_id.len() > NAMES_MAX {
            return Err(DefinitionError::invalid("GROUP_NAMES", format!("more than {NAMES_MAX} groups")));
        }
        let attributes = definition.attributes().iter().filter(|name| is_group_attribute(name));
        Ok(Self {
            uses_display_names: trusts_display_names && by_id.is_empty(),
            by_id,
            policy_attributes: attributes.map(ToString::to_string).collect(),
        })
    }

    pub(super) const fn are_needed(&self) -> bool {
        !self.policy_attributes.is_empty()
    }

    pub(super) fn named_ids(&self) -> Vec<String> {
        self.by_id.keys().cloned().collect()
    }

    /// Returns the sorted names of these groups.
    pub(super) fn names(&self, groups: &Groups) -> Result<Vec<String>> {
        let name = |(id, display_name): (&String, &Option<String>)| match self.uses_display_names {
            true => {
                display_name.clone().ok_or_else(|| invalid_reply("a group without a name; set GROUP_NAMES"))
            }
            false => Ok(self.by_id.get(id).unwrap_or(id).clone()),
        };
        let mut names = groups.iter().map(name).collect::<Result<Vec<_>>>()?;
        names.sort_unstable();
        names.dedup();
        Ok(names)
    }

    pub(super) fn named(&self) -> Vec<Arc<Group>> {
        self.by_id.iter().map(|(id, name)| Arc::new(Group::new(id, name))).collect()
    }

    pub(super) fn describe(&self, groups: &Groups) -> Vec<Arc<Group>> {
        let describe = |(id, display_name): (&String, &Option<String>)| {
            let name = if self.uses_display_names { display_name.as_ref() } else { self.by_id.get(id) };
            Arc::new(Group::new(id, name.unwrap_or(id)))
        };
        groups.iter().map(describe).collect()
    }

    /// Returns the names, and also the IDs of named groups, so that naming a group breaks no policy.
    pub(super) fn member_of(&self, groups: &Groups) -> Result<Vec<String>> {
        let ids = groups.keys().filter(|id| self.by_id.contains_key(*id)).cloned();
        Ok(self.names(groups)?.into_iter().chain(ids).collect())
    }

    /// Sets `groups` and `memberOf`.
    pub(super) fn add_to(&self, entry: &mut UserEntry, groups: &Groups) -> Result<()> {
        if groups.is_empty() {
            return Ok(());
        }
        let names = self.names(groups)?;
        for attribute in &self.policy_attributes {
            entry.multi_valued.insert(attribute.clone(), self.member_of(groups)?);
        }
        entry.multi_valued.insert(GROUPS.to_owned(), names);
        Ok(())
    }
}
