//! Management of event sinks (Tessera only).

use tessera_proto::{Sink, SinkTest};

use crate::client::Client;
use crate::error::ClientError;
use crate::transport::present;
use tessera_proto::Secret;

/// Changes to a [`Sink`]. Fields set to `None` are left unchanged.
#[derive(Debug, Clone, Default)]
pub struct SinkChange {
    /// `Some(true)` only creates, and `Some(false)` only updates.
    pub is_new: Option<bool>,
    /// When the URL, CA or proxy changes, each stored secret must be set again or cleared.
    pub url: Option<String>,
    /// `Some(false)` pauses delivery.
    pub enabled: Option<bool>,
    /// `json`, `cef` or `splunk`.
    pub format: Option<String>,
    /// `auto`, `octet-counting`, `newline` or `bsd`.
    pub framing: Option<String>,
    /// Whether syslog events are repeated if their connection ends early or closes late.
    pub strict_confirmation: Option<bool>,
    /// The maximum number of events per webhook request.
    pub batch_size: Option<u32>,
    /// Event types. A trailing `*` matches any suffix, and a leading `!` excludes.
    pub types: Option<Vec<String>>,
    /// Realms; empty for all events.
    pub realms: Option<Vec<String>>,
    /// CA certificates in PEM format; empty for the system's.
    pub ca_certificate: Option<Secret>,
    /// A webhook's signing secret; empty to generate one.
    pub secret: Option<Secret>,
    /// A webhook's `Authorization` header; empty for none.
    pub authorization: Option<Secret>,
    /// A client certificate and its private key in PEM format; empty for none.
    pub client_certificate: Option<Secret>,
    /// The URL of a webhook's proxy, which may contain a password; empty for none.
    pub proxy: Option<Secret>,
}

impl Client {
    /// Lists the event sinks (`/system/getSinks`).
    pub async fn sinks(&self) -> Result<Vec<Sink>, ClientError> {
        self.get("/system/getSinks", &[]).await?.into_value()
    }

    /// Adds or changes an event sink (`/system/setSink`). Returns the signing secret if the server generated one.
    pub async fn set_sink(&self, name: &str, change: &SinkChange) -> Result<Option<Secret>, ClientError> {
        let bool_param = |is_set: bool| if is_set { "true" } else { "false" };
        let batch_size = change.batch_size.map(|size| size.to_string());
        let [types, realms] =
            [&change.types, &change.realms].map(|list| list.as_ref().map(|list| list.join(",")));
        let parameters = present(&[
            ("name", Some(name)),
            ("new", change.is_new.map(bool_param)),
            ("url", change.url.as_deref()),
            ("enabled", change.enabled.map(bool_param)),
            ("format", change.format.as_deref()),
            ("framing", change.framing.as_deref()),
            ("strict_confirmation", change.strict_confirmation.map(bool_param)),
            ("batch_size", batch_size.as_deref()),
            ("types", types.as_deref()),
            ("realms", realms.as_deref()),
            ("ca_certificate", change.ca_certificate.as_ref().map(Secret::expose)),
            ("secret", change.secret.as_ref().map(Secret::expose)),
            ("authorization", change.authorization.as_ref().map(Secret::expose)),
            ("proxy", change.proxy.as_ref().map(Secret::expose)),
            ("client_certificate", change.client_certificate.as_ref().map(Secret::expose)),
        ]);
        let secret: Option<String> = self.post("/system/setSink", &parameters).await?.member("secret")?;
        Ok(secret.map(Secret::new))
    }

    /// Removes an event sink (`/system/delSink`).
    pub async fn remove_sink(&self, name: &str) -> Result<(), ClientError> {
        self.post("/system/delSink", &[("name", name)]).await.map(drop)
    }

    /// Sends a test event to a sink (`/system/testSink`).
    pub async fn test_sink(&self, name: &str) -> Result<SinkTest, ClientError> {
        self.post("/system/testSink", &[("name", name)]).await?.into_value()
    }
}
