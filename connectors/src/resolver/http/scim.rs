//! A SCIM 2.0 client (RFC 7643, RFC 7644).
//!
//! Some servers ignore filters that they do not support. Where a reply cannot show that the filter was applied, a
//! control query with a random value must find nothing.

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::HEXLOWER;
use futures::future::try_join_all;
use reqwest::header::{ACCEPT, CONTENT_TYPE};
use reqwest::{RequestBuilder, Url};
use serde_json::{Value, json};
use tessera_core::resolver_failure::ResolverFailure;
use tessera_core::secret::SecretText;
use tessera_core::user::UserEntry;
use tokio::time::Instant;

use super::attributes::{AttributeMap, attribute, items, required, text};
use super::client::{HttpClient, Reply, Result, base_url, invalid_reply, join};
use super::directory::{Directory, GROUPS_MAX, Groups, LISTED_MAX, User, within_limit};
use crate::password::PasswordVerdict;
use crate::resolver::definition::{Definition, DefinitionError};

const MEDIA_TYPE: &str = "application/scim+json";
const PAGE_SIZE: usize = 200;
/// Maximum number of concurrent group searches for one user.
const GROUP_SEARCHES_MAX: usize = 16;
/// Number of groups among which the connection test looks for one with a member.
const TEST_GROUPS: usize = 10;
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

struct Group {
    id: String,
    name: Option<String>,
    members: Vec<String>,
}

impl Group {
    fn parse(resource: &Value) -> Result<Self> {
        let members = items(resource, "members").iter().map(|member| required(member, "value"));
        Ok(Self {
            id: required(resource, "id")?,
            name: text(resource, "displayName"),
            members: members.collect::<Result<_>>()?,
        })
    }
}

#[derive(Debug)]
pub(crate) struct Scim {
    client: HttpClient,
    base: Url,
    username: String,
    secret: SecretText,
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
            client,
            base: base_url(definition, "URL")?,
            username: definition.text("USERNAME").to_owned(),
            secret: definition.secret("SECRET")?,
            attributes: AttributeMap::read(definition, &DEFAULT_ATTRIBUTES)?,
            group_lookup,
        })
    }

    fn authorize(&self, request: RequestBuilder) -> RequestBuilder {
        let request = request.header(ACCEPT, format!("{MEDIA_TYPE}, application/json"));
        match (self.username.as_str(), self.secret.expose()) {
            ("", "") => request,
            ("", token) => request.bearer_auth(token.trim()),
            (username, password) => request.basic_auth(username, Some(password)),
        }
    }

    async fn get(&self, path: &[&str], query: &[(&str, &str)], deadline: Instant) -> Result<Reply> {
        let request = self.authorize(self.client.get(join(&self.base, path, query)));
        Box::pin(self.client.send(request, deadline)).await
    }

    /// Reads pages until it has all resources or more than `limit`.
    async fn query<T: Send>(
        &self,
        endpoint: &str,
        query: &[(&str, &str)],
        limit: usize,
        deadline: Instant,
        parse: impl Fn(&Value) -> Result<T> + Send,
    ) -> Result<Vec<T>> {
        let (mut found, mut ids, mut total) = (Vec::new(), BTreeSet::new(), 0);
        loop {
            let (start, count) = ((found.len() + 1).to_string(), PAGE_SIZE.min(limit + 1).to_string());
            let query = [query, &[("startIndex", start.as_str()), ("count", count.as_str())]].concat();
            let page = self.get(&[endpoint], &query, deadline).await?.into_json()?;
            // If the list shrinks between pages, an entry may be skipped. Keeping the highest total detects that.
            total = total_results(&page)?.max(total);
            let resources = items(&page, "Resources");
            for resource in resources {
                if !ids.insert(required(resource, "id")?) {
                    return Err(invalid_reply("the same resource twice in a list"));
                }
                found.push(parse(resource)?);
            }
            if found.len() >= total || found.len() > limit {
                return Ok(found);
            }
            if resources.is_empty() {
                return Err(invalid_reply(&format!(
                    "only {} of {total} resources of /{endpoint}",
                    found.len()
                )));
            }
        }
    }

    fn parse_user(&self, resource: &Value) -> Result<User> {
        let mut entry = self.attributes.to_entry(resource, "userName")?;
        // The attribute is optional, and some servers send it as a string.
        let is_active = attribute(resource, "active").is_null()
            || text(resource, "active").is_some_and(|active| active.eq_ignore_ascii_case("true"));
        entry.account.is_disabled = !is_active;
        let groups = items(resource, "groups")
            .iter()
            .map(|group| Ok((required(group, "value")?, text(group, "display"))));
        Ok(User {
            entry,
            password_version: text(attribute(resource, "meta"), "lastModified").unwrap_or_default(),
            groups: groups.collect::<Result<_>>()?,
        })
    }

    /// Returns the groups that directly contain a user or group.
    async fn groups_containing(&self, id: &str, deadline: Instant) -> Result<Vec<Group>> {
        let filter = equals("members.value", id);
        // A group can have thousands of members.
        let query = [("filter", filter.as_str()), ("excludedAttributes", "members")];
        let groups = self.query("Groups", &query, GROUPS_MAX, deadline, Group::parse).await?;
        if groups
            .iter()
            .any(|group| !group.members.is_empty() && !group.members.iter().any(|member| member == id))
        {
            return Err(ignored_filter("members.value"));
        }
        Ok(groups)
    }

    async fn groups_with_members(&self, limit: usize, deadline: Instant) -> Result<Vec<Group>> {
        self.query("Groups", &[("attributes", "displayName,members")], limit, deadline, Group::parse).await
    }

    /// Returns the IDs of the users with this login and password. Uses POST, because servers and proxies log URLs.
    async fn search_by_password(&self, login: &str, password: &str) -> Result<Vec<String>> {
        let body = json!({
            "schemas": ["urn:ietf:params:scim:api:messages:2.0:SearchRequest"],
            "filter": format!("{} and {}", equals("userName", login), equals("password", password)),
            "attributes": ["userName"],
            "count": 2,
        });
        let request = self.authorize(self.client.post(join(&self.base, &["Users", ".search"], &[])));
        let request = request.header(CONTENT_TYPE, MEDIA_TYPE).body(body.to_string());
        let page = self.client.send_once(request).await?.into_json()?;
        let resources = items(&page, "Resources");
        if total_results(&page)? != resources.len() {
            return Err(ignored_filter("password"));
        }
        resources.iter().map(|user| required(user, "id")).collect()
    }
}

