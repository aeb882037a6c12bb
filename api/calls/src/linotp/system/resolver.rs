//! Resolvers: `setResolver`, `getResolvers`, `getResolver`, `delResolver`.

use std::collections::BTreeMap;

use tessera_api_ops::config_params::{STRICT, checked};
use tessera_core::decide::users::resolver::{
    DelResolver, GetResolver, GetResolvers, ResolverView, SetResolver,
};

use super::config::param_map;
use crate::prelude::*;

/// Parameters of `setResolver` that are common to all resolver types.
const COMMON_PARAMS: [&str; 4] = ["name", "type", "previous_name", "readonly"];

/// A resolver in the list.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ResolverSummary {
    resolvername: String,
    entry: String,
    #[serde(rename = "type")]
    kind: &'static str,
    spec: String,
    admin: bool,
    immutable: bool,
    /// Present only for managed resolvers.
    #[serde(skip_serializing_if = "Option::is_none")]
    readonly: Option<bool>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ResolverDefinition")]
struct ResolverResponse {
    #[serde(rename = "type")]
    kind: &'static str,
    data: BTreeMap<String, String>,
    resolver: String,
    spec: String,
    admin: bool,
    immutable: bool,
    /// Present only for managed resolvers, whose users are imported.
    #[serde(skip_serializing_if = "Option::is_none")]
    readonly: Option<bool>,
    /// The resolvers that hold the same people, because one has replaced the other. Tessera extension.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    linked_resolvers: Vec<String>,
}

/// The reply when no resolver has the requested name.
#[derive(Serialize, JsonSchema)]
struct MissingResolver {
    #[serde(rename = "type")]
    kind: Option<&'static str>,
    data: BTreeMap<String, String>,
    resolver: String,
}

const RESOLVER: Param = required("resolver", Text, "resolver name");

pub(crate) const SET_RESOLVER: Doc = Doc::new("Creates, updates or renames a resolver.", &[value::<bool>()])
    .with_params(&[&[
        required("name", Text, "resolver name"),
        required(
            "type",
            OneOf(&["passwdresolver", "ldapresolver", "sqlresolver", "scimresolver", "entraresolver"]),
            "resolver type",
        ),
        optional("previous_name", Text, "current name, when updating or renaming"),
        optional("readonly", Flag, "whether Tessera manages the resolver's users"),
    ]])
    .extra_params("a type-specific parameter, such as `fileName` or `LDAPURI`")
    .listing()
    .notes(
        "A name needs at least four characters. A rename updates the realms and up to 10,000 tokens in \
         the same transaction. If the connection fails, `result.error.cause` has one of the codes of \
         `/admin/testresolver`.",
    )
    .differs_from_linotp(
        "SQL resolvers support PostgreSQL, MySQL, MariaDB and SQLite, but not ODBC. Changing `Where` \
         requires the password, and no `salt` column is needed. The path of an SQLite file goes in \
         `Database`, not in `User`.",
    );

pub(crate) fn definition(call: &Call) -> SetResolver {
    let params = &call.params;
    let text = |name: &str| params.text(name).map(str::to_owned);
    let mut parameters = param_map(params);
    parameters.retain(|name, _| !COMMON_PARAMS.contains(&name.as_str()));
    SetResolver {
        name: text("name"),
        kind: text("type"),
        previous_name: params.get_owned("previous_name"),
        readonly: text("readonly"),
        parameters,
    }
}

pub(crate) async fn set_resolver(call: Call) -> Result<Reply, Failure> {
    call.run(definition(&call)).await?;
    Ok(reply::value(true))
}

pub(crate) const GET_RESOLVERS: Doc = Doc::new("Lists resolvers.", &[value::<Members<ResolverSummary>>()]);

pub(crate) async fn get_resolvers(call: Call) -> Result<Reply, Failure> {
    Ok(resolver_list_reply(call.run(GetResolvers).await?))
}

