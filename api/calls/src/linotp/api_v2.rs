//! `/api/v2`: read access to tokens, realms and resolvers.

pub(crate) mod realms;
pub(crate) mod resolvers;
pub(crate) mod tokens;

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::endpoint_doc::{Number, OneOf, Param, optional};
use tessera_api_http::params::Params;
use tessera_api_http::reply::LazyList;
use tessera_core::decide::users::userlist::ListedUser;
use tessera_core::decision::Refusal;
use tessera_core::decision::facts::SearchTerm;
use tessera_core::resolver::resolver_name::{parse_spec, type_name};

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
