//! Chooses the name and realm of a new resolver.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::users::realm::{GetRealms, RealmView};
use tessera_core::decide::users::resolver::{GetResolver, GetResolvers};
use tessera_core::decision::Refusal;
use tessera_core::user::RealmName;

use super::handler::{new_realm_name, set_realm};
use super::test_result::{NEW_REALM, NameAndRealm};
use super::view::ResolverType;

/// Suggested name for the first realm.
const SUGGESTED_FIRST_REALM: &str = "users";

/// Returns the submitted or suggested name and realm. A resolver that is already in a realm stays there.
pub(crate) async fn name_and_realm_fields(
    call: &Call,
    kind: ResolverType,
    stored: Option<&str>,
    has_realm: bool,
) -> Result<NameAndRealm, Failure> {
    let params = &call.params;
    let submitted = |name: &str| params.text(name).map(str::to_owned);
    let name = match (submitted("name"), stored) {
        (Some(name), _) => name,
        (None, Some(name)) => name.to_owned(),
        (None, None) => unused_name(call, kind).await?,
    };
    if has_realm {
        return Ok(NameAndRealm { name, ..NameAndRealm::default() });
    }
    let mut realms: Vec<RealmView> = call.run_as_action("system/getRealms", GetRealms::default()).await?;
    realms.retain(|realm| !realm.admin);
    realms.sort_by_key(|realm| !realm.default);
    let suggested_realm = match (stored, realms.first()) {
        (Some(_), _) => String::new(),
        (None, Some(realm)) => realm.name.to_string(),
        (None, None) => NEW_REALM.to_owned(),
    };
    let new_realm = if realms.is_empty() { SUGGESTED_FIRST_REALM } else { "" };
    Ok(NameAndRealm {
        name,
        realms: Some(realms.iter().map(|realm| realm.name.to_string()).collect()),
        realm: submitted("realm").unwrap_or(suggested_realm),
        new_realm: submitted("new_realm").unwrap_or_else(|| new_realm.to_owned()),
        problem: None,
    })
}

async fn unused_name(call: &Call, kind: ResolverType) -> Result<String, Failure> {
    let name = match kind {
        ResolverType::ActiveDirectory => "active-directory",
        ResolverType::Directory => "directory",
        ResolverType::Entra => "entra",
        ResolverType::Scim => "scim",
        ResolverType::Database => "database",
        ResolverType::File => "files",
        ResolverType::Imported | ResolverType::Administrators => "people",
    };
    let existing = call.run_as_action("system/getResolvers", GetResolvers).await?;
    let is_free = |name: &String| existing.iter().all(|view| view.name != *name);
    let candidates = (2..=existing.len().saturating_add(2)).map(|number| format!("{name}-{number}"));
    Ok(std::iter::once(name.to_owned()).chain(candidates).find(is_free).unwrap_or_default())
}

/// Validates the selected realm before anything is saved.
pub(crate) async fn selected_realm(call: &Call) -> Result<Option<RealmName>, Failure> {
    Ok(match call.params.non_empty("realm") {
        None => None,
        Some(NEW_REALM) => Some(new_realm_name(call, "new_realm").await?),
        Some(known) => Some(RealmName::normalized(known)),
    })
}

/// Appends a resolver to a realm, creating the realm if necessary.
pub(crate) async fn add_to_realm(call: &Call, realm: &RealmName, resolver: &str) -> Result<(), Failure> {
    let view =
        call.run_as_action("system/getResolver", GetResolver { resolver: Some(resolver.to_owned()) }).await?;
    let view = view.ok_or_else(|| Refusal::UnknownResolver(resolver.to_owned()))?;
    let realms = call.run_as_action("system/getRealms", GetRealms::default()).await?;
    let existing = realms.iter().find(|existing| existing.name == *realm);
    let mut specs: Vec<_> = existing.map_or_else(Vec::new, |existing| existing.resolvers.iter().collect());
    if specs.contains(&&view.spec) {
        return Ok(());
    }
    specs.push(&view.spec);
    set_realm(call, realm, &specs).await
}

/// Returns true if the error concerns the name or realm rather than the connection settings.
pub(crate) fn is_name_or_realm_error(refusal: &Refusal) -> bool {
    if let Refusal::InvalidParameter { name, .. } = refusal {
        return matches!(name.as_str(), "name" | "new_realm" | "resolver");
    }
    matches!(refusal, Refusal::MissingParameter("name") | Refusal::ResolverExists(_))
}
