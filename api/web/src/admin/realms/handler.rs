//! `/manage/realms/{name}`: edits a realm and the order of its resolvers.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_ops::impact::unless_refused;
use tessera_core::decide::system::strict::Checked;
use tessera_core::decide::tokens::show::ShowTokens;
use tessera_core::decide::users::realm::{DelRealm, RealmView, SetDefaultRealm, SetRealm};
use tessera_core::decide::users::realm_aliases::ChangeRealmAliases;
use tessera_core::decide::users::resolver_overview::{GetResolverOverview, ResolverOverview};
use tessera_core::decision::Refusal;
use tessera_core::resolver::resolver_name::name_of;
use tessera_core::user::{RealmName, ResolverSpec};
use tessera_texts::text;

use super::view::{PendingChange, RealmPage};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::resolvers::realm_assignment::set_realm;
use crate::admin::resolvers::view::realm_url;
use crate::components::impact::is_unreviewed;
use crate::components::{extract_refusal, problem_text};
use crate::layout::Section;

pub(crate) async fn detail_page(call: Call) -> Result<Reply, Failure> {
    let name = RealmName::normalized(call.path_param("name"));
    let ctx = AdminContext::open(&call, Section::Resolvers).await?;
    let overview = call.run_as_action("system/getResolvers", GetResolverOverview::default()).await?;
    let realm = overview.realms.iter().find(|realm| realm.name == name);
    let realm = realm.ok_or_else(|| Refusal::NotFound(text!(realm_realm_name_not_found, name)))?;
    let pending = unreviewed_change(&call, realm, &overview).await?;
    let problem = match call.params.text("action").filter(|_| pending.is_none()) {
        None => None,
        Some(action) => match run_action(&call, action, realm, &overview).await {
            Ok(reply) => return Ok(reply),
            Err(failure) => Some(problem_text(call.page_request.language, &extract_refusal(failure)?)),
        },
    };
    let removal = match call.params.text("ask") {
        Some("remove") if problem.is_none() => Some(count_tokens(&call, &ctx, &name).await?),
        _ => None,
    };
    let deletion_impact = match removal.is_some() && ctx.has_right("system/write") {
        true => unless_refused(&call, DelRealm { realm: Some(name.to_string()) }).await?,
        false => None,
    };
    let page = RealmPage {
        ctx: &ctx,
        realm,
        overview: &overview,
        delete_confirmation: removal,
        deletion_impact,
        pending,
        problem: problem.as_deref(),
        refused_alias: call.params.text("alias").filter(|_| problem.is_some()).unwrap_or_default(),
    };
    Ok(ctx.page_with_flash(&call, name.as_str(), &page.render()))
}

async fn unreviewed_change<'a>(
    call: &'a Call,
    realm: &RealmView,
    overview: &ResolverOverview,
) -> Result<Option<PendingChange<'a>>, Failure> {
    let [action, resolver] = ["action", "store"].map(|name| call.params.text(name).unwrap_or_default());
    let name = Some(realm.name.to_string());
    let impact = match action {
        "default" => unless_refused(call, SetDefaultRealm { realm: name }).await?,
        "no-default" => unless_refused(call, SetDefaultRealm::default()).await?,
        "up" | "out" | "add" => {
            let specs = edit_members(action, resolver, realm, overview);
            let list = specs.iter().map(|spec| spec.as_str()).collect::<Vec<_>>().join(",");
            unless_refused(call, SetRealm { realm: name, resolvers: Some(list) }).await?
        }
        _ => None,
    };
    let impact = impact.filter(|impact| is_unreviewed(impact, &call.params));
    Ok(impact.map(|impact| PendingChange { action, resolver, impact }))
}

/// Counts the realm's tokens, if the administrator may view them.
async fn count_tokens(call: &Call, ctx: &AdminContext, realm: &RealmName) -> Result<Option<u64>, Failure> {
    if !ctx.rights.has_right_in_realms("admin/show", std::slice::from_ref(realm)) {
        return Ok(None);
    }
    let show = ShowTokens {
        view_realm: Some(realm.to_string()),
        page: Some("1".to_owned()),
        page_size: Some("1".to_owned()),
        allow_page_past_end: true,
        strict: true,
        ..ShowTokens::default()
    };
    Ok(Some(call.run_as_action("admin/show", show).await?.tokens))
}

async fn run_action(
    call: &Call,
    action: &str,
    realm: &RealmView,
    overview: &ResolverOverview,
) -> Result<Reply, Failure> {
    let (name, page_url) = (&realm.name, realm_url(realm.name.as_str()));
    let flash_action = match action {
        "remove" => {
            call.run_as_action("system/delRealm", DelRealm { realm: Some(name.to_string()) }).await?;
            return Ok(Flash::new("remove", name.as_str()).redirect_to(call, "/manage/stores"));
        }
        "default" => {
            call.run_as_action("system/setDefaultRealm", SetDefaultRealm { realm: Some(name.to_string()) })
                .await?;
            "default"
        }
        "no-default" => {
            call.run_as_action("system/setDefaultRealm", SetDefaultRealm::default()).await?;
            "no-default"
        }
        "add-alias" | "remove-alias" => {
            let alias = vec![call.params.get_owned("alias").unwrap_or_default()];
            let (add, remove) = if action == "add-alias" { (alias, Vec::new()) } else { (Vec::new(), alias) };
            let request = ChangeRealmAliases { realm: Some(name.to_string()), add, remove };
            call.run_as_action("system/changeRealmAliases", Checked { request, is_strict: true }).await?;
            "save"
        }
        _ => {
            let resolver = call.params.text("store").unwrap_or_default();
            let specs = edit_members(action, resolver, realm, overview);
            set_realm(call, name, &specs).await?;
            "save"
        }
    };
    Ok(Flash::new(flash_action, name.as_str()).redirect_to(call, &page_url))
}

/// Applies the requested change (move up, remove or add) to the realm's resolvers and returns the new list.
fn edit_members<'a>(
    action: &str,
    resolver: &str,
    realm: &'a RealmView,
    overview: &'a ResolverOverview,
) -> Vec<&'a ResolverSpec> {
    let mut specs: Vec<&ResolverSpec> = realm.resolvers.iter().collect();
    let index = specs.iter().position(|spec| name_of(spec) == resolver);
    match (action, index) {
        ("up", Some(index)) if index > 0 => specs.swap(index, index - 1),
        ("out", Some(index)) => {
            specs.remove(index);
        }
        ("add", None) => {
            let views = overview.resolvers.iter().map(|(view, _)| view);
            specs.extend(views.filter(|view| view.name == resolver).map(|view| &view.spec));
        }
        _ => {}
    }
    specs
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec(name: &str) -> ResolverSpec {
        ResolverSpec::from(format!("useridresolver.PasswdIdResolver.IdResolver.{name}"))
    }

    #[test]
    fn reorders_and_removes_resolvers() {
        let realm = RealmView {
            name: RealmName::from("office"),
            entry: String::new(),
            resolvers: vec![spec("one"), spec("two"), spec("three")],
            aliases: Vec::new(),
            default: false,
            admin: false,
        };
        let all = ResolverOverview::default();
        let names = |action: &str, resolver: &str| {
            edit_members(action, resolver, &realm, &all).iter().map(|spec| name_of(spec)).collect::<Vec<_>>()
        };
        assert_eq!(names("up", "three"), ["one", "three", "two"]);
        assert_eq!(names("up", "one"), ["one", "two", "three"]);
        assert_eq!(names("out", "two"), ["one", "three"]);
        assert_eq!(names("out", "unknown"), ["one", "two", "three"]);
    }
}
