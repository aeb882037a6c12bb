//! `GET /manage/context`: the administrator's identity and permissions.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, value_with_detail};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Members, PRODUCT, Reply};
use tessera_core::decide::admins::own_permissions::AdminContext;

pub(crate) const COPYRIGHT: &str = "Copyright the authors of Tessera, Apache License 2.0";

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "AdminContext")]
struct Context {
    version: &'static str,
    copyright: &'static str,
    user: Members<String>,
    permissions: Permissions,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "AdminPermissions")]
struct Permissions {
    in_realm: BTreeMap<String, BTreeSet<String>>,
    any_realm: BTreeSet<String>,
    global: BTreeSet<String>,
}

pub(crate) const CONTEXT: Doc =
    Doc::new("Returns your identity and permissions.", &[value_with_detail::<bool, Context>()]);

pub(crate) async fn context(call: Call) -> Result<Reply, Failure> {
    let view = call.run(AdminContext).await?;
    let mut user: Vec<(String, String)> = view.attributes.into_iter().collect();
    user.push(("realm".to_owned(), view.realm));
    user.push(("resolver".to_owned(), view.resolver));
    let context = Context {
        version: PRODUCT,
        copyright: COPYRIGHT,
        user: Members(user),
        permissions: Permissions {
            in_realm: view.by_realm.into_iter().map(|(realm, rights)| (realm.to_string(), rights)).collect(),
            any_realm: view.permissions_in_all_realms,
            global: view.global_permissions,
        },
    };
    Ok(reply::success(true, 1, Some(context)))
}
