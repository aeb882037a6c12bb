//! Sends requests to the cluster, and distinguishes an outage from a rejected login.

use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tessera_client::{CheckRequest, Client, ClientBuilder, ClientError, Secret, UrlChoice, Verdict};
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use zeroize::Zeroize;

use crate::Failure;
use crate::options::Options;

/// Timeout for connecting, including the TLS handshake, and for a readiness probe.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Delay before retrying after all nodes have failed.
const RETRY_DELAY: Duration = Duration::from_millis(500);
const PUSH_POLL_INTERVAL: Duration = Duration::from_secs(1);
const PUSH_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum length of the remote host in bytes: the limit for both DNS names and RADIUS's Calling-Station-Id.
const REMOTE_HOST_BYTES_MAX: usize = 253;
/// Locations of the system CA bundle on Debian, Red Hat and SUSE.
const SYSTEM_CA_BUNDLES: [&str; 3] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"];

/// The connection to the cluster for a single login.
pub(crate) struct Cluster<'a> {
    options: &'a Options,
    user: &'a str,
    /// The host that the user connects from. It is sent explicitly because the cluster sees only this machine's
    /// address.
    calling_station_id: Option<String>,
    client: Client,
    /// `None` only after `drop` has taken the runtime to shut it down.
    runtime: Option<Runtime>,
}

impl<'a> Cluster<'a> {
    pub(crate) fn new(
        options: &'a Options,
        user: &'a str,
        remote_host: Option<&str>,
    ) -> Result<Self, Failure> {
        // Create the runtime before reading any file, and treat failure as a rejection: the caller of a
        // program such as `su` can lower its file descriptor limit to fake an outage.
        let runtime = Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|error| Failure::Rejected(error_message(&error)))?;
        let calling_station_id = remote_host.filter(|host| !host.is_empty());
        let calling_station_id = calling_station_id
            .map(|host| host.split_at(host.floor_char_boundary(REMOTE_HOST_BYTES_MAX)).0.to_owned());
        Ok(Self {
            options,
            user,
            calling_station_id,
            client: client(options, &options.urls)?,
            runtime: Some(runtime),
        })
    }

    /// Retries until there is a result or the timeout expires. All attempts share one idempotency key, so the
    /// OTP is consumed only once even if several nodes receive it.
    pub(crate) fn check(&self, pass: &Secret, transaction: Option<&str>) -> Result<Verdict, Failure> {
        let request = self.request(pass, transaction)?;
        self.run(async {
            let mut last_error = "timed out waiting for a response".to_owned();
            let attempts = async {
                loop {
                    match self.client.check(&request.0).await {
                        Err(error) if is_transient(&error) => last_error = error_message(&error),
                        result => return result,
                    }
                    sleep(RETRY_DELAY).await;
                }
            };
            match timeout(self.options.timeout, attempts).await {
                Ok(Ok(verdict)) => Ok(verdict),
                Ok(Err(error @ ClientError::Connect { .. })) => {
                    Err(self.classify_failure(error_message(&error)).await)
                }
                Ok(Err(error)) => Err(Failure::Rejected(error_message(&error))),
                Err(_) => Err(self.classify_failure(last_error).await),
            }
        })
    }

    /// Polls until the user approves a push challenge, and returns that challenge's transaction id.
    pub(crate) fn wait_for_push(&self, pin: &Secret, transaction: &str) -> Result<String, Failure> {
        let request = self.request(pin, Some(transaction))?;
        let poll_loop = async {
            loop {
                match self.client.check_status_of(&request.0).await {
                    Ok(all) => {
                        if let Some((id, _)) = all.iter().find(|(_, status)| status.accept) {
                            return Ok(id.clone());
                        }
                        if all.values().any(|status| status.reject)
                            || all.values().all(|status| status.status != "open")
                        {
                            return Err(Failure::rejected("the push request was declined or has expired"));
                        }
                    }
                    Err(error) if is_transient(&error) => {}
                    Err(error) => return Err(Failure::Rejected(error_message(&error))),
                }
                sleep(PUSH_POLL_INTERVAL).await;
            }
        };
        self.run(async {
            timeout(PUSH_TIMEOUT, poll_loop)
                .await
                .map_err(|_| Failure::rejected("timed out waiting for push approval"))?
        })
    }

    /// Classifies a check that produced no result. It is an outage only if no node is ready, because a user
    /// can force a timeout by ignoring a push request that the server is waiting for.
    async fn classify_failure(&self, last_error: String) -> Failure {
        let clients = self.options.urls.chunks(1).filter_map(|url| client(self.options, url).ok());
        let mut probes: JoinSet<_> =
            clients.map(|node| async move { timeout(CONNECT_TIMEOUT, node.readyz()).await }).collect();
        while let Some(probe) = probes.join_next().await {
            if matches!(probe, Ok(Ok(nodes)) if nodes.iter().any(|node| node.healthy)) {
                return Failure::Rejected(last_error);
            }
        }
        Failure::Unavailable(last_error)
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

    fn run<T>(&self, work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
        self.runtime
            .as_ref()
            .ok_or_else(|| Failure::rejected("the runtime has already shut down"))?
            .block_on(work)
    }
}

impl Drop for Cluster<'_> {
    /// Shuts the runtime down without waiting for pending DNS lookups.
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// A request that zeroizes its copy of the password on drop.
struct Request(CheckRequest);

impl Drop for Request {
    fn drop(&mut self) {
        self.0.pass.zeroize();
    }
}

/// Returns true if a retry may succeed. Load balancers return 502 or 504 for a node that has just crashed.
fn is_transient(error: &ClientError) -> bool {
    error.outcome_is_unknown() || matches!(error, ClientError::Status { code: 502 | 504 })
}

/// Formats an error together with its root cause.
fn error_message(error: &dyn Error) -> String {
    match std::iter::successors(error.source(), |&cause| cause.source()).last() {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    }
}

fn client(options: &Options, urls: &[String]) -> Result<Client, Failure> {
    let mut builder = ClientBuilder::default()
        .urls(urls)
        .url_choice(UrlChoice::Pinned)
        .connect_timeout(CONNECT_TIMEOUT)
        .timeout(options.timeout)
        .insecure(options.skip_certificate_check)
        .any_host_name(options.skip_host_name_check);
    if let Some(pem) = ca_certificates(options)? {
        builder = builder.ca_certificate_pem(pem);
    }
    builder.build().map_err(|error| Failure::Misconfigured(error_message(&error)))
}

/// Reads the CA certificates named in the options, or else the system bundle. `None` selects the built-in
/// public roots.
fn ca_certificates(options: &Options) -> Result<Option<Vec<u8>>, Failure> {
    if options.ca_file.is_none() && options.ca_dir.is_none() {
        return Ok(SYSTEM_CA_BUNDLES.iter().find_map(|path| fs::read(path).ok()));
    }
    let unreadable = |path: &Path, error| {
        Failure::Misconfigured(format!("failed to read CA certificates from {}: {error}", path.display()))
    };
    let mut files: Vec<PathBuf> = options.ca_file.iter().cloned().collect();
    if let Some(dir) = &options.ca_dir {
        let entries = fs::read_dir(dir).map_err(|error| unreadable(dir, error))?;
        files.extend(entries.flatten().map(|entry| entry.path()).filter(|path| path.is_file()));
    }
    let pems: Result<Vec<_>, _> =
        files.iter().map(|path| fs::read(path).map_err(|error| unreadable(path, error))).collect();
    Ok(Some(pems?.join(&b'\n')))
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
