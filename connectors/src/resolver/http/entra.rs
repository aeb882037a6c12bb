//! Microsoft Entra ID, read through Microsoft Graph v1.0 with an application's client credentials.
//!
//! Graph's "advanced queries" are avoided, because their index lags behind changes such as a removal from a group.

use std::collections::BTreeSet;
use std::time::Duration;

use reqwest::{RequestBuilder, Url};
use serde_json::Value;
use tessera_core::configuration::fields::resolver::INCLUDE_GUESTS;
use tessera_core::resolver::failure::{FailureCause, ResolverFailure};
use tessera_core::secret::SecretText;
use tessera_core::secret::url_password::SECRET_MASK;
use tessera_core::user::UserEntry;
use tessera_core::user::account::AccountRestriction;
use tokio::time::Instant;

use super::attributes::{AttributeMap, attribute, required, text};
use super::client::{HttpClient, Reply, Result, base_url, invalid_reply, join};
use super::directory::{Directory, GROUPS_MAX, Groups, LISTED_MAX, Listed, User, within_limit};
use crate::oauth::{TokenSlot, error_codes, microsoft_error_code, parse_grant};
use crate::password::PasswordVerdict;
use crate::resolver::definition::{Definition, DefinitionError};

/// Graph's largest page.
const FULL_PAGE: (&str, &str) = ("$top", "999");
const IDS_ONLY: (&str, &str) = ("$select", "id");
/// Pages may be empty, so the number of entries alone does not bound a listing.
const PAGES_MAX: usize = 2500;
/// Graph's limit for `in`. `getByIds` takes more, but needs the permission `Directory.Read.All`.
const FILTER_VALUES_MAX: usize = 15;
const LOGIN: &str = "userPrincipalName";
const ENABLED: &str = "accountEnabled";
const USER_TYPE: &str = "userType";
const PASSWORD_CHANGED: &str = "lastPasswordChangeDateTime";
pub(super) const DEFAULT_ATTRIBUTES: [(&str, &str); 5] = [
    ("givenname", "givenName"),
    ("surname", "surname"),
    ("email", "mail"),
    ("mobile", "mobilePhone"),
    ("phone", "businessPhones"),
];

// AADSTS error codes.
const ACCOUNT_LOCKED: u64 = 50053;
const PASSWORD_EXPIRED: u64 = 50055;
const VALIDATION_FAILED: u64 = 50064;
const WRONG_PASSWORD: u64 = 50126;

#[derive(Debug)]
pub(crate) struct Entra {
    client: HttpClient,
    graph: Url,
    token_endpoint: Url,
    client_id: String,
    client_secret: SecretText,
    token: TokenSlot,
    default_domain: String,
    includes_guests: bool,
    attributes: AttributeMap,
    /// The value of `$select` for users.
    properties: String,
}

impl Entra {
    pub(crate) fn new(definition: &Definition<'_>, client: HttpClient) -> Result<Self, DefinitionError> {
        let tenant = definition.required("TENANT")?;
        // This also rules out `common` and `organizations`, which accept the users of any tenant.
        if !is_object_id(&tenant.to_lowercase()) && !tenant.trim_matches('.').contains('.') {
            return Err(DefinitionError::invalid("TENANT", "expected the tenant's ID or domain name"));
        }
        if let Some(id) = definition.mapping("GROUP_NAMES")?.values().find(|id| !is_object_id(id.trim())) {
            return Err(DefinitionError::invalid(
                "GROUP_NAMES",
                format!("'{id}' is not an object ID in lower case"),
            ));
        }
        let client_secret = definition.secret("CLIENT_SECRET")?;
        if client_secret.expose().is_empty() {
            return Err(DefinitionError::Missing("CLIENT_SECRET"));
        }
        let attributes = AttributeMap::read(definition, &DEFAULT_ATTRIBUTES)?;
        let properties: BTreeSet<_> =
            attributes.top_level_names().chain(["id", LOGIN, ENABLED, USER_TYPE, PASSWORD_CHANGED]).collect();
        let properties = Vec::from_iter(properties).join(",");
        Ok(Self {
            client,
            graph: join(&base_url(definition, "GRAPH_URL")?, &["v1.0"], &[]),
            token_endpoint: join(
                &base_url(definition, "LOGIN_URL")?,
                &[tenant, "oauth2", "v2.0", "token"],
                &[],
            ),
            client_id: definition.required("CLIENT_ID")?.to_owned(),
            client_secret,
            token: TokenSlot::default(),
            default_domain: definition.text("DOMAIN").trim_start_matches('@').to_owned(),
            includes_guests: definition.flag(INCLUDE_GUESTS.key),
            attributes,
            properties,
        })
    }

    fn token_request(&self, grant: &[(&str, &str)]) -> RequestBuilder {
        let client = [("client_id", self.client_id.as_str()), ("client_secret", self.client_secret.expose())];
        self.client.post(self.token_endpoint.clone()).form(&[grant, &client].concat())
    }

