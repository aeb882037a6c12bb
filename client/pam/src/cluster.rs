//! Asking the nodes, and telling an outage from a refusal.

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

/// For a connection with its TLS handshake, and for the answer whether a node is ready.
const PATIENCE: Duration = Duration::from_secs(3);
/// Between two rounds of questions.
const PAUSE: Duration = Duration::from_millis(500);
const PHONE_PAUSE: Duration = Duration::from_secs(1);
const PHONE_PATIENCE: Duration = Duration::from_secs(60);
/// The longest remote host that is sent, in bytes: the limit of a DNS name and of RADIUS's Calling-Station-Id.
const STATION_BYTES_MAX: usize = 253;
/// The authorities that the system trusts: Debian, Red Hat, SUSE.
const SYSTEM_CAS: [&str; 3] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"];

/// The nodes, for one login.
pub(crate) struct Cluster<'a> {
    options: &'a Options,
    user: &'a str,
    /// Where the login comes from. To the cluster all logins of this host have the same address.
    station: Option<String>,
    client: Client,
    /// Always there, until it is shut down.
    runtime: Option<Runtime>,
}

impl<'a> Cluster<'a> {
    pub(crate) fn new(
        options: &'a Options,
        user: &'a str,
        remote_host: Option<&str>,
    ) -> Result<Self, Failure> {
        // Before any file is read, and a refusal: whoever runs a program such as `su` can keep it short of files.
        let runtime = Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|error| Failure::Refused(told(&error)))?;
        let station = remote_host.filter(|host| !host.is_empty());
        let station =
            station.map(|host| host.split_at(host.floor_char_boundary(STATION_BYTES_MAX)).0.to_owned());
        Ok(Self { options, user, station, client: client(options, &options.urls)?, runtime: Some(runtime) })
    }

    /// Asks until there is a verdict. All attempts have one key, so the OTP counts once however many nodes get it.
    pub(crate) fn check(&self, pass: &Secret, transaction: Option<&str>) -> Result<Verdict, Failure> {
        let request = self.request(pass, transaction)?;
        self.run(async {
            let mut problem = "no reply in time".to_owned();
            let attempts = async {
                loop {
                    match self.client.check(&request.0).await {
                        Err(error) if is_passing(&error) => problem = told(&error),
                        answered => return answered,
                    }
                    sleep(PAUSE).await;
                }
            };
            match timeout(self.options.timeout, attempts).await {
                Ok(Ok(verdict)) => Ok(verdict),
                Ok(Err(error @ ClientError::Connect { .. })) => Err(self.undecided(told(&error)).await),
                Ok(Err(error)) => Err(Failure::Refused(told(&error))),
                Err(_) => Err(self.undecided(problem).await),
            }
        })
    }

    /// Returns the challenge that a phone has confirmed.
    pub(crate) fn wait_for_phone(&self, pin: &Secret, transaction: &str) -> Result<String, Failure> {
        let request = self.request(pin, Some(transaction))?;
        let polls = async {
            loop {
                match self.client.check_status_of(&request.0).await {
                    Ok(all) => {
                        if let Some((id, _)) = all.iter().find(|(_, status)| status.accept) {
                            return Ok(id.clone());
                        }
                        if all.values().any(|status| status.reject)
                            || all.values().all(|status| status.status != "open")
                        {
                            return Err(Failure::refused("declined on the phone, or too late"));
                        }
                    }
                    Err(error) if is_passing(&error) => {}
                    Err(error) => return Err(Failure::Refused(told(&error))),
                }
                sleep(PHONE_PAUSE).await;
            }
        };
        self.run(async {
            timeout(PHONE_PATIENCE, polls)
                .await
                .map_err(|_| Failure::refused("the phone has not answered"))?
        })
    }

    /// It is an outage only if no node is ready. A single check can be made to take long: by not answering a phone that the
    /// server waits for.
    async fn undecided(&self, problem: String) -> Failure {
        let clients = self.options.urls.chunks(1).filter_map(|url| client(self.options, url).ok());
        let mut probes: JoinSet<_> =
            clients.map(|node| async move { timeout(PATIENCE, node.readyz()).await }).collect();
        while let Some(probe) = probes.join_next().await {
            if matches!(probe, Ok(Ok(nodes)) if nodes.iter().any(|node| node.healthy)) {
                return Failure::Refused(problem);
            }
        }
        Failure::Unavailable(problem)
    }

    fn request(&self, pass: &Secret, transaction: Option<&str>) -> Result<Request, Failure> {
        let mut key = [0; 16];
        getrandom::fill(&mut key).map_err(|_| Failure::refused("the system has no random bytes"))?;
        Ok(Request(CheckRequest {
            realm: self.options.realm.clone(),
            resolver: self.options.resolver.clone(),
            transaction_id: transaction.map(str::to_owned),
            idempotency_key: Some(format!("{:032x}", u128::from_le_bytes(key))),
            extra: self.station.iter().map(|host| ("calling_station_id".to_owned(), host.clone())).collect(),
            ..CheckRequest::user(self.user, pass.expose())
        }))
    }

    fn run<T>(&self, work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
        self.runtime.as_ref().ok_or_else(|| Failure::refused("the login is over"))?.block_on(work)
    }
}