impl Directory for Scim {
    const TRUSTS_DISPLAY_NAMES: bool = true;

    async fn find_by_login(&self, login: &str, deadline: Instant) -> Result<Vec<User>> {
        let filter = equals("userName", login);
        self.query("Users", &[("filter", &filter)], 1, deadline, |user| self.parse_user(user)).await
    }

    async fn find_by_id(&self, id: &str, deadline: Instant) -> Result<Option<User>> {
        let reply = self.get(&["Users", id], &[], deadline).await?;
        if reply.status != 404 {
            return self.parse_user(&reply.into_json()?).map(Some);
        }
        // A wrong URL also yields 404, so check that the same request works for a user who exists.
        if let Some(other) = self.list(0, deadline).await?.first() {
            self.get(&["Users", other.entry.user_id.as_str()], &[], deadline).await?.into_json()?;
        }
        Ok(None)
    }

    async fn list(&self, limit: usize, deadline: Instant) -> Result<Vec<User>> {
        self.query("Users", &[], limit, deadline, |user| self.parse_user(user)).await
    }

    async fn groups_of(&self, user: &User, deadline: Instant) -> Result<Groups> {
        if self.group_lookup == GroupLookup::AttributeOnly {
            return Ok(user.groups.clone());
        }
        let (mut found, mut queue) = (Groups::new(), vec![user.entry.user_id.as_str().to_owned()]);
        while !queue.is_empty() {
            let batch = queue.split_off(queue.len().saturating_sub(GROUP_SEARCHES_MAX));
            let searches: Vec<_> = batch.iter().map(|id| self.groups_containing(id, deadline)).collect();
            for group in try_join_all(searches).await?.into_iter().flatten() {
                let is_new = found.insert(group.id.clone(), group.name).is_none();
                if is_new && self.group_lookup == GroupLookup::Nested {
                    queue.push(group.id);
                }
            }
            if found.len() > GROUPS_MAX {
                return Err(invalid_reply(&format!("more than {GROUPS_MAX} groups")));
            }
        }
        if !found.is_empty() && !self.groups_containing(&random_id()?, deadline).await?.is_empty() {
            return Err(ignored_filter("members.value"));
        }
        Ok(user.groups.clone().into_iter().chain(found).collect())
    }

    async fn has_group(&self, id: &str, deadline: Instant) -> Result<bool> {
        if self.group_lookup == GroupLookup::AttributeOnly {
            return Ok(true);
        }
        let reply = self.get(&["Groups", id], &[("excludedAttributes", "members")], deadline).await?;
        if reply.status == 404 { Ok(false) } else { reply.into_json().map(|_| true) }
    }

    async fn add_groups(&self, users: &mut [User], _: &[String], deadline: Instant) -> Result<()> {
        if self.group_lookup == GroupLookup::AttributeOnly {
            return Ok(());
        }
        let groups =
            within_limit(self.groups_with_members(LISTED_MAX, deadline).await?, LISTED_MAX, "groups")?;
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
        Ok(())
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

    async fn test_groups(&self, named_ids: &[String], deadline: Instant) -> Result<()> {
        if self.group_lookup == GroupLookup::AttributeOnly {
            return Ok(());
        }
        for id in named_ids {
            self.get(&["Groups", id], &[("excludedAttributes", "members")], deadline).await?.into_json()?;
        }
        let groups = self.groups_with_members(TEST_GROUPS, deadline).await?;
        let Some(member) = groups.iter().find_map(|group| group.members.first()) else { return Ok(()) };
        if self.groups_containing(member, deadline).await?.is_empty() {
            return Err(ignored_filter("members.value"));
        }
        Ok(())
    }
}

/// Builds a comparison. Filter values are JSON strings (RFC 7644, section 3.4.2.2).
fn equals(attribute: &str, value: &str) -> String {
    format!("{attribute} eq {}", Value::from(value))
}

fn total_results(page: &Value) -> Result<usize> {
    let total = text(page, "totalResults").and_then(|total| total.parse().ok());
    total.ok_or_else(|| invalid_reply("no SCIM list; check the URL"))
}

fn ignored_filter(attribute: &str) -> ResolverFailure {
    ResolverFailure::other(format!("the server does not apply the filter on {attribute}"))
}

/// Returns a random value in the form of a UUID, since some servers reject other IDs.
fn random_id() -> Result<String> {
    let mut bytes = [0; 6];
    getrandom::fill(&mut bytes).map_err(|_| ResolverFailure::other("failed to generate a random value"))?;
    Ok(format!("00000000-0000-4000-8000-{}", HEXLOWER.encode(&bytes)))
}
