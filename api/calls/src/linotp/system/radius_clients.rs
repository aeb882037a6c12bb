//! `/system/…RadiusClient`: the gateways that may ask by RADIUS. Not calls of LinOTP.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::describe::{Doc, Param, ParamType, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::language::Language;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::radius_clients::{RadiusTestResult, read, run_test};
use tessera_core::decide::system::gateway::{ListGateways, RemoveGateway};
use tessera_core::secret::SecretText;

const NAME: &[Param] = &[required("name", ParamType::Text, "name of the RADIUS client")];

#[derive(Serialize, JsonSchema)]
struct RadiusClient {
    name: String,
    addresses: Vec<String>,
    realm: Option<String>,
    /// The host name in its certificate; `null` for a client that asks over UDP.
    certificate: Option<String>,
    allow_unsigned: bool,
}

#[derive(Serialize, JsonSchema)]
struct DroppedPacket {
    address: String,
    reason: &'static str,
    /// Seconds since 1970.
    time: u64,
}

#[derive(Serialize, JsonSchema)]
struct RadiusClients {
    clients: Vec<RadiusClient>,
    /// Where the node that answers takes RADIUS.
    listening: Vec<String>,
    /// What it has dropped within ten minutes: the last packet for each reason.
    dropped: Vec<DroppedPacket>,
}

pub(crate) const LIST: Doc =
    Doc::new("Lists the RADIUS clients, without their secrets.", &[value::<RadiusClients>()]);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let clients = call.run(ListGateways).await?.into_iter().map(|gateway| RadiusClient {
        name: gateway.name.to_string(),
        addresses: gateway.addresses(),
        realm: gateway.record.realm.as_ref().map(ToString::to_string),
        certificate: gateway.certificate().map(str::to_owned),
        allow_unsigned: gateway.record.allows_unsigned,
    });
    let node = &call.shared.node;
    let dropped =
        call.shared.metrics.drops.recent(node.store().now()).into_iter().map(|(reason, from, at)| {
            DroppedPacket {
                address: from.to_string(),
                reason: reason.words(Language::English),
                time: at.seconds(),
            }
        });
    let listening = node.config().radius.places();
    Ok(reply::value(RadiusClients { clients: clients.collect(), listening, dropped: dropped.collect() }))
}

#[derive(Serialize, JsonSchema)]
struct GeneratedSecret<'a> {
    /// If one was made. It is shown this once.
    secret: Option<&'a str>,
}

pub(crate) const SET: Doc = Doc::new("Adds or changes a RADIUS client.", &[value::<GeneratedSecret<'_>>()])
    .notes("What is not sent stays as it is.")
    .takes(&[
        NAME,
        &[
            optional(
                "address",
                ParamType::Text,
                "addresses and networks that it asks from, separated by commas",
            ),
            optional(
                "secret",
                ParamType::Secret,
                "the shared secret, 16 characters or more; made if the client has none",
            ),
            optional("certificate", ParamType::Text, "host name in its certificate, if it asks over TLS"),
            optional("realm", ParamType::Text, "realm of its users; if empty, their logins say it"),
            optional(
                "allow_unsigned",
                ParamType::Flag,
                "whether its requests may lack a Message-Authenticator",
            ),
            optional("new", ParamType::Flag, "true refuses a name that exists, false one that does not"),
        ],
    ]);

pub(crate) async fn set(mut call: Call) -> Result<Reply, Failure> {
    let request = read(&mut call.params)?;
    Ok(reply::value(GeneratedSecret { secret: call.run(request).await?.as_ref().map(SecretText::expose) }))
}

pub(crate) const REMOVE: Doc = Doc::new("Removes a RADIUS client.", &[value::<bool>()]).takes(&[NAME]);

pub(crate) async fn remove(call: Call) -> Result<Reply, Failure> {
    call.run(RemoveGateway(call.params.required("name")?.to_owned())).await?;
    Ok(reply::value(true))
}

pub(crate) const TEST: Doc =
    Doc::new("Logs a user in as a RADIUS client would, and tells the reply.", &[value::<RadiusTestResult>()])
        .notes("The OTP is used up, and a wrong one counts. No packet is sent.")
        .takes(&[
            NAME,
            &[
                required("user", ParamType::Text, "User-Name"),
                required("pass", ParamType::Secret, "User-Password"),
                optional("state", ParamType::Text, "State of the challenge that is answered"),
            ],
        ]);

pub(crate) async fn test(mut call: Call) -> Result<Reply, Failure> {
    run_test(&mut call).await.map(reply::value)
}
