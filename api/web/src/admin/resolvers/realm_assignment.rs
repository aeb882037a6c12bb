//! What the resolver form and the user import share: the name and realm of a new resolver.

use tessera_core::decide::users::realm::{GetRealms, RealmView, SetRealm};
use tessera_core::decide::users::resolver::{GetResolver, GetResolvers};
use tessera_core::user::ResolverSpec;

use super::test_result::TestResult;
use super::view::{ResolverType, resolver_url};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::{extract_refusal, text_field};
use crate::prelude::*;

/// Suggested name for the first realm.
const SUGGESTED_FIRST_REALM: &str = "users";

/// The form value that means "create a new realm". It cannot clash with an existing realm, because it is not a valid
/// realm name.
const NEW_REALM: &str = ":new";

#[derive(Clone, Debug, Default)]
pub(crate) struct NameAndRealm {
    pub(crate) name: String,
    /// The realms that the resolver can be added to, or `None` if it already belongs to a realm.
    pub(crate) realms: Option<Vec<String>>,
    /// The selected realm: [`NEW_REALM`], a name, or empty for none.
    pub(crate) realm: String,
    pub(crate) new_realm: String,
    pub(crate) problem: Option<String>,
}

impl NameAndRealm {
    pub(crate) fn fields(&self, language: Language) -> Html {
        let new_realm_label = language.say(msg::resolver_new_realm);
        let none = language.say(msg::common_none_yet);
        html! {
            (alert(self.problem.as_deref()))
            @if let Some(realms) = &self.realms {
                @let known = realms.iter().map(|name| (name.as_str(), name.as_str()));
                @let all: Vec<(&str, &str)> = known.chain([(NEW_REALM, new_realm_label), ("", none)]).collect();
                div.pair.placement {
                    (field("realm", language.say(msg::common_realm),
                        language.say(msg::resolver_realm_groups_users_who),
                        None, &dropdown("realm", &all, &self.realm)))
                    div.new-realm {
                        (text_field("new_realm", language.say(msg::resolver_name_new_realm),
                            language.say(msg::resolver_for_example_office), &self.new_realm))
                    }
                }
            }
            (text_field("name", language.say(msg::resolver_resolver_name), language.say(msg::resolver_at_least_four_letters), &self.name))
        }
    }
}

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

/// Adds a saved resolver to the selected realm, and returns the next page.
///
/// Adding usually fails because another resolver in that realm is down.
pub(crate) async fn finish(
    call: &Call,
    ctx: &AdminContext,
    realm: Option<RealmName>,
    flash: Flash<'_>,
    is_new: bool,
) -> Result<Reply, Failure> {
    let name = flash.subject;
    if let Some(realm) = realm
        && let Err(failure) = add_to_realm(call, &realm, name).await
    {
        let problem = TestResult::from(&extract_refusal(failure)?).render(ctx.language);
        let title = say!(ctx.language, resolver_name_saved_but_not, name);
        let back = button("main", "/manage/stores", None, ctx.say(msg::resolver_back_resolvers));
        let content = html! { div.work.person { h1 { (title) } (problem) div.buttons { (back) } } };
        return Ok(ctx.page(&title, &content, None));
    }
    Ok(flash.redirect_to(call, &if is_new { "/manage/stores".to_owned() } else { resolver_url(name) }))
}

/// Appends a resolver to a realm, creating the realm if necessary.
async fn add_to_realm(call: &Call, realm: &RealmName, resolver: &str) -> Result<(), Failure> {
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

/// Returns the text of an error that concerns the name or realm rather than the connection settings.
pub(crate) fn name_or_realm_problem(language: Language, refusal: &Refusal) -> Option<String> {
    let is_concerned = if let Refusal::InvalidParameter { name, .. } = refusal {
        matches!(name.as_str(), "name" | "new_realm" | "resolver")
    } else {
        matches!(refusal, Refusal::MissingParameter("name") | Refusal::ResolverExists(_))
    };
    is_concerned.then(|| language.localize(&refusal.into()))
}

/// Parses a realm name and checks that it is unused, because `SetRealm` would overwrite an existing realm.
pub(super) async fn new_realm_name(call: &Call, parameter: &str) -> Result<RealmName, Failure> {
    let submitted = call.params.text(parameter).unwrap_or_default();
    let name =
        RealmName::parse(submitted).map_err(|problem| invalid_param(parameter, problem.to_string()))?;
    let known = call.run_as_action("system/getRealms", GetRealms::default()).await?;
    if known.iter().any(|realm| realm.name == name) {
        return Err(invalid_param(parameter, text!(resolver_realm_with_name_already)).into());
    }
    Ok(name)
}

pub(crate) async fn set_realm(call: &Call, name: &RealmName, specs: &[&ResolverSpec]) -> Result<(), Failure> {
    let list = specs.iter().map(|spec| spec.as_str()).collect::<Vec<_>>().join(",");
    call.run_as_action("system/setRealm", SetRealm { realm: Some(name.to_string()), resolvers: Some(list) })
        .await
}
