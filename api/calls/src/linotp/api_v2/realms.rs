//! `GET /api/v2/realms/` and `/api/v2/realms/<realm>/users`.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, PAGE, path_param, streamed, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Page, Reply};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::users::realm::GetRealms;
use tessera_core::decide::users::userlist::UserList;

use super::{ATTRIBUTE_FILTER_DOC, User, search_terms};

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Realm {
    name: String,
    entry: String,
    user_id_resolvers: Vec<String>,
    default: bool,
    admin: bool,
}

pub(crate) const LIST: Doc = Doc::new("Lists realms.", &[value::<Vec<Realm>>()]);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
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

pub(crate) const USERS: Doc = Doc::new("Searches for users in a realm.", &[streamed::<User>()])
    .notes("`rp` without `page` returns the first page.")
    .with_params(&[&[path_param("realm", "name of the realm")], PAGE])
    .extra_params(ATTRIBUTE_FILTER_DOC)
    .listing();

/// Lists the realm's users as single-line JSON, like `admin/userlist`.
pub(crate) async fn users(call: Call) -> Result<Reply, Failure> {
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
