//! Directory groups, as resolvers report them.

use std::collections::BTreeMap;
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Group {
    /// Survives a rename if the directory has stable IDs.
    pub id: Box<str>,
    pub name: Arc<str>,
    /// The group's value in `memberOf`. In LDAP, that is its DN.
    pub full_name: Box<str>,
    /// Whether the group is known only from its members' entries, so that its stable ID is not.
    pub is_hidden: bool,
}

impl Group {
    #[must_use]
    pub fn new(id: &str, name: &str) -> Self {
        Self { id: id.into(), name: name.into(), full_name: name.into(), is_hidden: false }
    }

    /// Returns true if this is the group's name, its DN, or the first value of its DN. Ignores case.
    pub(crate) fn is_called(&self, name: &str) -> bool {
        // A DN has two ways to escape a comma.
        let fold = |text: &str| normalize_dn(&text.to_lowercase().replace("\\2c", "\\,"));
        let name = fold(name);
        [&*self.name, &*self.full_name, &first_value(&self.full_name)]
            .into_iter()
            .any(|own| fold(own) == name)
    }

    /// Returns the name. A hidden group has only a DN, whose first value stands in for it.
    pub(crate) fn short_name(&self) -> String {
        if self.is_hidden { first_value(&self.full_name) } else { self.name.to_string() }
    }
}

/// Returns the unescaped value of a DN's first component (RFC 4514 section 2.4).
fn first_value(group: &str) -> String {
    let Some((_, value)) = group.split_once('=') else { return group.to_owned() };
    let (mut rest, mut name) = (value.as_bytes(), Vec::new());
    let hex = |digits: &[u8]| u8::from_str_radix(str::from_utf8(digits).ok()?, 16).ok();
    loop {
        let (byte, tail) = match rest {
            [] | [b',', ..] => return String::from_utf8_lossy(&name).into_owned(),
            [b'\\', high, low, tail @ ..] if high.is_ascii_hexdigit() => {
                (hex(&[*high, *low]).unwrap_or(b'?'), tail)
            }
            [b'\\', byte, tail @ ..] | [byte, tail @ ..] => (*byte, tail),
        };
        name.push(byte);
        rest = tail;
    }
}

/// The groups that came with a user's entry. They prove membership, but rule it out only if they are complete.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KnownGroups {
    pub list: Vec<Arc<Group>>,
    pub is_complete: bool,
    /// The attributes, such as `memberOf`, that may lack some of the user's groups.
    pub gaps: BTreeMap<String, GroupGap>,
}

impl KnownGroups {
    pub(crate) fn contains(&self, id: &str) -> bool {
        self.list.iter().any(|group| *group.id == *id)
    }
}

/// What the directory hides about a user's groups, from least to most.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupGap {
    /// The entries of any groups. A group can be ruled out only by reading all its members.
    AnyGroups,
    /// Which group is the primary one. No group can be ruled out.
    PrimaryGroup,
}

/// A user's groups, as far as the directory shows them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VisibleGroups {
    pub list: Vec<Arc<Group>>,
    pub gap: Option<GroupGap>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupKey {
    Id(Box<str>),
    Dn(Box<str>),
}

/// What it means for a user to match a group condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MatchEffect {
    pub excludes: bool,
    /// Whether the policy only grants or denies access. Any other policy may restrict either members or non-members.
    pub decides_access: bool,
}

impl MatchEffect {
    /// Returns true if this result could lift a restriction if it were wrong.
    pub(crate) const fn needs_proof(self, is_match: bool) -> bool {
        !self.decides_access || is_match != self.excludes
    }
}

#[must_use]
pub fn normalize_dn(dn: &str) -> String {
    let lowercase = dn.to_lowercase();
    if lowercase.contains(' ') { lowercase.replace(", ", ",") } else { lowercase }
}
