//! A scriptable web API on the test's runtime.

use std::sync::{Arc, Mutex};

use reqwest::Url;
use serde_json::Value;
use tessera_core::record::ResolverKind;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpListener;

use super::forward::{read_request, reply};
use super::support::{TestResolver, resolver};

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) url: Url,
    pub(crate) authorization: String,
    pub(crate) body: String,
}

impl Request {
    /// Returns a parameter of the form or the query, or an empty string.
    pub(crate) fn param(&self, name: &str) -> String {
        let mut url = self.url.clone();
        if !self.body.is_empty() {
            url.set_query(Some(&self.body));
        }
        url.query_pairs()
            .find(|(key, _)| key == name)
            .map(|(_, value)| value.into_owned())
            .unwrap_or_default()
    }
}

/// The status, optionally followed by header lines, and the body.
pub(crate) type Response = (&'static str, Value);
pub(crate) const OK: &str = "200 OK";

pub(crate) struct JsonServer {
    pub(crate) url: String,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl JsonServer {
    pub(crate) async fn start(mut respond: impl FnMut(&Request) -> Response + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server =
            Self { url: format!("http://{}", listener.local_addr().unwrap()), requests: Arc::default() };
        let (origin, requests) = (server.url.clone(), Arc::clone(&server.requests));
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let text = read_request(&mut stream).await;
                let (head, body) = text.split_once("\r\n\r\n").unwrap();
                let authorization = head.lines().find_map(|line| line.strip_prefix("authorization: "));
                let request = Request {
                    url: format!("{origin}{}", head.split(' ').nth(1).unwrap()).parse().unwrap(),
                    authorization: authorization.unwrap_or_default().to_owned(),
                    body: body.to_owned(),
                };
                let (status, body) = respond(&request);
                requests.lock().unwrap().push(request);
                // A string is sent as it is. The client may hang up on an oversized one.
                let body = body.as_str().map_or_else(|| body.to_string(), str::to_owned);
                let _ = stream.write_all(reply(status, &body).as_bytes()).await;
            }
        });
        server
    }

    /// Returns the requests whose path ends with `suffix`.
    pub(crate) fn requests(&self, suffix: &str) -> Vec<Request> {
        self.requests
            .lock()
            .unwrap()
            .iter()
            .filter(|request| request.url.path().ends_with(suffix))
            .cloned()
            .collect()
    }
}

/// Builds a resolver for a cluster that has a policy on groups.
pub(crate) fn resolver_with_groups(kind: ResolverKind, parameters: &[(&str, &str)]) -> TestResolver {
    let parameters = parameters.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
    let mut resolver = resolver(kind, &parameters);
    resolver.attributes = vec![Box::<str>::from("memberOf")].into();
    TestResolver::new(resolver)
}

#[track_caller]
pub(crate) fn assert_fails<T: std::fmt::Debug>(result: Result<T, String>, expected: &str) {
    let error = result.unwrap_err();
    assert!(error.contains(expected), "expected '{expected}' in: {error}");
}
