//! Sends the operations of `tessera-proto`.

use serde::Serialize;
use serde_json::Value;
use tessera_proto::{Operation, TokenLink, Verb};
use zeroize::Zeroizing;

use crate::client::{Client, upload_body};
use crate::error::ClientError;
use crate::reply::Reply;
use crate::transport::{Payload, Request, Retry};

impl Client {
    /// Runs one of Tessera's own operations, and waits as long as the server may take for it.
    pub async fn run<O: Operation>(&self, operation: &O) -> Result<O::Reply, ClientError> {
        self.send_operation(operation, None).await?.into_value()
    }

    /// Like [`Self::run`], for an operation that takes a JSON file.
    pub async fn run_with_file<O: Operation>(
        &self,
        operation: &O,
        content: &(impl Serialize + Sync + ?Sized),
    ) -> Result<O::Reply, ClientError> {
        let file = Zeroizing::new(serde_json::to_vec(content).map_err(|_| unencodable(O::ROUTE.path))?);
        self.send_operation(operation, Some(&file)).await?.into_value()
    }

    /// Like [`Self::run`], and also returns the enrollment link of an administrator who needs a token.
    pub async fn run_with_link<O: Operation>(
        &self,
        operation: &O,
    ) -> Result<(O::Reply, Option<TokenLink>), ClientError> {
        let mut reply = self.send_operation(operation, None).await?;
        let link = reply.detail.take().map(serde_json::from_value).transpose();
        let link = link.map_err(|_| reply.invalid("`detail` is not a link"))?;
        Ok((reply.into_value()?, link.map(|link| self.completed(link))))
    }

    /// Like [`Self::run`], for parameters that ask for a text such as CSV.
    pub async fn run_for_text<O: Operation>(&self, operation: &O) -> Result<String, ClientError> {
        let owned = parameters(operation)?;
        self.fetch_text(O::ROUTE.path, &borrowed(&owned)).await
    }

    async fn send_operation<O: Operation>(
        &self,
        operation: &O,
        file: Option<&[u8]>,
    ) -> Result<Reply, ClientError> {
        self.send_route(O::ROUTE, &parameters(operation)?, file).await
    }

    /// Not generic, so that it is compiled once.
    async fn send_route(
        &self,
        route: tessera_proto::Route,
        owned: &[Parameter],
        file: Option<&[u8]>,
    ) -> Result<Reply, ClientError> {
        let parameters = borrowed(owned);
        let upload = file.map(|file| upload_body(&parameters, "file.json", file)).transpose()?;
        let payload = match &upload {
            Some((content_type, bytes)) => Payload::Body { content_type, bytes },
            None => Payload::Parameters(&parameters),
        };
        self.send(&Request {
            method: if route.verb == Verb::Post { reqwest::Method::POST } else { reqwest::Method::GET },
            retry: if route.is_repeatable { Retry::Safe } else { Retry::OnlyIfUnsent },
            class: route.class,
            ..Request::post(route.path, payload)
        })
        .await
    }
}

type Parameter = (String, Zeroizing<String>);

/// A list is a repeated `name[]`, because its elements may contain commas, and an empty list is an empty `name`.
fn parameters<O: Operation>(operation: &O) -> Result<Vec<Parameter>, ClientError> {
    let text = |value| Zeroizing::new(if let Value::String(text) = value { text } else { value.to_string() });
    let mut all = Vec::new();
    if let Value::Object(fields) = serde_json::to_value(operation).map_err(|_| unencodable(O::ROUTE.path))? {
        for (name, value) in fields {
            match value {
                Value::Null => {}
                Value::Array(list) if list.is_empty() => all.push((name, Zeroizing::default())),
                Value::Array(list) => {
                    all.extend(list.into_iter().map(|one| (format!("{name}[]"), text(one))));
                }
                Value::Bool(_) | Value::Number(_) | Value::String(_) | Value::Object(_) => {
                    all.push((name, text(value)));
                }
            }
        }
    }
    Ok(all)
}

fn borrowed(owned: &[Parameter]) -> Vec<(&str, &str)> {
    owned.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect()
}

fn unencodable(path: &str) -> ClientError {
    ClientError::bad_reply(path, "failed to encode the request")
}
