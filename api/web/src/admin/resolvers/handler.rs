//! `/manage/stores`: lists resolvers and realms, and creates realms.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::invalid_param;
use tessera_api_http::reply::Reply;
use tessera_core::decide::users::realm::{GetRealms, SetRealm};
use tessera_core::decide::users::resolver::ResolverView;
use tessera_core::decide::users::resolver_overview::{GetResolverOverview, ResolverOverview};
use tessera_core::user::{RealmName, ResolverSpec};
use tessera_texts::text;

use super::fields;
use super::view::{NewRealm, ResolverRow, ResolverType, ResolversPage};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::{extract_refusal, problem_text};
use crate::layout::Section;

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    if call.params.text("action") == Some("realm") {
        return match create_realm(&call).await {
            Ok(reply) => Ok(reply),
            Err(failure) => {
                let problem = problem_text(call.page_request.language, &extract_refusal(failure)?);
                let submitted = NewRealm {
                    name: call.params.get_owned("realm").unwrap_or_default(),
                    resolvers: call.params.list("stores"),
                    problem: Some(problem),
                };
                render_page(&call, Some(submitted)).await
            }
        };
    }
    let dialog = (call.params.text("ask") == Some("realm")).then(NewRealm::default);
    render_page(&call, dialog).await
}

async fn render_page(call: &Call, new_realm: Option<NewRealm>) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Resolvers).await?;
    let overview = call.run_as_action("system/getResolvers", GetResolverOverview::default()).await?;
    let resolvers: Vec<ResolverRow> =
        overview.resolvers.iter().map(|(view, realms)| resolver_row(view, realms, &overview)).collect();
    let page = ResolversPage {
        resolvers: &resolvers,
        realms: &overview.realms,
        may_change: ctx.has_right("system/write"),
        kinds: &available_resolver_types(&ctx),
        new_realm: new_realm.as_ref(),
        csrf: &ctx.csrf,
    };
    let title = Section::Resolvers.name(ctx.language);
    Ok(ctx.page_with_flash(call, title, &page.render(ctx.language)))
}

/// Returns the resolver types that the administrator may add.
pub(super) fn available_resolver_types(ctx: &AdminContext) -> Vec<ResolverType> {
    let may_import = ctx.has_right("tools/import_users");
    ResolverType::CREATABLE.into_iter().filter(|kind| may_import || *kind != ResolverType::Imported).collect()
}

fn resolver_row(view: &ResolverView, realms: &[RealmName], overview: &ResolverOverview) -> ResolverRow {
    ResolverRow {
        name: view.name.clone(),
        kind: fields::kind(view),
        location: fields::location(view),
        realms: realms.iter().map(ToString::to_string).collect(),
        is_reachable: !overview.unavailable_resolvers.contains_key(&view.spec),
    }
}

async fn create_realm(call: &Call) -> Result<Reply, Failure> {
    let name = new_realm_name(call, "realm").await?;
    let chosen = call.params.list("stores");
    let all = call
        .run_as_action("system/getResolvers", GetResolverOverview { probe_only: Some(String::new()) })
        .await?;
    let views = all.resolvers.iter().map(|(view, _)| view);
    let specs: Vec<&ResolverSpec> =
        views.filter(|view| chosen.contains(&view.name)).map(|view| &view.spec).collect();
    if specs.is_empty() {
        return Err(invalid_param("stores", text!(resolver_choose_at_least_one)).into());
    }
    set_realm(call, &name, &specs).await?;
    Ok(Flash::new("create", name.as_str()).redirect_to(call, "/manage/stores"))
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

/// Returns the names of all user resolvers except those in `excluded`.
pub(crate) fn other_resolvers(overview: &ResolverOverview, excluded: &[&str]) -> Vec<String> {
    let views = overview.resolvers.iter().map(|(view, _)| view);
    let others = views.filter(|view| {
        fields::kind(view) != ResolverType::Administrators && !excluded.contains(&view.name.as_str())
    });
    others.map(|view| view.name.clone()).collect()
}
