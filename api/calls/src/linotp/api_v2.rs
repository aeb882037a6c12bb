//! `/api/v2`: read access to tokens, realms and resolvers.

pub(crate) mod tokens;

use http::StatusCode;
use tessera_api_http::reply::{LazyList, Page};
use tessera_api_ops::user_paging::{paginate, sort};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::users::realm::GetRealms;
use tessera_core::decide::users::resolver_users::{ListResolvers, ResolverUser, ResolverUsers};
use tessera_core::decide::users::userlist::{ListedUser, UserList};
use tessera_core::decision::facts::SearchTerm;
use tessera_core::resolver::resolver_name::{parse_spec, type_name};

use crate::prelude::*;

/// A page of a list.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "{T}Page")]
struct Paged<T> {
    /// The page number, starting at 0.
    page: u64,
    page_size: u64,
    total_pages: u64,
    total_records: u64,
    page_records: LazyList<T>,
}

/// Sortable user fields.
const USER_FIELDS: [&str; 9] = [
    "userId",
    "resolverClass",
    "resolverName",
    "username",
    "surname",
    "givenName",
    "email",
    "mobile",
    "phone",
];

/// A user.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct User {
    user_id: String,
    resolver_class: &'static str,
    resolver_name: String,
    username: Option<String>,
    surname: Option<String>,
    given_name: Option<String>,
    email: Option<String>,
    mobile: Option<String>,
    phone: Option<String>,
}

impl User {
    fn new(user: &ListedUser) -> Self {
        let entry = &user.entry;
        let attribute = |name: &str| entry.attributes.get(name).filter(|text| !text.is_empty()).cloned();
        Self {
            user_id: entry.user_id.to_string(),
            resolver_class: parse_spec(user.resolver.as_str()).map_or("", |(kind, _)| type_name(kind)),
            resolver_name: user.resolver.resolver().to_string(),
            username: Some(entry.login.clone()).filter(|login| !login.is_empty()),
            surname: attribute("surname"),
            given_name: attribute("givenname"),
            email: attribute("email"),
            mobile: attribute("mobile"),
            phone: attribute("phone"),
        }
    }

    /// Returns the value of one of the [`USER_FIELDS`].
    fn field(&self, name: &str) -> &str {
        let field = match name {
            "userId" => return &self.user_id,
            "resolverClass" => return self.resolver_class,
            "resolverName" => return &self.resolver_name,
            "surname" => &self.surname,
            "givenName" => &self.given_name,
            "email" => &self.email,
            "mobile" => &self.mobile,
            "phone" => &self.phone,
            _ => &self.username,
        };
        field.as_deref().unwrap_or_default()
    }
}

/// Pagination parameters for lists that are not streamed.
const PAGING: &[Param] = &[
    optional("page", Number, "page number, starting at 0"),
    optional("pageSize", Number, "records per page; 0 for all"),
    optional("sortOrder", OneOf(&["asc", "desc"]), "sort direction"),
];

/// Describes the free-form search parameters of user lists.
const ATTRIBUTE_FILTER_DOC: &str = "filter on the user attribute of the same name; `*` is a wildcard";

/// Builds search terms from all non-empty parameters not in `reserved`, mapping API field names to resolver attributes.
fn search_terms(params: &Params, reserved: &[&str]) -> Vec<SearchTerm> {
    let fields = params.iter().filter(|(name, text)| !reserved.contains(name) && !text.is_empty());
    let field = |name: &str| match name {
        "userId" => "userid".to_owned(),
        "givenName" => "givenname".to_owned(),
        other => other.to_owned(),
    };
    fields.map(|(name, text)| SearchTerm { field: field(name), pattern: text.to_owned() }).collect()
}

