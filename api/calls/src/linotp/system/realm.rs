//! Realms: `setRealm`, `getRealms`, `delRealm`, `changeRealmAliases`, `setDefaultRealm`, `getDefaultRealm`.

use tessera_api_ops::config_params::{STRICT, checked};
use tessera_core::decide::system::strict::Checked;
use tessera_core::decide::users::realm::{
    DelRealm, GetDefaultRealm, GetRealms, RealmView, SetDefaultRealm, SetRealm,
};
use tessera_core::decide::users::realm_aliases::ChangeRealmAliases;

use crate::prelude::*;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "RealmDefinition")]
struct Realm {
    realmname: String,
    entry: String,
    useridresolver: Vec<String>,
    /// The string `true`. Present only on the default realm.
    #[serde(skip_serializing_if = "Option::is_none")]
    default: Option<&'static str>,
    admin: bool,
    /// Present only if the realm has aliases.
    #[serde(skip_serializing_if = "Option::is_none")]
    aliases: Option<Vec<String>>,
}

fn listing(realms: Vec<RealmView>) -> Reply {
    let members = realms.into_iter().map(|view| {
        let realm = Realm {
            realmname: view.name.to_string(),
            entry: view.entry,
            useridresolver: view.resolvers.iter().map(ToString::to_string).collect(),
            default: view.default.then_some("true"),
            admin: view.admin,
            aliases: (!view.aliases.is_empty())
                .then(|| view.aliases.iter().map(ToString::to_string).collect()),
        };
        (view.name.to_string(), realm)
    });
    reply::value(Members(members.collect()))
}

const NAME: Param = required("realm", Text, "realm name");

pub(crate) const GET_REALMS: Doc = Doc::new("Lists realms.", &[value::<Members<Realm>>()])
    .with_params(&[&[optional("realm", Text, "realm to return; an unknown name returns all realms")]])
    .differs_from_linotp("The reply includes each realm's `aliases`, if it has any.");

pub(crate) async fn get_realms(call: Call) -> Result<Reply, Failure> {
    Ok(listing(call.run(GetRealms { realm: call.params.get_owned("realm") }).await?))
}

pub(crate) const GET_DEFAULT_REALM: Doc =
    Doc::new("Returns the default realm, or all realms if none is set.", &[value::<Members<Realm>>()]);

pub(crate) async fn get_default_realm(call: Call) -> Result<Reply, Failure> {
    Ok(listing(call.run(GetDefaultRealm).await?))
}

pub(crate) const SET_REALM: Doc = Doc::new("Creates or updates a realm.", &[value::<bool>()])
    .with_params(&[&[
        NAME,
        required("resolvers", List, "resolver specifications, as a list or comma-separated"),
        STRICT,
    ]])
    .notes(
        "The specification of a passwd resolver named `files` is \
         `useridresolver.PasswdIdResolver.IdResolver.files`. `/system/getResolver` returns it as `spec`.",
    )
    .differs_from_linotp(
        "The first realm other than the admin realm becomes the default. Local administrators always \
         stay in the admin realm.",
    );

pub(crate) async fn set_realm(call: Call) -> Result<Reply, Failure> {
    let params = &call.params;
    // Accepts a comma-separated string or `resolvers[]`.
    let resolvers = params.has("resolvers").then(|| params.list("resolvers").join(","));
    call.run(checked(params, SetRealm { realm: params.get_owned("realm"), resolvers })?).await?;
    Ok(reply::value(true))
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "RealmDeletion")]
struct DelRealmResponse {
    #[serde(rename = "delRealm")]
    del_realm: DelRealmResult,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "RealmDeletionOutcome")]
struct DelRealmResult {
    result: bool,
}

pub(crate) const DEL_REALM: Doc = Doc::new("Removes a realm.", &[value::<DelRealmResponse>()])
    .with_params(&[&[NAME]])
    .differs_from_linotp("Removing the default realm also clears the default. Assigned tokens with no other realm are disabled \
         and get the placeholder realm `deleted:NAME`.");

pub(crate) async fn del_realm(call: Call) -> Result<Reply, Failure> {
    let result = call.run(DelRealm { realm: call.params.get_owned("realm") }).await?;
    let response = DelRealmResponse { del_realm: DelRealmResult { result } };
    Ok(reply::value(response).not_found_unless(result, "realm", "realm"))
}

pub(crate) const CHANGE_ALIASES: Doc =
    Doc::new("Adds and removes aliases of a realm, and returns its aliases.", &[value::<Vec<String>>()])
        .with_params(&[&[
            NAME,
            optional("add", List, "aliases to add, as a list or comma-separated"),
            optional("remove", List, "aliases to remove, as a list or comma-separated"),
        ]])
        .strict();

pub(crate) async fn change_aliases(call: Call) -> Result<Reply, Failure> {
    let names = |parameter: &str| -> Vec<String> {
        call.params.list(parameter).iter().flat_map(|list| list.split(',')).map(str::to_owned).collect()
    };
    let request = ChangeRealmAliases {
        realm: call.params.get_owned("realm"),
        add: names("add"),
        remove: names("remove"),
    };
    let aliases: Vec<String> =
        call.run(Checked { request, is_strict: true }).await?.iter().map(ToString::to_string).collect();
    Ok(reply::value(aliases))
}

pub(crate) const SET_DEFAULT_REALM: Doc = Doc::new("Sets or clears the default realm.", &[value::<bool>()])
    .with_params(&[&[optional("realm", Text, "realm name")]]);

pub(crate) async fn set_default_realm(mut call: Call) -> Result<Reply, Failure> {
    call.lowercase_params();
    let realm = call.params.get_owned("realm");
    let clears = realm.as_ref().is_none_or(|name| name.trim().is_empty());
    let is_set = call.run(SetDefaultRealm { realm }).await?;
    Ok(reply::value(is_set).not_found_unless(is_set || clears, "realm", "realm"))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use tessera_core::user::{RealmName, ResolverSpec};

    use super::*;

    #[test]
    fn realm_list_matches_linotp() {
        let view = |name: &str, default| RealmView {
            name: RealmName::from(name),
            entry: format!("linotp.useridresolver.group.{name}"),
            resolvers: vec![ResolverSpec::from("useridresolver.PasswdIdResolver.IdResolver.pwres")],
            aliases: Vec::new(),
            default,
            admin: false,
        };
        let reply = listing(vec![view("myrealm", true), view("other", false)]);
        let value: Value = serde_json::from_slice(&reply.body).unwrap();
        assert_eq!(
            value["result"]["value"]["myrealm"],
            json!({"realmname": "myrealm", "entry": "linotp.useridresolver.group.myrealm",
                "useridresolver": ["useridresolver.PasswdIdResolver.IdResolver.pwres"],
                "default": "true", "admin": false})
        );
        assert_eq!(value["result"]["value"]["other"].get("default"), None);
    }
}
