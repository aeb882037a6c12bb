//! Management of RADIUS clients (Tessera only).

use serde::Deserialize;
use tessera_proto::{RadiusClients, RadiusTrial};

use crate::client::Client;
use crate::error::ClientError;
use tessera_proto::Secret;

/// Changes to a RADIUS client. Fields set to `None` are left unchanged.
#[derive(Debug, Clone, Default)]
pub struct RadiusClientChange {
    /// With `Some(true)`, the request fails if the RADIUS client already exists; with `Some(false)`, it fails if the
    /// client does not exist.
    pub is_new: Option<bool>,
    /// Addresses and networks, separated by commas.
    pub addresses: Option<String>,
    /// The shared secret.
    pub secret: Option<Secret>,
    /// The host name in the client's certificate; empty for UDP.
    pub certificate: Option<String>,
    /// The realm in which the client's users are looked up; empty for none.
    pub realm: Option<String>,
    /// Whether requests without a Message-Authenticator are accepted.
    pub allow_unsigned: Option<bool>,
    /// The NAS-Identifier that the client's requests must contain. If empty, any identifier is accepted.
    pub nas_identifier: Option<String>,
    /// Whether the start and end of sessions are written to the audit log.
    pub record_accounting: Option<bool>,
}

#[derive(Deserialize)]
struct SetClientReply {
    secret: Option<String>,
}

impl Client {
    /// Lists the RADIUS clients (`/system/getRadiusClients`).
    pub async fn radius_clients(&self) -> Result<RadiusClients, ClientError> {
        self.get("/system/getRadiusClients", &[]).await?.into_value()
    }

    /// Adds or changes a RADIUS client (`/system/setRadiusClient`). Returns the secret if the server
    /// generated one.
    pub async fn set_radius_client(
        &self,
        name: &str,
        change: &RadiusClientChange,
    ) -> Result<Option<Secret>, ClientError> {
        let bool_param = |is_set: bool| if is_set { "true" } else { "false" };
        let optional = [
            ("name", Some(name)),
            ("new", change.is_new.map(bool_param)),
            ("address", change.addresses.as_deref()),
            ("secret", change.secret.as_ref().map(Secret::expose)),
            ("certificate", change.certificate.as_deref()),
            ("realm", change.realm.as_deref()),
            ("allow_unsigned", change.allow_unsigned.map(bool_param)),
            ("nas_identifier", change.nas_identifier.as_deref()),
            ("record_accounting", change.record_accounting.map(bool_param)),
        ];
        let parameters: Vec<_> =
            optional.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        let SetClientReply { secret } =
            self.post("/system/setRadiusClient", &parameters).await?.into_value()?;
        Ok(secret.map(Secret::new))
    }

    /// Removes a RADIUS client (`/system/delRadiusClient`).
    ///
    /// # Errors
    /// Transport and API errors, including when the client does not exist.
    pub async fn remove_radius_client(&self, name: &str) -> Result<(), ClientError> {
        self.post("/system/delRadiusClient", &[("name", name)]).await.map(drop)
    }

    /// Simulates a login through a RADIUS client (`/system/testRadiusClient`). This consumes the OTP.
    /// Policies are matched against `nas_identifier`.
    pub async fn test_radius_client_as(
        &self,
        name: &str,
        nas_identifier: Option<&str>,
        user: &str,
        pass: &Secret,
        state: Option<&str>,
    ) -> Result<RadiusTrial, ClientError> {
        let parameters = [
            ("name", name),
            ("nas_identifier", nas_identifier.unwrap_or_default()),
            ("user", user),
            ("pass", pass.expose()),
            ("state", state.unwrap_or_default()),
        ];
        self.post("/system/testRadiusClient", &parameters).await?.into_value()
    }
}