    async fn new_token(&self, deadline: Instant) -> Result<(SecretText, Duration)> {
        let scope = format!("{}/.default", self.graph.origin().ascii_serialization());
        let request = self.token_request(&[("grant_type", "client_credentials"), ("scope", &scope)]);
        self.read_grant(Box::pin(self.client.send(request, deadline)).await?)
    }

    fn read_grant(&self, reply: Reply) -> Result<(SecretText, Duration)> {
        let codes = error_codes(&reply.body, |code| code.replace(self.client_secret.expose(), SECRET_MASK));
        if let (400 | 401, Some(codes)) = (reply.status, codes) {
            let message =
                format!("failed to get an OAuth token ({codes}); check the tenant, client ID and secret");
            return Err(ResolverFailure::new(FailureCause::CredentialsRefused, message));
        }
        parse_grant(&reply.into_json()?).ok_or_else(|| invalid_reply("no access token"))
    }

    async fn get(&self, url: Url, deadline: Instant) -> Result<Reply> {
        let mut may_retry = true;
        loop {
            let token = self.token.get(self.new_token(deadline)).await?;
            let request = self.client.get(url.clone()).bearer_auth(token.secret.expose());
            let reply = Box::pin(self.client.send(request, deadline)).await?;
            // A cached token may have been revoked, or may lack a permission that was granted later.
            if !(may_retry && token.was_cached && matches!(reply.status, 401 | 403)) {
                return Ok(reply);
            }
            self.token.invalidate(&token).await;
            may_retry = false;
        }
    }

    /// Reads pages until it has all entries or more than `limit`.
    async fn query<T: Send>(
        &self,
        mut url: Url,
        limit: usize,
        deadline: Instant,
        parse: impl Fn(&Value) -> Result<T> + Send,
    ) -> Result<Vec<T>> {
        let (mut found, mut visited) = (Vec::new(), BTreeSet::new());
        for _ in 0..PAGES_MAX {
            if !visited.insert(url.clone()) {
                return Err(invalid_reply("an incomplete list: the same nextLink appears twice"));
            }
            let page = self.get(url, deadline).await?.into_json()?;
            let entries = attribute(&page, "value").as_array();
            for entry in entries.ok_or_else(|| invalid_reply("no list; check the URL"))? {
                found.push(parse(entry)?);
            }
            let link = attribute(&page, "@odata.nextLink");
            if link.is_null() || found.len() > limit {
                return Ok(found);
            }
            // The next request carries the access token.
            let next = link.as_str().and_then(|link| Url::parse(link).ok());
            url = next
                .filter(|next| next.origin() == self.graph.origin())
                .ok_or_else(|| invalid_reply("a nextLink outside GRAPH_URL"))?;
        }
        Err(invalid_reply(&format!("more than {PAGES_MAX} pages")))
    }

    fn parse_user(&self, resource: &Value) -> Result<User> {
        parse_user(&self.attributes, self.includes_guests, resource)
    }
}

