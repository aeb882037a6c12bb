//! Setup tokens, with which a new machine obtains the cluster's keys.

use std::collections::BTreeMap;
use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Route, operation};
use crate::secret::{Secret, plain};

/// Issues a setup token, whose holder can obtain the cluster's keys.
///
/// The token is valid for an hour by default, and for a day at most. It ends when its issuer is removed or is no longer
/// an Owner.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct IssueSetupToken {
    /// The member that the new node replaces.
    pub replaces: Option<u64>,
    /// The lifetime of the token in seconds.
    pub lifetime: Option<u64>,
}

// This route is deliberately outside `/cluster`, so that no API key scope grants access to it.
operation!(IssueSetupToken, Route::post("/admins/setup-token"), IssuedSetupToken);

/// Returns the CA certificate that setup tokens pin.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct GetSetupInfo;

operation!(GetSetupInfo, Route::get("/cluster/setup"), SetupInfo);

/// Exchanges a single-use setup token for the cluster's keys.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RedeemSetupToken {
    /// The part of the setup token before the dot.
    #[serde(serialize_with = "plain")]
    pub secret: Secret,
    /// The new node's cluster address.
    pub address: String,
    /// A host name of the new node, to be resolved.
    pub name: Option<String>,
}

operation!(RedeemSetupToken, Route::post("/cluster/setup/redeem"), SetupKeys);

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct IssuedSetupToken {
    /// The new node's ID.
    pub node: u64,
    /// The setup token. It is shown only once.
    #[serde(serialize_with = "plain")]
    pub token: Secret,
    /// Unix timestamp in seconds.
    pub expires: u64,
    /// This node's HTTPS listener, as `host:port`.
    pub address: String,
}

impl IssuedSetupToken {
    /// Returns the command line for the new machine, which contains the token.
    #[must_use]
    pub fn command(&self) -> String {
        // Quote an IPv6 address, because a shell would interpret its brackets as a glob pattern.
        let quote = if self.address.starts_with('[') { "'" } else { "" };
        format!("sudo tessera setup join {quote}{}{quote} --token {}", self.address, self.token.expose())
    }
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SetupInfo {
    /// The cluster ID.
    pub cluster: String,
    /// The CA certificate, as PEM.
    pub ca: String,
    pub radius_port: Option<u16>,
    /// Whether a new node needs access to the HSM or KMS that wraps the cluster key file.
    pub key_wrapped: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SetupKeys {
    /// The new node's ID.
    pub node: u64,
    /// The content of the cluster key file. A wrapped file stays wrapped.
    #[serde(serialize_with = "plain")]
    pub cluster_key: Secret,
    /// The CA's private key, as PEM.
    #[serde(serialize_with = "plain")]
    pub ca_key: Secret,
    /// The members' cluster addresses.
    pub peers: Vec<String>,
    pub certificate_aliases: Vec<String>,
    pub certificate_lifetime_seconds: u64,
    /// The keys of `[http]` that must be equal on all nodes, as lines of TOML. Defaults are left out.
    #[serde(default)]
    pub shared_http: String,
    #[serde(flatten)]
    pub names: ClusterNames,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ClusterNames {
    /// The host name of the member that the new node replaces.
    pub replaced_name: Option<String>,
    /// The addresses to which this node resolves `replaced_name` and the parameter `name`.
    pub resolved: BTreeMap<String, Vec<IpAddr>>,
}
