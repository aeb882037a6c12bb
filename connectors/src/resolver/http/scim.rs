//! A SCIM 2.0 client (RFC 7643, RFC 7644).
//!
//! Some servers ignore filters that they do not support. Where a reply cannot show that the filter was applied, a
//! control query with a random value must find nothing.

mod completeness;
mod filter;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod groups;
mod listing;
mod server;

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tessera_core::resolver::failure::ResolverFailure;
use tessera_core::secret::SecretText;
use tessera_core::user::UserEntry;
use tokio::time::Instant;

use self::filter::{equals, equals_any, ignored_filter, random_id, values_per_filter};
use self::groups::{Group, GroupSearch, MEMBER, WITHOUT_MEMBERS};
use self::server::{Query, Server, total_results};
use super::attributes::{AttributeMap, attribute, items, required, text};
use super::client::{HttpClient, Reply, Result};
use super::directory::{Directory, Groups, LISTED_MAX, Listed, User, within_limit};
use crate::password::PasswordVerdict;
use crate::resolver::definition::{Definition, DefinitionError};

/// Number of groups or users among which a check looks for a membership.
const SAMPLE_SIZE: usize = 10;
const DEFAULT_ATTRIBUTES: [(&str, &str); 5] = [
    ("givenname", "name.givenName"),
    ("surname", "name.familyName"),
    ("email", "emails"),
    ("mobile", r#"phoneNumbers[type eq "mobile"]"#),
    ("phone", r#"phoneNumbers[type eq "work"]"#),
];

/// Where to look for groups besides `User.groups`, which many servers leave empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum GroupLookup {
    Nested,
    Direct,
    AttributeOnly,
}

#[derive(Debug)]
pub(crate) struct Scim {
    server: Server,
    attributes: AttributeMap,
    group_lookup: GroupLookup,
}

impl Scim {
    pub(crate) fn new(definition: &Definition<'_>, client: HttpClient) -> Result<Self, DefinitionError> {
        let group_lookup = match definition.text("GROUP_LOOKUP") {
            "" | "nested" => GroupLookup::Nested,
            "direct" => GroupLookup::Direct,
            "attribute" => GroupLookup::AttributeOnly,
            _ => {
                return Err(DefinitionError::invalid("GROUP_LOOKUP", "expected nested, direct or attribute"));
            }
        };
        Ok(Self {
            server: Server::new(definition, client)?,
            attributes: AttributeMap::read(definition, &DEFAULT_ATTRIBUTES)?,
            group_lookup,
        })
    }

    const fn groups(&self, deadline: Instant) -> GroupSearch<'_> {
        GroupSearch { server: &self.server, deadline }
    }

    /// Returns the IDs of the users with this login and password. Uses POST, because servers and proxies log URLs.
    async fn search_by_password(&self, login: &str, password: &str) -> Result<Vec<String>> {
        let body = json!({
            "schemas": ["urn:ietf:params:scim:api:messages:2.0:SearchRequest"],
            "filter": format!("{} and {}", equals("userName", login), equals("password", password)),
            "attributes": ["userName"],
            "count": 2,
        });
        let page = self.server.post_once(&["Users", ".search"], &body).await?.into_json()?;
        let resources = items(&page, "Resources");
        if total_results(&page)? != resources.len() {
            return Err(ignored_filter("password"));
        }
        resources.iter().map(|user| required(user, "id")).collect()
    }

    async fn search(&self, ids: &[String], deadline: Instant) -> Result<Reply> {
        let parameters = &[("filter", &*equals_any("id", ids))];
        self.server.first_page(Query { endpoint: "Users", parameters, limit: ids.len(), deadline }).await
    }

    fn users_of(&self, reply: Reply) -> Result<Vec<User>> {
        let page = reply.into_json()?;
        total_results(&page)?;
        items(&page, "Resources").iter().map(|user| parse_user(&self.attributes, user)).collect()
    }
}

