//! Keeps a group that is hidden from the bind account from lifting a restriction by `#memberOf`.

use super::AttributeTest;
use crate::decision::Stop;
use crate::decision::availability::unknown_membership;
use crate::policy::identity::Directory;
use crate::user::group::GroupGap;

impl AttributeTest {
    /// Fails if a group in the gap could reverse the result of this test.
    pub(super) fn confirm(
        &self,
        is_match: bool,
        gap: GroupGap,
        resolver: &str,
        directory: &mut dyn Directory,
    ) -> Result<(), Stop> {
        let has_found_group = is_match != matches!(self, Self::NotEquals(_));
        if has_found_group {
            return Ok(());
        }
        let hidden = match self {
            Self::Equals(dn) | Self::NotEquals(dn) => {
                directory.hides_group(resolver, &dn.case_folded, gap)?.then_some(&*dn.exact)
            }
            // A hidden group can have any name.
            Self::Present | Self::Contains(..) => Some("a group that matches the pattern"),
        };
        hidden.map_or(Ok(()), |group| Err(unknown_membership(resolver, group).into()))
    }
}
