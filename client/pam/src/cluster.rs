//! Sends requests to the cluster, and distinguishes an outage from a rejected login.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use tessera_client::{CheckRequest, Secret, Verdict, wire};
use zeroize::Zeroize;

use crate::event_loop::EventLoop;
use crate::node::{Node, NodeError, NodeErrorKind, Response};
use crate::options::Options;
use crate::{Failure, error_message, host, key, tls};

const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// A node that has not responded after this long may be frozen, so the request also goes to the next one.
const HEDGE_DELAY: Duration = Duration::from_secs(2);
/// Delay before retrying after all nodes have failed.
const RETRY_DELAY: Duration = Duration::from_millis(500);
const PUSH_POLL_INTERVAL: Duration = Duration::from_secs(1);
const PUSH_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum length of the remote host in bytes: the limit for both DNS names and RADIUS's Calling-Station-Id.
const REMOTE_HOST_BYTES_MAX: usize = 253;
/// Number of file descriptors that must be free for the event loop. The same number is needed for each node's DNS
/// lookup and connection.
const SPARE_DESCRIPTORS: usize = 4;

/// The cluster, as seen by a single login. It holds no file descriptor or thread between calls.
pub(crate) struct Cluster<'a> {
    options: &'a Options,
    user: &'a str,
    /// The host that the user connects from. It is sent explicitly because the cluster sees only this machine's
    /// address.
    calling_station_id: Option<String>,
    application_key: Option<Secret>,
    nodes: Vec<Node>,
    /// The index of the node that responded last.
    preferred_node: AtomicUsize,
    /// Whether a node has turned a request of this login away.
    was_busy: AtomicBool,
}

impl<'a> Cluster<'a> {
    pub(crate) fn new(
        options: &'a Options,
        user: &'a str,
        remote_host: Option<&str>,
    ) -> Result<Self, Failure> {
        let (tls, application_key) = host::run_isolated(SPARE_DESCRIPTORS, || {
            Ok((tls::connector(options)?, options.key_file.as_deref().map(key::read).transpose()?))
        })?;
        let nodes = options.urls.iter().enumerate().map(|(position, url)| Node::new(position, url, &tls));
        let calling_station_id = remote_host.filter(|host| !host.is_empty());
        let calling_station_id = calling_station_id
            .map(|host| host.split_at(host.floor_char_boundary(REMOTE_HOST_BYTES_MAX)).0.to_owned());
        Ok(Self {
            options,
            user,
            calling_station_id,
            application_key,
            nodes: nodes.collect::<Result<_, _>>()?,
            preferred_node: AtomicUsize::new(0),
            was_busy: AtomicBool::new(false),
        })
    }

    /// Retries until there is a result or the timeout expires. All attempts share one idempotency key, so the
    /// OTP is consumed only once even if several nodes receive it.
    pub(crate) fn check(&self, pass: &Secret, transaction: Option<&str>) -> Result<Verdict, Failure> {
        let request = self.request(pass, transaction)?;
        let response = self.run(async |events| {
            let mut last_error = "timed out waiting for a response".to_owned();
            let attempts = async {
                loop {
                    match self.post(events, wire::CHECK_PATH, &request).await {
                        Err(error) if error.kind.is_worth_retrying() => last_error = error.message,
                        result => return result,
                    }
                    events.sleep(RETRY_DELAY).await;
                }
            };
            let result = events.timeout(self.options.timeout, attempts).await;
            match result {
                Some(Ok(response)) => Ok(response),
                Some(Err(NodeError { kind: NodeErrorKind::Local, message })) => {
                    Err(Failure::Rejected(message))
                }
                Some(Err(error)) => Err(self.classify_failure(events, error.message).await),
                None => Err(self.classify_failure(events, last_error).await),
            }
        })?;
        wire::decode_check(response.status, response.body)
            .map_err(|error| Failure::Rejected(error_message(&error)))
    }

    /// Polls until the user approves a push challenge, and returns that challenge's transaction id.
    pub(crate) fn wait_for_push(&self, pin: &Secret, transaction: &str) -> Result<String, Failure> {
        let request = self.request(pin, Some(transaction))?;
        self.run(async |events| {
            let approval = events.timeout(PUSH_TIMEOUT, self.poll_push(events, &request)).await;
            approval.ok_or_else(|| Failure::rejected("timed out waiting for push approval"))?
        })
    }