impl Directory for Scim {
    const TRUSTS_DISPLAY_NAMES: bool = true;
    const HAS_UNIQUE_IDS: bool = false;

    async fn find_by_login(&self, login: &str, deadline: Instant) -> Result<Vec<User>> {
        let filter = equals("userName", login);
        let query = Query { endpoint: "Users", parameters: &[("filter", &filter)], limit: 1, deadline };
        self.server.list_unique(query, |user| parse_user(&self.attributes, user)).await
    }

    async fn find_by_id(&self, id: &str, deadline: Instant) -> Result<Option<User>> {
        let reply = self.server.get(&["Users", id], &[], deadline).await?;
        if reply.status != 404 {
            return parse_user(&self.attributes, &reply.into_json()?).map(Some);
        }
        if !attribute(&reply.body, "schemas").is_null() {
            return Ok(None);
        }
        // This is no SCIM error, and proxies reject some paths, such as those with an escaped slash.
        let reply = self.search(&[id.to_owned()], deadline).await?;
        // Not every server can search by ID. For an ordinary path, `confirm_absence` is then enough.
        if matches!(reply.status, 400 | 501) && id.chars().all(|c| c.is_ascii_alphanumeric() || c == '-') {
            return Ok(None);
        }
        Ok(self.users_of(reply)?.into_iter().find(|user| user.entry.user_id.as_str() == id))
    }

    /// A wrong URL also yields 404, so the same request must work for a user who exists.
    async fn confirm_absence(&self, deadline: Instant) -> Result<()> {
        if let Some(other) = self.list(0, deadline).await?.items.first() {
            self.server.get(&["Users", other.entry.user_id.as_str()], &[], deadline).await?.into_json()?;
        }
        Ok(())
    }

    fn ids_per_search(ids: &[String]) -> usize {
        values_per_filter(ids)
    }

    async fn search_by_ids(&self, ids: &[String], deadline: Instant) -> Result<Vec<User>> {
        self.users_of(self.search(ids, deadline).await?)
    }

    async fn list(&self, limit: usize, deadline: Instant) -> Result<Listed<User>> {
        let query = Query { endpoint: "Users", parameters: &[], limit, deadline };
        self.server.list_partial(query, |user| parse_user(&self.attributes, user)).await
    }

    async fn groups_of(&self, user: &User, deadline: Instant) -> Result<Groups> {
        let id = user.entry.user_id.as_str();
        let found = match self.group_lookup {
            GroupLookup::Nested => self.groups(deadline).nested(id).await?,
            GroupLookup::Direct => self.groups(deadline).direct(id).await?,
            GroupLookup::AttributeOnly => Groups::new(),
        };
        Ok(user.groups.clone().into_iter().chain(found).collect())
    }

    async fn has_group(&self, id: &str, deadline: Instant) -> Result<bool> {
        if self.group_lookup == GroupLookup::AttributeOnly {
            return Ok(true);
        }
        let reply = self.server.get(&["Groups", id], &[WITHOUT_MEMBERS], deadline).await?;
        if reply.status == 404 { Ok(false) } else { reply.into_json().map(|_| true) }
    }

    async fn add_groups(&self, users: &mut [User], _: &[String], deadline: Instant) -> Result<bool> {
        if self.group_lookup == GroupLookup::AttributeOnly {
            return Ok(true);
        }
        let search = self.groups(deadline);
        let listed = search.all_with_members(LISTED_MAX).await?;
        let groups = within_limit(listed.items, LISTED_MAX, "groups")?;
        // Some servers, such as AWS, list every group as empty.
        if !groups.is_empty() && groups.iter().all(|group| group.members.is_empty()) {
            for user in users.iter().take(SAMPLE_SIZE) {
                let found = search.direct(user.entry.user_id.as_str()).await;
                if !found.is_ok_and(|found| found.keys().all(|id| user.groups.contains_key(id))) {
                    return Ok(false);
                }
            }
        }
        let mut parents: BTreeMap<&str, Vec<&Group>> = BTreeMap::new();
        for group in &groups {
            for member in &group.members {
                parents.entry(member).or_default().push(group);
            }
        }
        for user in users {
            let (mut found, mut queue) = (Groups::new(), vec![user.entry.user_id.as_str()]);
            while let Some(id) = queue.pop() {
                for group in parents.get(id).into_iter().flatten() {
                    let is_new = found.insert(group.id.clone(), group.name.clone()).is_none();
                    if is_new && self.group_lookup == GroupLookup::Nested {
                        queue.push(&group.id);
                    }
                }
            }
            user.groups.extend(found);
            tokio::task::consume_budget().await;
        }
        Ok(!listed.is_doubtful)
    }

