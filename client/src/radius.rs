//! The gateways that may ask by RADIUS. An original LinOTP server does not have these calls.

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;
use crate::secret::Secret;

/// A RADIUS client as the server lists it.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct RadiusClient {
    /// Its name.
    pub name: String,
    /// The addresses and networks that it asks from.
    pub addresses: Vec<String>,
    /// The realm of its users.
    pub realm: Option<String>,
    /// The host name in its certificate, if it asks over TLS.
    pub certificate: Option<String>,
    /// Whether its requests may lack a Message-Authenticator.
    pub allow_unsigned: bool,
}

/// A packet that got no answer.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct DroppedPacket {
    /// Its sender.
    pub address: String,
    /// Why.
    pub reason: String,
    /// Seconds since 1970.
    pub time: u64,
}

/// The RADIUS clients, and how the node that answered is doing with them.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct RadiusClients {
    /// By name.
    pub clients: Vec<RadiusClient>,
    /// Where the node takes RADIUS.
    pub listening: Vec<String>,
    /// What it has dropped lately.
    pub dropped: Vec<DroppedPacket>,
}

/// What to store about a RADIUS client; `None` leaves a value as it is.
#[derive(Debug, Clone, Default)]
pub struct RadiusClientChange {
    /// Whether it has to be a new one, or has to exist.
    pub is_new: Option<bool>,
    /// Addresses and networks, separated by commas.
    pub addresses: Option<String>,
    /// The shared secret.
    pub secret: Option<Secret>,
    /// The host name in its certificate; empty for UDP.
    pub certificate: Option<String>,
    /// The realm of its users; empty for none.
    pub realm: Option<String>,
    /// Whether its requests may lack a Message-Authenticator.
    pub allow_unsigned: Option<bool>,
}

/// What a gateway would be told.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
#[non_exhaustive]
pub struct RadiusTrial {
    /// `Access-Accept`, `Access-Reject` or `Access-Challenge`.
    pub reply: String,
    /// Names and values.
    pub attributes: Vec<(String, String)>,
    /// In the words of the audit trail.
    pub reason: String,
}

#[derive(Deserialize)]
struct Made {
    secret: Option<String>,
}

impl Client {
    /// The RADIUS clients (`/system/getRadiusClients`).
    ///
    /// # Errors
    /// Transport and API errors.
    pub async fn radius_clients(&self) -> Result<RadiusClients, ClientError> {
        self.get("/system/getRadiusClients", &[]).await?.into_value()
    }

    /// Adds or changes a RADIUS client (`/system/setRadiusClient`); returns the secret if the server has made one.
    ///
    /// # Errors
    /// Transport and API errors.
    pub async fn set_radius_client(
        &self,
        name: &str,
        change: &RadiusClientChange,
    ) -> Result<Option<Secret>, ClientError> {
        let word = |is_set: bool| if is_set { "true" } else { "false" };
        let all = [
            ("name", Some(name)),
            ("new", change.is_new.map(word)),
            ("address", change.addresses.as_deref()),
            ("secret", change.secret.as_ref().map(Secret::expose)),
            ("certificate", change.certificate.as_deref()),
            ("realm", change.realm.as_deref()),
            ("allow_unsigned", change.allow_unsigned.map(word)),
        ];
        let given: Vec<_> = all.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        let Made { secret } = self.post("/system/setRadiusClient", &given).await?.into_value()?;
        Ok(secret.map(Secret::new))
    }

    /// Removes a RADIUS client (`/system/delRadiusClient`).
    ///
    /// # Errors
    /// Transport and API errors; an API error if there is none.
    pub async fn remove_radius_client(&self, name: &str) -> Result<(), ClientError> {
        self.post("/system/delRadiusClient", &[("name", name)]).await.map(drop)
    }

    /// Logs a user in as a RADIUS client would (`/system/testRadiusClient`). The OTP is used up.
    ///
    /// # Errors
    /// Transport and API errors.
    pub async fn test_radius_client(
        &self,
        name: &str,
        user: &str,
        pass: &Secret,
        state: Option<&str>,
    ) -> Result<RadiusTrial, ClientError> {
        let parameters =
            [("name", name), ("user", user), ("pass", pass.expose()), ("state", state.unwrap_or_default())];
        self.post("/system/testRadiusClient", &parameters).await?.into_value()
    }
}