impl Drop for Cluster<'_> {
    /// Does not wait for a name server that is silent.
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// Wipes its copy of the password.
struct Request(CheckRequest);

impl Drop for Request {
    fn drop(&mut self) {
        self.0.pass.zeroize();
    }
}

/// Whether asking again may help. Load balancers say 502 and 504 for a node that has just died.
fn is_passing(error: &ClientError) -> bool {
    error.outcome_is_unknown() || matches!(error, ClientError::Status { code: 502 | 504 })
}

/// An error and its first cause.
fn told(error: &dyn Error) -> String {
    match std::iter::successors(error.source(), |&cause| cause.source()).last() {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    }
}

fn client(options: &Options, urls: &[String]) -> Result<Client, Failure> {
    let mut builder = ClientBuilder::default()
        .urls(urls)
        .url_choice(UrlChoice::Pinned)
        .connect_timeout(PATIENCE)
        .timeout(options.timeout)
        .insecure(options.takes_any_certificate)
        .any_host_name(options.takes_any_name);
    if let Some(pem) = authorities(options)? {
        builder = builder.ca_certificate_pem(pem);
    }
    builder.build().map_err(|error| Failure::Misconfigured(told(&error)))
}

/// Those of the options, or else those of the system; `None` leaves the public ones.
fn authorities(options: &Options) -> Result<Option<Vec<u8>>, Failure> {
    if options.ca_file.is_none() && options.ca_folder.is_none() {
        return Ok(SYSTEM_CAS.iter().find_map(|path| fs::read(path).ok()));
    }
    let unreadable =
        |path: &Path, error| Failure::Misconfigured(format!("cannot read {}: {error}", path.display()));
    let mut files: Vec<PathBuf> = options.ca_file.iter().cloned().collect();
    if let Some(folder) = &options.ca_folder {
        let entries = fs::read_dir(folder).map_err(|error| unreadable(folder, error))?;
        files.extend(entries.flatten().map(|entry| entry.path()).filter(|path| path.is_file()));
    }
    let texts: Result<Vec<_>, _> =
        files.iter().map(|path| fs::read(path).map_err(|error| unreadable(path, error))).collect();
    Ok(Some(texts?.join(&b'\n')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_request_names_the_remote_host_if_there_is_one() {
        let options = Options::read(["url=http://127.0.0.1:1"].into_iter()).ok().unwrap();
        let (long, cut) = ("ü".repeat(200), "ü".repeat(126));
        for (host, sent) in [
            (Some("198.51.100.7"), Some("198.51.100.7")),
            (Some(&long), Some(&cut)),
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
