//! The groups of one user.

use crate::decide::directory::groups::groups_of;
use crate::decide::directory::user::{UserParams, identify_user};
use crate::decide::prelude::*;
use crate::decide::rights::require_user;
use crate::policy::catalogue::admin;

#[derive(Clone, Debug)]
pub struct ShowUserGroups(pub UserParams);

impl Request for ShowUserGroups {
    type Reply = Availability<Vec<String>>;
    /// The user's page already audits its lookup.
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let resolution = identify_user(cx, &self.0)?;
        require_user(cx, &admin::USERLIST, &self.0, &resolution)?;
        let user = resolution.into_known_user()?.ok_or_else(|| Refusal::UnknownUser(self.0.user.clone()))?;
        Ok(groups_of(cx, &user)?.map(|own| {
            let mut names: Vec<String> = own.iter().map(|(_, group)| group.name.to_string()).collect();
            names.sort_by_cached_key(|name| name.to_lowercase());
            names.dedup();
            names
        }))
    }
}
