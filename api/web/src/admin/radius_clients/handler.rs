//! `/manage/radius`: RADIUS clients.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::Params;
use tessera_api_http::reply::Reply;
use tessera_api_ops::radius_clients::{RadiusTestResult, read, run_test};
use tessera_core::decide::system::radius_clients::{ListRadiusClients, RemoveRadiusClient, SetRadiusClient};
use tessera_core::decision::Refusal;
use tessera_core::resolver::resolver_name::ADMIN_REALM;

use super::view::{Dialog, RadiusClientRow, RadiusClientsPage, TestResult, new_secret_page};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::form::problem_text;
use crate::layout::Section;

const PAGE: &str = Section::Radius.url();

pub(crate) async fn page(mut call: Call) -> Result<Reply, Failure> {
    let Some(action) = call.params.get_owned("action") else {
        return render_page(&call, TestResult::default(), None).await;
    };
    match run_action(&mut call, &action).await {
        Err(Failure::Refused { refusal, .. } | Failure::Unaudited(refusal)) => {
            render_page(&call, TestResult::default(), Some(&problem_text(&refusal))).await
        }
        other => other,
    }
}

async fn run_action(call: &mut Call, action: &str) -> Result<Reply, Failure> {
    let RadiusClientRow { name, nas_identifier, allows_unsigned, records_accounting, .. } =
        read_form(&call.params);
    match action {
        "create" | "edit" => {
            let (is_new, allows_unsigned) = (Some(action == "create"), Some(allows_unsigned));
            let form = read(&mut call.params)?;
            // Trim the secret, because a password field hides any whitespace that was pasted along with it.
            let secret = form.secret.as_ref().map(|secret| secret.expose().trim().into());
            let records_accounting = Some(records_accounting);
            let request = SetRadiusClient { is_new, secret, allows_unsigned, records_accounting, ..form };
            if let Some(secret) = call.run_as_action("system/setRadiusClient", request).await? {
                let ctx = AdminContext::open(call, Section::Radius).await?;
                return Ok(ctx.page(
                    Section::Radius.name(ctx.language),
                    &new_secret_page(ctx.language, &name, secret.expose()),
                    None,
                ));
            }
        }
        "remove" => call.run_as_action("system/delRadiusClient", RemoveRadiusClient(name.clone())).await?,
        "try" => {
            let RadiusTestResult { reply, attributes, reason } = run_test(call).await?;
            let user = call.params.get_owned("user").unwrap_or_default();
            return render_page(call, TestResult { user, nas_identifier, reply, attributes, reason }, None)
                .await;
        }
        _ => return Err(Refusal::Invalid("unknown action".to_owned()).into()),
    }
    Ok(Flash { action, subject: &name, count: 1 }.redirect_to(call, PAGE))
}

fn read_form(params: &Params) -> RadiusClientRow {
    let text = |name| params.text(name).unwrap_or_default().trim().to_owned();
    RadiusClientRow {
        name: text("name"),
        application: None,
        addresses: text("address"),
        realm: text("realm"),
        certificate: text("certificate"),
        allows_unsigned: params.is_set("allow_unsigned"),
        nas_identifier: text("nas_identifier"),
        records_accounting: params.is_set("record_accounting"),
    }
}

async fn render_page(call: &Call, test_result: TestResult, problem: Option<&str>) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Radius).await?;
    let configuration = call.shared.node.configuration();
    let application_of = |client: &str| {
        configuration.application_of_radius_client(client).map(|application| application.name.to_string())
    };
    let rows =
        call.run_as_action("system/getRadiusClients", ListRadiusClients).await?.into_iter().map(|client| {
            RadiusClientRow {
                name: client.name.to_string(),
                application: application_of(client.name.as_str()),
                addresses: client.addresses().join(", "),
                realm: client.record.realm.as_ref().map(ToString::to_string).unwrap_or_default(),
                certificate: client.certificate().unwrap_or_default().to_owned(),
                allows_unsigned: client.record.allows_unsigned,
                nas_identifier: client.options.nas_identifier.as_deref().unwrap_or_default().to_owned(),
                records_accounting: client.options.records_accounting,
            }
        });
    let (clients, params, node) = (rows.collect::<Vec<_>>(), &call.params, &call.shared.node);
    let stored = clients.iter().find(|client| Some(client.name.as_str()) == params.text("about"));
    let selected = if params.has("action") {
        Some(RadiusClientRow {
            application: params.text("name").and_then(application_of),
            ..read_form(params)
        })
    } else {
        stored.cloned()
    };
    let dialog = match (params.text("action").or(params.text("ask")), selected) {
        (Some("create"), selected) => Dialog::Create(selected.unwrap_or_default()),
        (Some("edit"), Some(selected)) => Dialog::Edit(selected),
        (Some("remove"), Some(selected)) => Dialog::Remove(selected.name),
        (Some("try"), Some(selected)) => Dialog::Test(selected.name, test_result),
        _ => Dialog::Closed,
    };
    let dropped = call.shared.metrics.drop_tracker.recent(ctx.now).into_iter();
    let page = RadiusClientsPage {
        clients,
        realms: configuration
            .realms
            .keys()
            .map(ToString::to_string)
            .filter(|realm| realm != ADMIN_REALM)
            .collect(),
        node: node.name(),
        listeners: node.config().radius.describe_listeners(),
        dropped: dropped
            .map(|(reason, from, at)| (reason, from.to_string(), ctx.timestamp(call, at)))
            .collect(),
        dialog,
        problem,
        may_write: ctx.has_right("system/write"),
        csrf: &ctx.csrf,
    };
    Ok(ctx.page_with_flash(call, Section::Radius.name(ctx.language), &page.render(ctx.language)))
}