impl Directory for Entra {
    /// Display names are not unique, and by default every user can create groups.
    const TRUSTS_DISPLAY_NAMES: bool = false;
    const UNTESTED_PASSWORDS: Option<&'static str> = Some(
        "password checks were not tested, so try a login; they need the \
        delegated permission User.Read with admin consent, and fail whenever Entra ID requires its own MFA",
    );
    const HAS_UNIQUE_IDS: bool = true;

    fn full_login(&self, login: &str) -> String {
        if login.contains('@') || self.default_domain.is_empty() {
            login.to_owned()
        } else {
            format!("{login}@{}", self.default_domain)
        }
    }

    async fn find_by_login(&self, login: &str, deadline: Instant) -> Result<Vec<User>> {
        let filter = format!("{LOGIN} eq {}", literal(login));
        let url = join(&self.graph, &["users"], &[("$filter", &filter), ("$select", &self.properties)]);
        self.query(url, 1, deadline, |user| self.parse_user(user)).await
    }

    async fn find_by_id(&self, id: &str, deadline: Instant) -> Result<Option<User>> {
        let reply =
            self.get(join(&self.graph, &["users", id], &[("$select", &self.properties)]), deadline).await?;
        if is_missing_object(&reply) { Ok(None) } else { self.parse_user(&reply.into_json()?).map(Some) }
    }

    fn ids_per_search(_: &[String]) -> usize {
        FILTER_VALUES_MAX
    }

    async fn search_by_ids(&self, ids: &[String], deadline: Instant) -> Result<Vec<User>> {
        let filter = format!("id in ({})", ids.iter().map(|id| literal(id)).collect::<Vec<_>>().join(","));
        let url = join(&self.graph, &["users"], &[("$filter", &filter), ("$select", &self.properties)]);
        self.query(url, ids.len(), deadline, |user| self.parse_user(user)).await
    }

    async fn list(&self, limit: usize, deadline: Instant) -> Result<Listed<User>> {
        let url = join(&self.graph, &["users"], &[("$select", &self.properties), FULL_PAGE]);
        let items = self.query(url, limit, deadline, |user| self.parse_user(user)).await?;
        Ok(Listed { items, is_doubtful: false })
    }

    async fn groups_of(&self, user: &User, deadline: Instant) -> Result<Groups> {
        let url = join(
            &self.graph,
            &["users", user.entry.user_id.as_str(), "transitiveMemberOf"],
            &[IDS_ONLY, FULL_PAGE],
        );
        let parse = |entry: &Value| Ok((required(entry, "@odata.type")?, required(entry, "id")?));
        let all = within_limit(self.query(url, GROUPS_MAX, deadline, parse).await?, GROUPS_MAX, "groups")?;
        // The list also contains directory roles and administrative units.
        Ok(all
            .into_iter()
            .filter(|(kind, _)| kind == "#microsoft.graph.group")
            .map(|(_, id)| (id, None))
            .collect())
    }

    async fn has_group(&self, id: &str, deadline: Instant) -> Result<bool> {
        let reply = self.get(join(&self.graph, &["groups", id], &[IDS_ONLY]), deadline).await?;
        if is_missing_object(&reply) { Ok(false) } else { reply.into_json().map(|_| true) }
    }

    /// Reads only the named groups, because each group costs a request.
    async fn add_groups(&self, users: &mut [User], named_ids: &[String], deadline: Instant) -> Result<bool> {
        for id in named_ids {
            let url = join(&self.graph, &["groups", id, "transitiveMembers"], &[IDS_ONLY, FULL_PAGE]);
            let members = self.query(url, LISTED_MAX, deadline, |member| required(member, "id")).await?;
            let members = BTreeSet::from_iter(within_limit(members, LISTED_MAX, "members")?);
            for user in users.iter_mut().filter(|user| members.contains(user.entry.user_id.as_str())) {
                user.groups.insert(id.clone(), None);
            }
        }
        Ok(true)
    }

    /// Uses the password grant (RFC 6749, section 4.3). Only an issued token counts as success: Microsoft does not
    /// guarantee that an error such as "MFA required" implies a correct password.
    async fn check_password(&self, user: &UserEntry, password: &SecretText) -> Result<PasswordVerdict> {
        let grant = [
            ("grant_type", "password"),
            ("scope", "User.Read"),
            ("username", user.login.as_str()),
            ("password", password.expose()),
        ];
        let reply = self.client.send_once(self.token_request(&grant)).await?;
        if !matches!(attribute(&reply.body, "error").as_str(), Some("invalid_grant" | "interaction_required"))
        {
            return self.read_grant(reply).map(|_| PasswordVerdict::Match);
        }
        Ok(match microsoft_error_code(&reply.body) {
            Some(WRONG_PASSWORD | VALIDATION_FAILED) => PasswordVerdict::Mismatch,
            Some(ACCOUNT_LOCKED) => PasswordVerdict::Refused(AccountRestriction::Locked),
            Some(PASSWORD_EXPIRED) => PasswordVerdict::Refused(AccountRestriction::PasswordExpired),
            code => {
                tracing::warn!(login = %user.login, aadsts = code, "Entra ID blocked a password check");
                PasswordVerdict::Undisclosed { prefix: "AADSTS", code }
            }
        })
    }

    /// A cached token would hide that the client secret has expired.
    async fn test_access(&self, _: bool, deadline: Instant) -> Result<()> {
        self.new_token(deadline).await.map(drop)
    }

    async fn test_groups(&self, named_ids: &[String], deadline: Instant) -> Result<()> {
        for id in named_ids {
            if !self.has_group(id, deadline).await? {
                return Err(ResolverFailure::other(format!("group {id} of GROUP_NAMES does not exist")));
            }
        }
        Ok(())
    }
}

pub(super) fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// Distinguishes a missing object from the 404 of a wrong URL.
fn is_missing_object(reply: &Reply) -> bool {
    reply.status == 404
        && reply.body.pointer("/error/code").is_some_and(|code| code == "Request_ResourceNotFound")
}

fn is_object_id(text: &str) -> bool {
    text.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && text.chars().all(|c| matches!(c, '0'..='9' | 'a'..='f' | '-'))
}

pub(super) fn parse_user(attributes: &AttributeMap, includes_guests: bool, resource: &Value) -> Result<User> {
    let mut entry = attributes.to_entry(resource, LOGIN)?;
    let is_enabled = attribute(resource, ENABLED).as_bool();
    entry.account.is_disabled |=
        !is_enabled.ok_or_else(|| invalid_reply("a user without accountEnabled; grant User.Read.All"))?;
    // Accounts that are older than the property have no type.
    let is_guest = text(resource, USER_TYPE)
        .map_or_else(|| entry.login.contains("#EXT#"), |kind| !kind.eq_ignore_ascii_case("Member"));
    entry.account.is_excluded_guest = is_guest && !includes_guests;
    Ok(User {
        entry,
        password_version: text(resource, PASSWORD_CHANGED).unwrap_or_default(),
        groups: Groups::new(),
    })
}