impl From<ResolverView> for ResolverSummary {
    fn from(view: ResolverView) -> Self {
        Self {
            resolvername: view.name,
            entry: view.entry,
            kind: view.kind,
            spec: view.spec.to_string(),
            admin: view.admin,
            immutable: view.immutable,
            readonly: view.readonly.then_some(true),
        }
    }
}

fn resolver_list_reply(resolvers: Vec<ResolverView>) -> Reply {
    let members = resolvers.into_iter().map(|view| (view.name.clone(), view.into()));
    reply::value(Members::<ResolverSummary>(members.collect()))
}

pub(crate) const GET_RESOLVER: Doc =
    Doc::new("Shows a resolver.", &[value::<ResolverResponse>(), value::<MissingResolver>()])
        .with_params(&[&[RESOLVER]])
        .differs_from_linotp("Passwords are returned empty instead of encrypted.");

pub(crate) async fn get_resolver(mut call: Call) -> Result<Reply, Failure> {
    call.lowercase_params();
    let name = call.params.text("resolver").map(str::to_owned);
    let found = call.run(GetResolver { resolver: name.clone() }).await?;
    Ok(match found {
        Some(view) => render(view),
        None => {
            let resolver = name.unwrap_or_default();
            let missing = MissingResolver { kind: None, data: BTreeMap::new(), resolver };
            reply::value(missing).not_found_unless(false, "resolver", "resolver")
        }
    })
}

fn render(view: ResolverView) -> Reply {
    reply::value(ResolverResponse {
        kind: view.kind,
        data: view.data,
        linked_resolvers: view.linked,
        resolver: view.name,
        spec: view.spec.to_string(),
        admin: view.admin,
        immutable: view.immutable,
        readonly: view.readonly.then_some(true),
    })
}

pub(crate) const DEL_RESOLVER: Doc =
    Doc::new("Removes a resolver.", &[value::<bool>()]).with_params(&[&[RESOLVER, STRICT]]);

pub(crate) async fn del_resolver(mut call: Call) -> Result<Reply, Failure> {
    call.lowercase_params();
    let request = DelResolver { resolver: call.params.get_owned("resolver") };
    let is_found = call.run(checked(&call.params, request)?).await?;
    Ok(reply::value(is_found).not_found_unless(is_found, "resolver", "resolver"))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use tessera_core::user::ResolverSpec;

    use super::*;

    fn sample_resolver_view(readonly: bool) -> ResolverView {
        ResolverView {
            name: "pwres".to_owned(),
            kind: "passwdresolver",
            spec: ResolverSpec::from("useridresolver.PasswdIdResolver.IdResolver.pwres"),
            entry: "linotp.passwdresolver.fileName.pwres".to_owned(),
            data: BTreeMap::from([("fileName".to_owned(), "/etc/passwd".to_owned())]),
            admin: false,
            immutable: false,
            readonly,
            linked: Vec::new(),
        }
    }

    fn value_of(reply: &Reply) -> Value {
        serde_json::from_slice::<Value>(&reply.body).unwrap()["result"]["value"].clone()
    }

    #[test]
    fn resolver_replies_match_linotp() {
        let spec = "useridresolver.PasswdIdResolver.IdResolver.pwres";
        assert_eq!(
            value_of(&resolver_list_reply(vec![sample_resolver_view(false)])),
            json!({"pwres": {"resolvername": "pwres", "entry": "linotp.passwdresolver.fileName.pwres",
                "type": "passwdresolver", "spec": spec, "admin": false, "immutable": false}})
        );
        assert_eq!(
            value_of(&resolver_list_reply(vec![sample_resolver_view(true)]))["pwres"]["readonly"],
            true
        );
        assert_eq!(
            value_of(&render(sample_resolver_view(false))),
            json!({"type": "passwdresolver", "data": {"fileName": "/etc/passwd"}, "resolver": "pwres",
                "spec": spec, "admin": false, "immutable": false})
        );
    }
}
