//! Finds a user's groups by searching `/Groups` for members.

use futures::future::try_join_all;
use serde_json::Value;
use tokio::time::Instant;

use super::filter::{VALUES_MAX, equals, equals_any, ignored_filter, random_id, values_per_filter};
use super::server::{Query, Server, total_results};
use crate::resolver::http::attributes::{items, required, text};
use crate::resolver::http::client::{Result, invalid_reply};
use crate::resolver::http::directory::{GROUPS_MAX, Groups, Listed, within_limit};

pub(super) const MEMBER: &str = "members.value";
/// A group can have thousands of members.
pub(super) const WITHOUT_MEMBERS: (&str, &str) = ("excludedAttributes", "members");
/// Maximum number of concurrent searches for one user.
const SEARCHES_MAX: usize = 16;
/// For fewer groups, testing `or` costs more requests than it saves.
const BATCH_MIN: usize = 4;

pub(super) struct Group {
    pub(super) id: String,
    pub(super) name: Option<String>,
    pub(super) members: Vec<String>,
}

impl Group {
    pub(super) fn parse(resource: &Value) -> Result<Self> {
        let members = items(resource, "members").iter().map(|member| required(member, "value"));
        Ok(Self {
            id: required(resource, "id")?,
            name: text(resource, "displayName"),
            members: members.collect::<Result<_>>()?,
        })
    }
}

pub(super) struct GroupSearch<'a> {
    pub(super) server: &'a Server,
    pub(super) deadline: Instant,
}

impl GroupSearch<'_> {
    const fn query<'a>(&self, parameters: &'a [(&'a str, &'a str)], limit: usize) -> Query<'a> {
        Query { endpoint: "Groups", parameters, limit, deadline: self.deadline }
    }

    pub(super) async fn all_with_members(&self, limit: usize) -> Result<Listed<Group>> {
        self.server
            .list_partial(self.query(&[("attributes", "displayName,members")], limit), Group::parse)
            .await
    }

    /// Returns the groups that directly contain one of these users or groups.
    async fn containing(&self, ids: &[String], limit: usize) -> Result<Groups> {
        let filter = equals_any(MEMBER, ids);
        let parameters = [("filter", filter.as_str()), WITHOUT_MEMBERS];
        let groups = self.server.list(self.query(&parameters, limit), Group::parse).await?;
        let matches =
            |group: &Group| group.members.is_empty() || group.members.iter().any(|id| ids.contains(id));
        if !groups.iter().all(matches) {
            return Err(ignored_filter(MEMBER));
        }
        Ok(within_limit(groups, limit, "groups")?.into_iter().map(|group| (group.id, group.name)).collect())
    }

    pub(super) async fn direct(&self, id: &str) -> Result<Groups> {
        let groups = self.containing(&[id.to_owned()], GROUPS_MAX).await?;
        if !groups.is_empty() {
            let filter = equals(MEMBER, &random_id()?);
            let parameters = [("filter", filter.as_str()), WITHOUT_MEMBERS];
            let control = self.server.first_page(self.query(&parameters, 0)).await?;
            // AWS replies with 404 if the member does not exist.
            if control.status != 404 {
                let page = control.into_json()?;
                if total_results(&page)? > 0 || !items(&page, "Resources").is_empty() {
                    return Err(ignored_filter(MEMBER));
                }
            }
        }
        Ok(groups)
    }

    pub(super) async fn nested(&self, id: &str) -> Result<Groups> {
        let direct = self.direct(id).await?;
        let (mut found, mut queue) = (direct.clone(), Vec::from_iter(direct.keys().cloned()));
        let mut applies_or = None;
        while !queue.is_empty() {
            if applies_or.is_none() && queue.len() >= BATCH_MIN {
                applies_or = Some(self.applies_or(id, &direct).await?);
            }
            let size = if applies_or == Some(true) { values_per_filter(&queue) } else { 1 };
            let round = queue.split_off(queue.len().saturating_sub(size * SEARCHES_MAX));
            let searches: Vec<_> = round.chunks(size).map(|ids| self.containing(ids, GROUPS_MAX)).collect();
            for (parent, name) in try_join_all(searches).await?.into_iter().flatten() {
                if found.insert(parent.clone(), name).is_none() {
                    queue.push(parent);
                }
            }
            if found.len() > GROUPS_MAX {
                return Err(invalid_reply(&format!("more than {GROUPS_MAX} groups")));
            }
        }
        Ok(found)
    }

    /// Tests `or` with a filter whose result is known, because a server that misreads it would lose or invent groups.
    /// The user is second to last among random IDs, in case the server reads only the first few or the last.
    async fn applies_or(&self, id: &str, direct: &Groups) -> Result<bool> {
        let value = |position| if position == VALUES_MAX - 1 { Ok(id.to_owned()) } else { random_id() };
        let ids = (1..=VALUES_MAX).map(value).collect::<Result<Vec<_>>>()?;
        Ok(self.containing(&ids, direct.len()).await.is_ok_and(|groups| groups == *direct))
    }
}
