//! Sends SCIM requests.

use reqwest::header::{ACCEPT, CONTENT_TYPE};
use reqwest::{RequestBuilder, Url};
use serde_json::Value;
use tessera_core::secret::SecretText;
use tokio::time::Instant;

use crate::resolver::definition::{Definition, DefinitionError};
use crate::resolver::http::attributes::text;
use crate::resolver::http::client::{HttpClient, Reply, Result, base_url, invalid_reply, join};

const MEDIA_TYPE: &str = "application/scim+json";
/// The largest `count` that AWS IAM Identity Center accepts.
pub(super) const PAGE_SIZE: usize = 100;

#[derive(Clone, Copy)]
pub(super) struct Query<'a> {
    pub(super) endpoint: &'a str,
    pub(super) parameters: &'a [(&'a str, &'a str)],
    /// Reading stops once there are more resources than this.
    pub(super) limit: usize,
    pub(super) deadline: Instant,
}

impl Query<'_> {
    pub(super) fn filter(&self) -> Option<&str> {
        self.parameters.iter().find(|(name, _)| *name == "filter").map(|(_, filter)| *filter)
    }
}

#[derive(Debug)]
pub(super) struct Server {
    client: HttpClient,
    base: Url,
    username: String,
    secret: SecretText,
}

impl Server {
    pub(super) fn new(definition: &Definition<'_>, client: HttpClient) -> Result<Self, DefinitionError> {
        Ok(Self {
            client,
            base: base_url(definition, "URL")?,
            username: definition.text("USERNAME").to_owned(),
            secret: definition.secret("SECRET")?,
        })
    }

    fn authorize(&self, request: RequestBuilder) -> RequestBuilder {
        let request = request.header(ACCEPT, format!("{MEDIA_TYPE}, application/json"));
        match (self.username.as_str(), self.secret.expose()) {
            ("", "") => request,
            ("", token) => request.bearer_auth(token.trim()),
            (username, password) => request.basic_auth(username, Some(password)),
        }
    }

    pub(super) async fn get(
        &self,
        path: &[&str],
        query: &[(&str, &str)],
        deadline: Instant,
    ) -> Result<Reply> {
        let request = self.authorize(self.client.get(join(&self.base, path, query)));
        Box::pin(self.client.send(request, deadline)).await
    }

    pub(super) async fn post_once(&self, path: &[&str], body: &Value) -> Result<Reply> {
        let request = self.authorize(self.client.post(join(&self.base, path, &[])));
        self.client.send_once(request.header(CONTENT_TYPE, MEDIA_TYPE).body(body.to_string())).await
    }

    pub(super) async fn page(&self, query: Query<'_>, position: (&str, &str), size: usize) -> Result<Reply> {
        let count = size.min(query.limit + 1).to_string();
        let parameters = [query.parameters, &[position, ("count", count.as_str())]].concat();
        self.get(&[query.endpoint], &parameters, query.deadline).await
    }

    pub(super) async fn first_page(&self, query: Query<'_>) -> Result<Reply> {
        self.page(query, ("startIndex", "1"), PAGE_SIZE).await
    }
}

/// Returns true if the server may have sent this reply because it lacks an optional feature.
pub(super) fn is_unsupported(reply: &Reply) -> bool {
    matches!(reply.status, 400 | 403..=422 | 500 | 501) || (reply.status == 200 && !reply.body.is_object())
}

pub(super) fn total_results(page: &Value) -> Result<usize> {
    let total = text(page, "totalResults").and_then(|total| total.parse().ok());
    total.ok_or_else(|| invalid_reply("no SCIM list; check the URL"))
}
