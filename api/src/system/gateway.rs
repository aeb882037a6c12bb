//! `/system/…RadiusClient`: the gateways that may ask by RADIUS. Not calls of LinOTP.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_core::decide::login::radius::{ACTION, RadiusAnswer, RadiusLogin};
use tessera_core::decide::system::gateway::{ListGateways, RemoveGateway, SetGateway, TryGateway};
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;
use tessera_web::language::Language;

use crate::call::Call;
use crate::describe::{Doc, Kind, Param, may, must, value};
use crate::error::Failure;
use crate::params::Params;
use crate::reply::{self, Reply};

const NAME: &[Param] = &[must("name", Kind::Text, "name of the RADIUS client")];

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
struct MadeSecret<'a> {
    /// If one was made. It is shown this once.
    secret: Option<&'a str>,
}

pub(crate) const SET: Doc = Doc::new("Adds or changes a RADIUS client.", &[value::<MadeSecret<'_>>()])
    .notes("What is not sent stays as it is.")
    .takes(&[
        NAME,
        &[
            may("address", Kind::Text, "addresses and networks that it asks from, separated by commas"),
            may(
                "secret",
                Kind::Secret,
                "the shared secret, 16 characters or more; made if the client has none",
            ),
            may("certificate", Kind::Text, "host name in its certificate, if it asks over TLS"),
            may("realm", Kind::Text, "realm of its users; if empty, their logins say it"),
            may("allow_unsigned", Kind::Flag, "whether its requests may lack a Message-Authenticator"),
            may("new", Kind::Flag, "true refuses a name that exists, false one that does not"),
        ],
    ]);

pub(crate) async fn set(mut call: Call) -> Result<Reply, Failure> {
    let request = read(&mut call.params)?;
    Ok(reply::value(MadeSecret { secret: call.run(request).await?.as_ref().map(SecretText::expose) }))
}

pub(crate) fn read(params: &mut Params) -> Result<SetGateway, Refusal> {
    Ok(SetGateway {
        name: params.required("name")?.to_owned(),
        is_new: params.flag("new")?,
        addresses: params.text("address").map(str::to_owned),
        secret: params.take_secret("secret").filter(|secret| !secret.expose().is_empty()),
        certificate: params.text("certificate").map(str::to_owned),
        realm: params.text("realm").map(str::to_owned),
        allows_unsigned: params.flag("allow_unsigned")?,
    })
}

pub(crate) const REMOVE: Doc = Doc::new("Removes a RADIUS client.", &[value::<bool>()]).takes(&[NAME]);

pub(crate) async fn remove(call: Call) -> Result<Reply, Failure> {
    call.run(RemoveGateway(call.params.required("name")?.to_owned())).await?;
    Ok(reply::value(true))
}

/// What a gateway would be told.
#[derive(Serialize, JsonSchema)]
pub(crate) struct RadiusTrial {
    /// `Access-Accept`, `Access-Reject` or `Access-Challenge`.
    pub(crate) reply: &'static str,
    /// Names and values.
    pub(crate) attributes: Vec<[String; 2]>,
    /// In the words of the audit trail.
    pub(crate) reason: String,
}

pub(crate) const TEST: Doc =
    Doc::new("Logs a user in as a RADIUS client would, and tells the reply.", &[value::<RadiusTrial>()])
        .notes("The OTP is used up, and a wrong one counts. No packet is sent.")
        .takes(&[
            NAME,
            &[
                must("user", Kind::Text, "User-Name"),
                must("pass", Kind::Secret, "User-Password"),
                may("state", Kind::Text, "State of the challenge that is answered"),
            ],
        ]);

pub(crate) async fn test(mut call: Call) -> Result<Reply, Failure> {
    trial(&mut call).await.map(reply::value)
}

pub(crate) async fn trial(call: &mut Call) -> Result<RadiusTrial, Failure> {
    let login = RadiusLogin {
        gateway: call.params.required("name")?.to_owned(),
        user: call.params.required("user")?.to_owned(),
        password: Some(call.params.take_secret("pass").ok_or(Refusal::MissingParameter("pass"))?),
        state: call.params.owned("state"),
        ..RadiusLogin::default()
    };
    let (verdict, reason) = call.run_as(ACTION, TryGateway(login)).await?;
    let (reply, attributes) = match verdict.into() {
        RadiusAnswer::Accept(attributes) => {
            ("Access-Accept", attributes.into_iter().map(Into::into).collect())
        }
        RadiusAnswer::Reject => ("Access-Reject", Vec::new()),
        RadiusAnswer::Challenge { state, prompt } => {
            ("Access-Challenge", vec![["State".to_owned(), state], ["Reply-Message".to_owned(), prompt]])
        }
    };
    Ok(RadiusTrial { reply, attributes, reason })
}
