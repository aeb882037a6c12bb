//! `GET /api/v2/resolvers/`, `/api/v2/resolvers/<name>/users` and `/api/v2/resolvers/<name>/users/<id>`.

use http::StatusCode;
use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, OneOf, Param, optional, path_param, value};
use tessera_api_http::error::Failure;
use tessera_api_http::params::invalid_param;
use tessera_api_http::reply::{self, LazyList, Reply};
use tessera_api_ops::user_paging::{paginate, sort};
use tessera_core::decide::users::resolver_users::{ListResolvers, ResolverUser, ResolverUsers};
use tessera_core::decision::Refusal;

use super::{ATTRIBUTE_FILTER_DOC, PAGING, Paged, USER_FIELDS, User, paging, search_terms};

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

pub(crate) const LIST: Doc = Doc::new("Lists resolvers.", &[value::<Vec<Resolver>>()]);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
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

pub(crate) const USERS: Doc = Doc::new("Searches for users in a resolver.", &[value::<Paged<User>>()])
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

pub(crate) async fn users(call: Call) -> Result<Reply, Failure> {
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
    Ok(reply::list(is_long, found))
}

pub(crate) const USER: Doc = Doc::new("Shows a user from a resolver.", &[value::<User>()])
    .with_params(&[&[RESOLVER, path_param("user", "ID of the user in the resolver")]])
    .statuses(NOT_FOUND)
    .differs_from_linotp("An unknown resolver is 404.");

pub(crate) async fn user(call: Call) -> Result<Reply, Failure> {
    let request = ResolverUser {
        resolver: call.path_param("resolver").to_owned(),
        user_id: call.path_param("user").to_owned(),
    };
    Ok(reply::value(User::new(&call.run(request).await.map_err(map_not_found)?)))
}
