//! `/system/…RadiusClient`: manages RADIUS clients. Tessera extension.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Flag, Param, Secret, Text, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::radius_clients::{read, run_test};
use tessera_core::decide::system::radius_clients::{ListRadiusClients, RemoveRadiusClient};
use tessera_core::secret::SecretText;
use tessera_proto as proto;
use tessera_texts::Language;

const NAME: &[Param] = &[required("name", Text, "name of the RADIUS client")];

pub(crate) const LIST: Doc =
    Doc::new("Lists the RADIUS clients, without their secrets.", &[value::<proto::RadiusClients>()]);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let clients = call.run(ListRadiusClients).await?.into_iter().map(|client| proto::RadiusClient {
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
    Ok(reply::value(proto::RadiusClients {
        clients: clients.collect(),
        listening,
        dropped: dropped.collect(),
    }))
}

#[derive(Serialize, JsonSchema)]
struct GeneratedSecret<'a> {
    /// The generated secret, if any. It is shown only once.
    secret: Option<&'a str>,
}

pub(crate) const SET_RADIUS_CLIENT: Doc =
    Doc::new("Adds or updates a RADIUS client.", &[value::<GeneratedSecret<'_>>()])
        .notes("Omitted parameters keep their current values.")
        .with_params(&[
            NAME,
            &[
                optional("address", Text, "comma-separated source addresses and networks"),
                optional(
                    "secret",
                    Secret,
                    "the shared secret, 16 characters or more; generated if the client has none",
                ),
                optional("certificate", Text, "host name in the client's certificate, for RADIUS over TLS"),
                optional("realm", Text, "realm of the client's users; if empty, taken from the username"),
                optional("allow_unsigned", Flag, "accept requests without a Message-Authenticator"),
                optional(
                    "nas_identifier",
                    Text,
                    "match only requests with this NAS-Identifier; if empty, any",
                ),
                optional("record_accounting", Flag, "write the start and end of sessions to the audit log"),
                optional("new", Flag, "`true` to create only, `false` to update only"),
            ],
        ]);

pub(crate) async fn set(mut call: Call) -> Result<Reply, Failure> {
    let request = read(&mut call.params)?;
    Ok(reply::value(GeneratedSecret { secret: call.run(request).await?.as_ref().map(SecretText::expose) }))
}

pub(crate) const REMOVE: Doc = Doc::new("Removes a RADIUS client.", &[value::<bool>()]).with_params(&[NAME]);

pub(crate) async fn remove(call: Call) -> Result<Reply, Failure> {
    let (name, before) = (call.params.required("name")?, call.shared.node.configuration());
    call.run(RemoveRadiusClient(name.to_owned())).await?;
    let warning = before
        .application_of_radius_client(name)
        .filter(|application| application.record.connection.radius_clients.len() == 1)
        .map(|application| {
            format!("application {} has no RADIUS client left, so no one can log in there", application.name)
        });
    Ok(reply::value(true).with_warnings(Vec::from_iter(warning)))
}

pub(crate) const TEST: Doc = Doc::new(
    "Simulates a login from a RADIUS client and returns the reply.",
    &[value::<proto::RadiusTrial>()],
)
.notes("Consumes the OTP; a wrong OTP counts as a failed login. No packet is sent.")
.with_params(&[
    NAME,
    &[
        required("user", Text, "User-Name"),
        required("pass", Secret, "User-Password"),
        optional("state", Text, "State attribute of the challenge being answered"),
        optional("nas_identifier", Text, "NAS-Identifier; defaults to the client's"),
    ],
]);

pub(crate) async fn test_radius_client(mut call: Call) -> Result<Reply, Failure> {
    run_test(&mut call).await.map(reply::value)
}
