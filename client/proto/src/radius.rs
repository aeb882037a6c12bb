//! RADIUS clients and test logins.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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