    async fn poll_push(&self, events: &EventLoop, request: &Request) -> Result<String, Failure> {
        loop {
            match events
                .timeout(self.options.timeout, self.post(events, wire::CHECK_STATUS_PATH, request))
                .await
            {
                Some(Ok(response)) => {
                    let all = wire::decode_check_status(response.status, response.body)
                        .map_err(|error| Failure::Rejected(error_message(&error)))?;
                    if let Some((id, _)) = all.iter().find(|(_, status)| status.accept) {
                        return Ok(id.clone());
                    }
                    if all.values().any(|status| status.reject)
                        || all.values().all(|status| status.status != "open")
                    {
                        return Err(Failure::rejected("the push request was declined or has expired"));
                    }
                }
                Some(Err(error)) if !error.kind.is_worth_retrying() => {
                    return Err(Failure::Rejected(error.message));
                }
                Some(Err(_)) | None => {}
            }
            events.sleep(PUSH_POLL_INTERVAL).await;
        }
    }

    /// Tries each node once, and returns the first response.
    async fn post(&self, events: &EventLoop, path: &str, request: &Request) -> Result<Response, NodeError> {
        let first = self.preferred_node.load(Ordering::Relaxed);
        let order = self.nodes.iter().enumerate().cycle().skip(first).take(self.nodes.len());
        let attempts = order.map(|(index, node)| async move {
            let result = node.post(events, path, &request.0, self.application_key.as_ref()).await;
            self.was_busy.fetch_or(
                matches!(result, Err(NodeError { kind: NodeErrorKind::Busy, .. })),
                Ordering::Relaxed,
            );
            result.inspect(|_| self.preferred_node.store(index, Ordering::Relaxed))
        });
        events.first_success(HEDGE_DELAY, attempts).await.map_err(|errors| NodeError {
            kind: errors.iter().map(|error| error.kind).max().unwrap_or(NodeErrorKind::Local),
            message: errors.into_iter().map(|error| error.message).collect::<Vec<_>>().join("; "),
        })
    }

    /// Classifies a check that produced no result. The failure counts as an outage only if no node is ready, because a
    /// user can force a timeout by ignoring a push request that the server is waiting for.
    async fn classify_failure(&self, events: &EventLoop, last_error: String) -> Failure {
        // A flood must not open the host's emergency rule, even if it later delays connections and health checks.
        if self.was_busy.load(Ordering::Relaxed) {
            return Failure::Rejected(last_error);
        }
        let probes = self.nodes.iter().map(|node| async move {
            match node.get(events, "/readyz").await {
                // If the probe failed because of a local error in this process, the node itself may still be ready.
                Ok(Response { status: 200, .. })
                | Err(NodeError { kind: NodeErrorKind::Local | NodeErrorKind::Busy, .. }) => Ok(()),
                _ => Err(()),
            }
        });
        match events.timeout(PROBE_TIMEOUT, events.first_success(Duration::ZERO, probes)).await {
            Some(Ok(())) => Failure::Rejected(last_error),
            Some(Err(_)) | None => Failure::Unavailable(last_error),
        }
    }

    fn request(&self, pass: &Secret, transaction: Option<&str>) -> Result<Request, Failure> {
        let mut key = [0; 16];
        getrandom::fill(&mut key)
            .map_err(|_| Failure::rejected("failed to get random bytes from the operating system"))?;
        Ok(Request(CheckRequest {
            realm: self.options.realm.clone(),
            resolver: self.options.resolver.clone(),
            transaction_id: transaction.map(str::to_owned),
            idempotency_key: Some(format!("{:032x}", u128::from_le_bytes(key))),
            extra: self
                .calling_station_id
                .iter()
                .map(|host| ("calling_station_id".to_owned(), host.clone()))
                .collect(),
            ..CheckRequest::user(self.user, pass.expose())
        }))
    }

    fn run<T: Send>(
        &self,
        work: impl AsyncFnOnce(&EventLoop) -> Result<T, Failure> + Send,
    ) -> Result<T, Failure> {
        host::run_isolated(SPARE_DESCRIPTORS * (self.nodes.len() + 1), || {
            EventLoop::run(work)
                .map_err(|error| Failure::Rejected(format!("failed to wait for I/O: {error}")))?
        })
    }
}

/// A request that zeroizes its copy of the password on drop.
struct Request(CheckRequest);

impl Drop for Request {
    fn drop(&mut self) {
        self.0.pass.zeroize();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_include_the_remote_host_if_set() {
        let options = Options::parse(["url=http://127.0.0.1:1"].into_iter()).ok().unwrap();
        let (long, truncated) = ("ü".repeat(200), "ü".repeat(126));
        for (host, sent) in [
            (Some("198.51.100.7"), Some("198.51.100.7")),
            (Some(&long), Some(&truncated)),
            (Some(""), None),
            (None, None),
        ] {
            let cluster = Cluster::new(&options, "alice", host).ok().unwrap();
            let expected =
                Vec::from_iter(sent.map(|host| ("calling_station_id".to_owned(), host.to_owned())));
            for transaction in [None, Some("1234")] {
                assert_eq!(
                    cluster.request(&Secret::new("pin".to_owned()), transaction).ok().unwrap().0.extra,
                    expected
                );
            }
        }
    }
}