    async fn check_password(&self, user: &UserEntry, password: &SecretText) -> Result<PasswordVerdict> {
        // A server might pass the value on to LDAP or SQL as a pattern that matches everything.
        if password.expose().trim_matches(['*', '%', '_', ' ']).is_empty() {
            return Ok(PasswordVerdict::Mismatch);
        }
        let ids = self.search_by_password(&user.login, password.expose()).await?;
        if ids.is_empty() {
            return Ok(PasswordVerdict::Mismatch);
        }
        // The control contains the submitted text, in case that text is what makes the server drop the condition.
        let control = SecretText::new(random_id()? + password.expose());
        if ids != [user.user_id.as_str()]
            || !self.search_by_password(&user.login, control.expose()).await?.is_empty()
        {
            return Err(ignored_filter("password"));
        }
        Ok(PasswordVerdict::Match)
    }

    async fn test_access(&self, checks_passwords: bool, deadline: Instant) -> Result<()> {
        // An unknown name, so that tests cannot lock an account.
        let unknown = random_id()?;
        if !self.find_by_login(&unknown, deadline).await?.is_empty() {
            return Err(ignored_filter("userName"));
        }
        if checks_passwords && !self.search_by_password(&unknown, &unknown).await?.is_empty() {
            return Err(ignored_filter("password"));
        }
        Ok(())
    }

    async fn test_paging(&self, deadline: Instant) -> Result<()> {
        let users = self.server.test_paging("Users", &[], deadline).await;
        if self.group_lookup == GroupLookup::AttributeOnly {
            return users;
        }
        match (users, self.server.test_paging("Groups", &[WITHOUT_MEMBERS], deadline).await) {
            (Err(users), Err(groups)) => Err(ResolverFailure::other(format!("{users}; {groups}"))),
            (users, groups) => users.and(groups),
        }
    }

    async fn test_groups(&self, named_ids: &[String], deadline: Instant) -> Result<()> {
        if self.group_lookup == GroupLookup::AttributeOnly {
            return Ok(());
        }
        for id in named_ids {
            self.server.get(&["Groups", id], &[WITHOUT_MEMBERS], deadline).await?.into_json()?;
        }
        let groups = self.groups(deadline).all_with_members(SAMPLE_SIZE).await?.items;
        let Some(member) = groups.iter().find_map(|group| group.members.first()) else { return Ok(()) };
        if self.groups(deadline).direct(member).await?.is_empty() {
            return Err(ignored_filter(MEMBER));
        }
        Ok(())
    }
}

fn parse_user(attributes: &AttributeMap, resource: &Value) -> Result<User> {
    let mut entry = attributes.to_entry(resource, "userName")?;
    // The attribute is optional, and some servers send it as a string.
    let is_active = attribute(resource, "active").is_null()
        || text(resource, "active").is_some_and(|active| active.eq_ignore_ascii_case("true"));
    entry.account.is_disabled |= !is_active;
    let groups =
        items(resource, "groups").iter().map(|group| Ok((required(group, "value")?, text(group, "display"))));
    Ok(User {
        entry,
        password_version: text(attribute(resource, "meta"), "lastModified").unwrap_or_default(),
        groups: groups.collect::<Result<_>>()?,
    })
}
