//! `/manage/radius`: RADIUS clients.

use tessera_core::decide::system::gateway::{ListGateways, RemoveGateway, SetGateway};
use tessera_core::decision::Refusal;
use tessera_web::frame::Place;
use tessera_web::manage::gateways::{Ask, Gateway, Gateways, Trial, created};
use tessera_web::manage::settings::Tab;

use super::{Desk, Outcome};
use crate::call::Call;
use crate::error::{Failure, message};
use crate::params::Params;
use crate::reply::Reply;
use crate::system::gateway::{RadiusTrial, read, trial};

const PAGE: &str = Tab::Radius.address();

/// `ANY /manage/radius`.
pub(crate) async fn gateways(mut call: Call) -> Result<Reply, Failure> {
    let Some(action) = call.params.owned("action") else { return shown(&call, Trial::default(), None).await };
    match act(&mut call, &action).await {
        Err(Failure::Refused { refusal, .. } | Failure::Unread(refusal)) => {
            shown(&call, Trial::default(), Some(&message(&refusal))).await
        }
        other => other,
    }
}

async fn act(call: &mut Call, action: &str) -> Result<Reply, Failure> {
    let Gateway { name, allows_unsigned, .. } = typed(&call.params);
    match action {
        "create" | "edit" => {
            let (is_new, allows_unsigned) = (Some(action == "create"), Some(allows_unsigned));
            let request = SetGateway { is_new, allows_unsigned, ..read(&mut call.params)? };
            if let Some(secret) = call.run_as("system/setRadiusClient", request).await? {
                let desk = Desk::open(call, Place::Settings).await?;
                return Ok(desk.page(
                    Tab::Radius.name(desk.language),
                    &created(desk.language, &name, secret.expose()),
                    None,
                ));
            }
        }
        "remove" => call.run_as("system/delRadiusClient", RemoveGateway(name.clone())).await?,
        "try" => {
            let RadiusTrial { reply, attributes, reason } = trial(call).await?;
            let user = call.params.owned("user").unwrap_or_default();
            return shown(call, Trial { user, reply, attributes, reason }, None).await;
        }
        _ => return Err(Refusal::Other("the page has no such action".to_owned()).into()),
    }
    Ok(Outcome { what: action, about: &name, count: 1 }.back_to(PAGE))
}

fn typed(params: &Params) -> Gateway {
    let text = |name| params.text(name).unwrap_or_default().trim().to_owned();
    Gateway {
        name: text("name"),
        addresses: text("address"),
        realm: text("realm"),
        certificate: text("certificate"),
        allows_unsigned: params.is_set("allow_unsigned"),
    }
}

async fn shown(call: &Call, trial: Trial, problem: Option<&str>) -> Result<Reply, Failure> {
    let desk = Desk::open(call, Place::Settings).await?;
    let listed =
        call.run_as("system/getRadiusClients", ListGateways).await?.into_iter().map(|gateway| Gateway {
            name: gateway.name.to_string(),
            addresses: gateway.addresses().join(", "),
            realm: gateway.record.realm.as_ref().map(ToString::to_string).unwrap_or_default(),
            certificate: gateway.certificate().unwrap_or_default().to_owned(),
            allows_unsigned: gateway.record.allows_unsigned,
        });
    let (gateways, params, node) = (listed.collect::<Vec<_>>(), &call.params, &call.shared.node);
    let stored = gateways.iter().find(|gateway| Some(gateway.name.as_str()) == params.text("about"));
    let meant = if params.has("action") { Some(typed(params)) } else { stored.cloned() };
    let ask = match (params.text("action").or(params.text("ask")), meant) {
        (Some("create"), meant) => Ask::Create(meant.unwrap_or_default()),
        (Some("edit"), Some(meant)) => Ask::Edit(meant),
        (Some("remove"), Some(meant)) => Ask::Remove(meant.name),
        (Some("try"), Some(meant)) => Ask::Try(meant.name, trial),
        _ => Ask::Nothing,
    };
    let dropped = call.shared.metrics.drops.recent(desk.now).into_iter();
    let page = Gateways {
        gateways,
        realms: node.configuration().realms.keys().map(ToString::to_string).collect(),
        node: node.name(),
        listening: node.config().radius.places(),
        dropped: dropped.map(|(reason, from, at)| (reason, from.to_string(), desk.when(call, at))).collect(),
        ask,
        problem,
        may_write: desk.may("system/write"),
        csrf: &desk.csrf,
    };
    Ok(desk.answer(call, Tab::Radius.name(desk.language), &page.show(desk.language)))
}
