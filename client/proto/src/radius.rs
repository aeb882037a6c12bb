//! RADIUS clients and test logins.

use clap::Args;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::comma_list;
use crate::operation::{Route, operation};
use crate::secret::{Secret, plain, plain_if_set};

/// Lists the RADIUS clients, without their secrets.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ListRadiusClients;

operation!(ListRadiusClients, Route::any("/system/getRadiusClients"), RadiusClients);

/// Adds or updates a RADIUS client.
///
/// Omitted parameters keep their current values.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct SetRadiusClient {
    /// The name of the RADIUS client, as shown in the audit log.
    pub name: String,
    /// `true` to create only, `false` to update only.
    #[arg(skip)]
    pub new: Option<bool>,
    /// The client's source addresses and networks, separated by commas.
    ///
    /// If the networks of two clients overlap, the matching client with the smaller network is used.
    #[serde(default, with = "comma_list")]
    #[schemars(with = "Option<String>", extend("format" = "comma-separated"))]
    #[arg(long)]
    pub address: Option<Vec<String>>,
    /// The realm of the client's users; if empty, it is taken from the user name.
    ///
    /// Only users of this realm can log in, with or without a domain in their name.
    #[arg(long)]
    pub realm: Option<String>,
    /// The shared secret, of 16 characters or more; generated if the client has none.
    #[serde(serialize_with = "plain_if_set")]
    #[arg(skip)]
    pub secret: Option<Secret>,
    #[serde(flatten)]
    #[command(flatten)]
    pub device: RadiusDevice,
}

operation!(SetRadiusClient, Route::post("/system/setRadiusClient"), GeneratedSecret);

/// The options of a RADIUS client, which an application has too.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, Args)]
pub struct RadiusDevice {
    /// Use RADIUS over TLS, with a client certificate for this host name; empty for UDP.
    ///
    /// Set `radius.tls_listen` and `radius.client_ca_file` on the nodes. The device needs the fixed secret `radsec`
    /// and a certificate from that CA with this subject alternative name. Revocation lists are not read, so remove
    /// the client to revoke its access.
    #[arg(long, value_name = "HOST", help_heading = "RADIUS")]
    pub certificate: Option<String>,
    /// Accept requests without a Message-Authenticator attribute.
    ///
    /// This is meant for old devices on a trusted network, and does not apply to proxied requests. Anyone who can
    /// spoof the device's address can cause failed logins, and an attacker on the network path can change the
    /// NAS-Identifier.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", help_heading = "RADIUS")]
    pub allow_unsigned: Option<bool>,
    /// Match only requests with this NAS-Identifier; empty for any.
    ///
    /// Identifiers are compared in full, ignoring case. A client without an identifier takes all other logins from
    /// the address. If there is no such client, they are dropped, or rejected over TLS. Status-Server and accounting
    /// requests need no matching identifier if they use the secret of one of up to 16 clients at the address.
    #[arg(long, value_name = "ID", help_heading = "RADIUS")]
    pub nas_identifier: Option<String>,
    /// Write the start and end of sessions to the audit log.
    ///
    /// Accounting requests are acknowledged on every RADIUS port even without this option. With it, Start, Stop,
    /// Accounting-On and Accounting-Off are first recorded as `radius/accounting`, which needs a quorum. Interim
    /// updates and requests without the client's NAS-Identifier are not recorded. A row has the user name, session,
    /// address, duration and traffic as the device reports them.
    ///
    /// Do not use these rows for billing. A retransmission to another node adds a second row, and each node records
    /// at most 600 events per client and minute. It acknowledges the rest and counts them in
    /// `tessera_api_turned_away_total{limit="audit"}`.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", help_heading = "RADIUS")]
    pub record_accounting: Option<bool>,
}

/// Removes a RADIUS client.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct RemoveRadiusClient {
    /// The name of the RADIUS client.
    pub name: String,
}

operation!(RemoveRadiusClient, Route::post("/system/delRadiusClient"), bool);

/// Simulates a login from a RADIUS client and returns the reply.
///
/// Consumes the OTP; a wrong OTP counts as a failed login. No packet is sent.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct TestRadiusClient {
    /// The name of the RADIUS client.
    pub name: String,
    #[serde(flatten)]
    #[command(flatten)]
    pub login: TestLogin,
    /// The NAS-Identifier to match policies against; by default, the RADIUS client's.
    #[arg(long, value_name = "ID")]
    pub nas_identifier: Option<String>,
}

operation!(TestRadiusClient, Route::post("/system/testRadiusClient").listing(), RadiusTrial);

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, Args)]
pub struct TestLogin {
    /// The user name, as the caller would send it.
    #[arg(id = "login", value_name = "LOGIN")]
    pub user: String,
    /// What the user would type; if empty, a push-only RADIUS application gets no password.
    #[serde(serialize_with = "plain")]
    #[arg(skip)]
    pub pass: Secret,
    /// Answer the challenge with this State attribute.
    #[arg(long)]
    pub state: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct GeneratedSecret {
    /// The generated secret, if any. It is shown only once.
    #[serde(serialize_with = "plain_if_set")]
    pub secret: Option<Secret>,
}

/// A configured RADIUS client, such as a VPN gateway.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct RadiusClient {
    /// The client's unique name.
    pub name: String,
    /// The source addresses and networks allowed for the client.
    pub addresses: Vec<String>,
    /// The realm in which the client's users are looked up.
    pub realm: Option<String>,
    /// The host name in the client's certificate; `null` for UDP clients.
    pub certificate: Option<String>,
    /// Whether requests without a Message-Authenticator are accepted.
    pub allow_unsigned: bool,
    /// The NAS-Identifier that the client's requests must have; `null` for any.
    pub nas_identifier: Option<String>,
    /// Whether the start and end of sessions are written to the audit log.
    pub record_accounting: bool,
}

/// A packet that the node dropped without responding.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct DroppedPacket {
    /// The sender's address.
    pub address: String,
    /// Why the packet was dropped.
    pub reason: String,
    /// Unix timestamp in seconds.
    pub time: u64,
}

/// The RADIUS clients, and the RADIUS status of the responding node.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct RadiusClients {
    /// The clients, sorted by name.
    pub clients: Vec<RadiusClient>,
    /// The addresses on which this node listens for RADIUS.
    pub listening: Vec<String>,
    /// For each drop reason, the most recently dropped packet from the last ten minutes.
    pub dropped: Vec<DroppedPacket>,
}

/// The response that a RADIUS client would receive for a test login.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[schemars(rename = "RadiusTestResult")]
pub struct RadiusTrial {
    /// `Access-Accept`, `Access-Reject` or `Access-Challenge`.
    pub reply: String,
    /// The reply's attributes as name-value pairs.
    #[schemars(with = "Vec<[String; 2]>")]
    pub attributes: Vec<(String, String)>,
    /// The reason recorded in the audit log.
    pub reason: String,
}
