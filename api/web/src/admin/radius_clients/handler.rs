//! `/manage/radius`: RADIUS clients.

use tessera_api_http::call::Call;
use tessera_api_http::error::{Failure, message};
use tessera_api_http::params::Params;
use tessera_api_http::reply::Reply;
use tessera_api_ops::radius_clients::{RadiusTestResult, read, run_test};
use tessera_core::decide::system::gateway::{ListGateways, RemoveGateway, SetGateway};
use tessera_core::decision::Refusal;

use super::view::{Dialog, RadiusClientRow, RadiusClientsPage, TestResult, created};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::settings::view::Tab;
use crate::layout::Section;

const PAGE: &str = Tab::Radius.address();

/// `ANY /manage/radius`.
pub(crate) async fn page(mut call: Call) -> Result<Reply, Failure> {
    let Some(action) = call.params.owned("action") else {
        return shown(&call, TestResult::default(), None).await;
    };
    match act(&mut call, &action).await {
        Err(Failure::Refused { refusal, .. } | Failure::Unread(refusal)) => {
            shown(&call, TestResult::default(), Some(&message(&refusal))).await
        }
        other => other,
    }
}

async fn act(call: &mut Call, action: &str) -> Result<Reply, Failure> {
    let RadiusClientRow { name, allows_unsigned, .. } = typed(&call.params);
    match action {
        "create" | "edit" => {
            let (is_new, allows_unsigned) = (Some(action == "create"), Some(allows_unsigned));
            let request = SetGateway { is_new, allows_unsigned, ..read(&mut call.params)? };
            if let Some(secret) = call.run_as("system/setRadiusClient", request).await? {
                let ctx = AdminContext::open(call, Section::Settings).await?;
                return Ok(ctx.page(
                    Tab::Radius.name(ctx.language),
                    &created(ctx.language, &name, secret.expose()),
                    None,
                ));
            }
        }
        "remove" => call.run_as("system/delRadiusClient", RemoveGateway(name.clone())).await?,
        "try" => {
            let RadiusTestResult { reply, attributes, reason } = run_test(call).await?;
            let user = call.params.owned("user").unwrap_or_default();
            return shown(call, TestResult { user, reply, attributes, reason }, None).await;
        }
        _ => return Err(Refusal::Other("unknown action".to_owned()).into()),
    }
    Ok(Flash { what: action, about: &name, count: 1 }.back_to(PAGE))
}

fn typed(params: &Params) -> RadiusClientRow {
    let text = |name| params.text(name).unwrap_or_default().trim().to_owned();
    RadiusClientRow {
        name: text("name"),
        addresses: text("address"),
        realm: text("realm"),
        certificate: text("certificate"),
        allows_unsigned: params.is_set("allow_unsigned"),
    }
}

async fn shown(call: &Call, trial: TestResult, problem: Option<&str>) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Settings).await?;
    let listed = call.run_as("system/getRadiusClients", ListGateways).await?.into_iter().map(|gateway| {
        RadiusClientRow {
            name: gateway.name.to_string(),
            addresses: gateway.addresses().join(", "),
            realm: gateway.record.realm.as_ref().map(ToString::to_string).unwrap_or_default(),
            certificate: gateway.certificate().unwrap_or_default().to_owned(),
            allows_unsigned: gateway.record.allows_unsigned,
        }
    });
    let (gateways, params, node) = (listed.collect::<Vec<_>>(), &call.params, &call.shared.node);
    let stored = gateways.iter().find(|gateway| Some(gateway.name.as_str()) == params.text("about"));
    let meant = if params.has("action") { Some(typed(params)) } else { stored.cloned() };
    let ask = match (params.text("action").or(params.text("ask")), meant) {
        (Some("create"), meant) => Dialog::Create(meant.unwrap_or_default()),
        (Some("edit"), Some(meant)) => Dialog::Edit(meant),
        (Some("remove"), Some(meant)) => Dialog::Remove(meant.name),
        (Some("try"), Some(meant)) => Dialog::Try(meant.name, trial),
        _ => Dialog::Nothing,
    };
    let dropped = call.shared.metrics.drops.recent(ctx.now).into_iter();
    let page = RadiusClientsPage {
        gateways,
        realms: node.configuration().realms.keys().map(ToString::to_string).collect(),
        node: node.name(),
        listening: node.config().radius.places(),
        dropped: dropped.map(|(reason, from, at)| (reason, from.to_string(), ctx.when(call, at))).collect(),
        ask,
        problem,
        may_write: ctx.may("system/write"),
        csrf: &ctx.csrf,
    };
    Ok(ctx.answer(call, Tab::Radius.name(ctx.language), &page.show(ctx.language)))
}
