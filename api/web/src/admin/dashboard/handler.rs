//! `/manage/`: collects the dashboard's data and arranges its cards. A part is `None` if the administrator may not see it.

use std::time::Duration;

use futures::future::OptionFuture;
use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_api_ops::login_stats::LoginStats;
use tessera_api_ops::user_status;
use tessera_core::decide::reports::login_stats;
use tessera_core::decide::reports::token_counts::CountTokenTypes;
use tessera_core::decide::system::applications::CheckApplications;
use tessera_core::decide::system::doctor::Finding;
use tessera_core::decide::system::settings::SetConfig;
use tessera_core::decide::system::setup_checklist::SetupProgress;
use tessera_core::settings::branding::HIDE_CHECKLIST_KEY;

use super::checklist::Checklist;
use super::enrollment;
use super::health::{Services, findings_card};
use super::logins::Logins;
use super::period::Period;
use super::resolver_probes::ResolverProbes;
use crate::admin::applications::url as application_url;
use crate::admin::context::AdminContext;
use crate::components::loaded::{FULL_TIMEOUT, Loaded, load, loading_timeout};
use crate::components::search_input;
use crate::layout::Section;
use crate::prelude::*;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Dashboard).await?;
    match ctx.visible_sections().first() {
        Some(Section::Dashboard) => {}
        Some(section) => return Ok(see_other(section.url())),
        None => return Err(Refusal::NotAllowed(text!(dashboard_no_policy_grants_any)).into()),
    }
    let timeout = loading_timeout(&call);
    let applications: Vec<_> = call.shared.node.configuration().all_applications().cloned().collect();
    let may_list_tokens = ctx.has_right(login_stats::REQUIRED_RIGHT);
    let check = async { call.run_as_action("system/getApplications", CheckApplications::default()).await };
    let (logins, coverage, token_types, services, findings, statuses) = tokio::join!(
        only_if(may_list_tokens, logins(&call, &ctx, timeout)),
        only_if(ctx.has_right("admin/userlist"), load(timeout, Box::pin(user_status::coverage(&call)))),
        only_if(may_list_tokens, Box::pin(call.run_as_action("admin/show", CountTokenTypes))),
        services(&call, &ctx, timeout),
        only_if(ctx.has_right("system/read"), findings(&call)),
        only_if(ctx.has_right("system/read") && !applications.is_empty(), load(timeout, Box::pin(check))),
    );
    let (checklist, token_types) = (checklist(&call, &ctx, logins.as_ref()), token_types.transpose()?);
    let content = html! {
        div.work.dashboard {
            div.head {
                h1 { (Section::Dashboard.name(ctx.language)) }
                @if token_types.is_some() {
                    form.search role="search" action=(Section::Tokens.url()) {
                        (search_input(ctx.language, None, ctx.say(msg::common_name_serial_or_current), None, true))
                    }
                }
                @if ctx.has_right("admin/import") { (button("", "/manage/tokens/import", Some(Icon::IMPORT), ctx.say(msg::common_import))) }
                @if ctx.may_enroll() { (button("main", "/manage/tokens/new", Some(Icon::PLUS), ctx.say(msg::common_new_token))) }
            }
            @if let Some(checklist) = &checklist { (checklist.render()) }
            @if let Some(logins) = &logins {
                div.key-figures {
                    (logins.key_figures(ctx.language))
                    @if let Some(coverage) = &coverage { (enrollment::key_figures(ctx.language, coverage)) }
                }
                div.card-row { (logins.chart_card(ctx.language)) (logins.reasons_card(ctx.language)) }
            }
            @if let Some(statuses) = &statuses { (enrollment::applications_card(&ctx, &applications, statuses)) }
            div.card-row {
                @if let Some(coverage) = &coverage { (enrollment::coverage_card(ctx.language, coverage)) }
                @if let Some(counts) = &token_types { (enrollment::token_types_card(ctx.language, counts)) }
                (services.render(ctx.language))
            }
            @if let Some(findings) = &findings { (findings_card(ctx.language, findings)) }
        }
    };
    Ok(ctx.page_with_flash(&call, Section::Dashboard.name(ctx.language), &content))
}

/// `POST /manage/checklist`: handles the checklist's buttons.
pub(crate) async fn checklist_action(call: Call) -> Result<Reply, Failure> {
    if call.params.required("action")? != "hide-checklist" {
        return Err(invalid_param("action", "unknown action").into());
    }
    let request = SetConfig::Bulk([(HIDE_CHECKLIST_KEY.to_owned(), "True".to_owned())].into());
    call.run_as_action("system/setConfig", request).await?;
    Ok(see_other(Section::Dashboard.url()))
}

fn only_if<F: Future>(is_allowed: bool, future: F) -> OptionFuture<F> {
    is_allowed.then_some(future).into()
}

async fn logins(call: &Call, ctx: &AdminContext, timeout: Duration) -> Logins {
    let period = Period::parse(call.params.text("period"));
    let stats = async {
        LoginStats::load(&call.shared.node, login_stats::visible_realms(&ctx.rights)?, ctx.now).await
    };
    Logins {
        period,
        intervals: period.intervals(ctx.language, &ctx.zone, ctx.now),
        stats: load(timeout, Box::pin(stats)).await,
        may_view_audit: ctx.has_right("audit/view"),
    }
}

async fn services(call: &Call, ctx: &AdminContext, timeout: Duration) -> Services {
    if !ctx.has_right("system/read") {
        return Services { cluster: ctx.health, resolvers: Vec::new(), providers: Vec::new() };
    }
    let resolvers = call.shared.extension::<ResolverProbes>().results(call, timeout).await;
    let node = &call.shared.node;
    let (configuration, deliveries) = (node.configuration(), node.connector_status().last_deliveries);
    let providers = configuration.providers.iter().map(|(key @ (channel, name), definition)| {
        let last = deliveries.get(key).filter(|last| last.definition == *definition);
        (*channel, name.to_string(), last.map(|last| last.succeeded))
    });
    Services { cluster: ctx.health, resolvers, providers: providers.collect() }
}

async fn findings(call: &Call) -> Loaded<Vec<Finding>> {
    let cache = call.shared.extension::<DoctorCache>();
    match cache.findings(&call.shared.node) {
        Some(findings) => Loaded::Ready(findings),
        None if call.params.is_set("wait") => {
            load(FULL_TIMEOUT, Box::pin(cache.refresh(&call.shared.node, &call.caller))).await
        }
        None => Loaded::Pending,
    }
}

fn checklist<'a>(call: &Call, ctx: &'a AdminContext, logins: Option<&Logins>) -> Option<Checklist<'a>> {
    let node = &call.shared.node;
    let configuration = node.configuration();
    let is_hidden = configuration.settings.hides_checklist();
    let stats = logins.and_then(|logins| logins.stats.ready());
    let session = call.caller.session.as_ref()?;
    let mut progress = SetupProgress::load(&*node.store().view(), &configuration, &session.owner);
    // The token may be that of the same person in another resolver.
    progress.has_admin_token |= session.token.is_some();
    (ctx.may_write() && !is_hidden).then(|| Checklist {
        progress,
        has_accepted_login: stats.map(LoginStats::has_accepted_login),
        test_url: configuration.all_applications().min_by_key(|one| one.record.is_linotp()).map_or_else(
            || Section::Applications.url().to_owned(),
            |one| format!("{}?ask=try", application_url(one.name.as_str())),
        ),
        ctx,
    })
}