/// Parses `page` (zero-based) and `pageSize` (0 means all).
fn paging(params: &Params) -> Result<(u64, Option<u64>), Refusal> {
    Ok((params.number("page")?.unwrap_or(0), params.number("pageSize")?))
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Realm {
    name: String,
    entry: String,
    user_id_resolvers: Vec<String>,
    default: bool,
    admin: bool,
}

pub(crate) const LIST_REALMS: Doc = Doc::new("Lists realms.", &[value::<Vec<Realm>>()]);

pub(crate) async fn list_realms(call: Call) -> Result<Reply, Failure> {
    let realms = call.run(GetRealms { realm: None }).await?;
    let response: Vec<Realm> = realms
        .into_iter()
        .map(|view| Realm {
            name: view.name.to_string(),
            entry: view.entry,
            user_id_resolvers: view.resolvers.iter().map(ToString::to_string).collect(),
            default: view.default,
            admin: view.admin,
        })
        .collect();
    Ok(reply::value(response))
}

pub(crate) const REALM_USERS: Doc = Doc::new("Searches for users in a realm.", &[streamed::<User>()])
    .notes("`rp` without `page` returns the first page.")
    .with_params(&[&[path_param("realm", "name of the realm")], PAGE])
    .extra_params(ATTRIBUTE_FILTER_DOC)
    .listing();

/// Lists the realm's users as single-line JSON, like `admin/userlist`.
pub(crate) async fn realm_users(call: Call) -> Result<Reply, Failure> {
    let page = Page::read_or_first_page(&call.params)?;
    let user = UserParams { realm: Some(call.path_param("realm").to_owned()), ..UserParams::default() };
    let request = UserList { user, terms: search_terms(&call.params, &["page", "rp"]) };
    let (found, list) = call.run_list(request).await?;
    Ok(page.render(found.users, User::new, list.into_permits(), found.warnings).not_found_unless(
        found.is_realm_found,
        "realm",
        "realm",
    ))
}

/// Parameters that are not search fields.
const RESERVED_PARAMS: [&str; 4] = ["page", "pageSize", "sortBy", "sortOrder"];

#[derive(Serialize, JsonSchema)]
struct Resolver {
    name: String,
    #[serde(rename = "type")]
    kind: &'static str,
    spec: String,
    /// `true` if the resolver is read-only, otherwise `null`.
    readonly: Option<bool>,
    admin: bool,
    realms: Vec<String>,
}

pub(crate) const LIST_RESOLVERS: Doc = Doc::new("Lists resolvers.", &[value::<Vec<Resolver>>()]);

pub(crate) async fn list_resolvers(call: Call) -> Result<Reply, Failure> {
    let resolvers = call.run(ListResolvers).await?;
    let response: Vec<Resolver> = resolvers
        .into_iter()
        .map(|(view, realms)| Resolver {
            name: view.name,
            kind: view.kind,
            spec: view.spec.to_string(),
            readonly: view.readonly.then_some(true),
            admin: view.admin,
            realms: realms.iter().map(ToString::to_string).collect(),
        })
        .collect();
    Ok(reply::value(response))
}

const RESOLVER: Param = path_param("resolver", "name of the resolver");

const NOT_FOUND: &[(u16, &str)] = &[(404, "The resolver or user was not found.")];

pub(crate) const RESOLVER_USERS: Doc =
    Doc::new("Searches for users in a resolver.", &[value::<Paged<User>>()])
        .with_params(&[
            &[RESOLVER],
            PAGING,
            &[optional("sortBy", OneOf(&USER_FIELDS), "field to sort by (default: `username`)")],
        ])
        .extra_params(ATTRIBUTE_FILTER_DOC)
        .statuses(NOT_FOUND)
        .listing()
        .differs_from_linotp(
            "An unknown resolver is 404, and an invalid parameter is an error with status 200. LinOTP \
         returns 500 for both. `pageSize=0` returns all users.",
        );

/// Maps an unknown user or resolver to 404.
fn map_not_found(failure: Failure) -> Failure {
    let unknown = matches!(
        &failure,
        Failure::Refused { refusal: Refusal::UnknownUser(_) | Refusal::UnknownResolver(_), .. }
    );
    if unknown { failure.with_status(StatusCode::NOT_FOUND) } else { failure }
}

pub(crate) async fn resolver_users(call: Call) -> Result<Reply, Failure> {
    let params = &call.params;
    let (page, size) = paging(params)?;
    let sort_by = params.get_owned("sortBy").unwrap_or_else(|| "username".to_owned());
    let descending = params.equals("sortOrder", "desc");
    if !USER_FIELDS.contains(&sort_by.as_str()) {
        return Err(invalid_param("sortBy", "unknown user field").into());
    }
    let request = ResolverUsers {
        resolver: call.path_param("resolver").to_owned(),
        terms: search_terms(params, &RESERVED_PARAMS),
    };
    let (mut users, list) = call.run_list(request).await.map_err(map_not_found)?;
    sort(&mut users, descending, |user| User::new(user).field(&sort_by).to_owned());
    // Without a page size, return all users.
    let total = u64::try_from(users.len()).unwrap_or(u64::MAX);
    let size = size.filter(|size| *size > 0).unwrap_or(total);
    let (is_long, users) = paginate(users, page.saturating_mul(size), size);
    let found = Paged {
        page,
        page_size: size,
        total_pages: total.div_ceil(size.max(1)),
        total_records: total,
        page_records: LazyList::with_permits(users.map(|user| User::new(&user)), list.into_permits()),
    };
    Ok(reply::list(is_long, found, Vec::new()))
}

pub(crate) const RESOLVER_USER: Doc = Doc::new("Shows a user from a resolver.", &[value::<User>()])
    .with_params(&[&[RESOLVER, path_param("user", "ID of the user in the resolver")]])
    .statuses(NOT_FOUND)
    .differs_from_linotp("An unknown resolver is 404.");

pub(crate) async fn resolver_user(call: Call) -> Result<Reply, Failure> {
    let request = ResolverUser {
        resolver: call.path_param("resolver").to_owned(),
        user_id: call.path_param("user").to_owned(),
    };
    Ok(reply::value(User::new(&call.run(request).await.map_err(map_not_found)?)))
}
