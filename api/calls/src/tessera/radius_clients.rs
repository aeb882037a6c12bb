//! `/system/…RadiusClient`: manages RADIUS clients. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::radius_clients::run_test;
use tessera_proto as proto;
use tessera_texts::Language;

pub(crate) async fn list(
    call: Call,
    request: proto::ListRadiusClients,
) -> Result<proto::RadiusClients, Failure> {
    let clients = call.run(request).await?.into_iter().map(|client| proto::RadiusClient {
        name: client.name.to_string(),
        addresses: client.addresses(),
        realm: client.record.realm.as_ref().map(ToString::to_string),
        certificate: client.certificate().map(str::to_owned),
        allow_unsigned: client.record.allows_unsigned,
        nas_identifier: client.options.nas_identifier.as_deref().map(str::to_owned),
        record_accounting: client.options.records_accounting,
    });
    let node = &call.shared.node;
    let dropped =
        call.shared.metrics.drop_tracker.recent(node.store().now()).into_iter().map(|(reason, from, at)| {
            proto::DroppedPacket {
                address: from.to_string(),
                reason: reason.message(Language::En).to_owned(),
                time: at.seconds(),
            }
        });
    let listening = node.config().radius.describe_listeners();
    Ok(proto::RadiusClients { clients: clients.collect(), listening, dropped: dropped.collect() })
}

pub(crate) async fn set(
    call: Call,
    request: proto::SetRadiusClient,
) -> Result<proto::GeneratedSecret, Failure> {
    Ok(proto::GeneratedSecret { secret: call.run(request).await? })
}

pub(crate) async fn remove(call: Call, request: proto::RemoveRadiusClient) -> Result<Reply, Failure> {
    let (name, before) = (request.name.as_str(), call.shared.node.configuration());
    call.run(request.clone()).await?;
    let warning = before
        .application_of_radius_client(name)
        .filter(|application| application.record.connection.radius_clients.len() == 1)
        .map(|application| {
            format!("application {} has no RADIUS client left, so no one can log in there", application.name)
        });
    Ok(reply::value(true).with_warnings(Vec::from_iter(warning)))
}

pub(crate) async fn test_radius_client(
    call: Call,
    request: proto::TestRadiusClient,
) -> Result<proto::RadiusTrial, Failure> {
    run_test(&call, request).await
}
