//! The bootstrap marker is a Kubernetes `ConfigMap` that records the existence of a cluster. It survives even if all
//! volumes are lost.
//!
//! A machine without data cannot distinguish a first start from total data loss, and would bootstrap an empty cluster
//! that looks healthy. The bootstrapping machine (the founder) therefore creates the marker first. Kubernetes rejects
//! duplicate objects, so only one machine succeeds.
//!
//! The marker is created before the cluster, because a cluster must never exist without one. To survive a crash between
//! the two steps, the marker holds a random nonce that is also stored next to the founder's data directory. Only the
//! pod with that volume may resume the bootstrap, however often it restarts. Once the volume holds a member's data, the
//! nonce is deleted and no machine can bootstrap again. If the volume is lost between the two steps, an operator has to
//! delete the marker. The error message explains how. This is safe, because no data exists yet at that point.

use reqwest::redirect::Policy;
use reqwest::{Method, StatusCode};
use tessera_node::keys::secret_file;
use tokio::time::Instant;

use crate::command::prelude::*;
use crate::{exit, private_file};

/// The directory with the pod's service account credentials.
const SERVICE_ACCOUNT_DIR: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
/// Request timeout. It is short so that an API server outage does not delay a node's restart.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// How long to retry an unresponsive API server before bootstrapping without the marker.
const API_RETRY_TIMEOUT: Duration = Duration::from_secs(30);
/// How long to wait before rechecking a marker that belongs to another machine.
const RECHECK_INTERVAL: Duration = Duration::from_secs(10);
/// The `ConfigMap` key that holds the bootstrap nonce. The pod manifest exposes it as an environment variable.
const FOUNDER_KEY: &str = "founder";
const NONCE_BYTES_MAX: u64 = 64;
/// A dummy `cluster.join` entry that matches no machine. Only the first machine in that list may bootstrap, so the
/// dummy entry prevents a second bootstrap even if the marker is only visible through environment variables.
const PLACEHOLDER_PEER: &str = "the-former-cluster.invalid:7580";

/// Returns the error and recovery instructions shown when the marker exists but its cluster is unreachable.
pub(super) fn recovery_message(marker: Option<&str>) -> String {
    let name = marker.unwrap_or("used as the bootstrap marker");
    format!(
        "a cluster already exists but none of its members is reachable; refusing to bootstrap a second \
         one. Start the members with their volumes, or restore a backup. To start over with no data, delete \
         the ConfigMap {name} and these pods"
    )
}

/// Returns true if the `cluster.join` list came from a bootstrap marker.
pub(super) fn is_from_marker(join: &[String]) -> bool {
    join.iter().any(|peer| peer == PLACEHOLDER_PEER)
}

/// This machine's view of the cluster's bootstrap marker.
pub(super) struct Marker {
    name: String,
    /// The file that stores this machine's nonce.
    nonce_file: PathBuf,
    /// The API client, or the reason why none is available.
    api: Result<KubernetesApi, String>,
    /// The bootstrap nonce read from the environment. Set only if the marker existed when this process started.
    known_founder: Option<String>,
    first_attempt_at: Option<Instant>,
    /// Whether the marker existed according to the last response.
    exists: bool,
    /// When the marker was last found to belong to another machine.
    conflict_seen_at: Option<Instant>,
}

/// A failed Kubernetes API request.
#[derive(Debug, PartialEq, Eq)]
enum ApiError {
    /// Retrying will not help.
    Permanent(String),
    /// A retry may succeed.
    Transient(String),
}

impl Marker {
    /// Creates a handle for the marker `name`. `nonce_file` must be on the same volume as the data directory.
    pub(super) fn new(name: &str, nonce_file: PathBuf) -> Self {
        let api = KubernetesApi::in_cluster().map_err(|error| exit::explain_error(&error));
        Self { known_founder: std::env::var(FOUNDER_KEY).ok(), ..Self::with_api(name, nonce_file, api) }
    }

    fn with_api(name: &str, nonce_file: PathBuf, api: Result<KubernetesApi, String>) -> Self {
        let name = name.to_owned();
        Self {
            name,
            nonce_file,
            api,
            known_founder: None,
            first_attempt_at: None,
            exists: false,
            conflict_seen_at: None,
        }
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// Claims the right to bootstrap the cluster by creating the marker. If the marker cannot be created and no
    /// existing marker has been found, the bootstrap proceeds without a marker, as it does outside Kubernetes.
    ///
    /// # Errors
    /// Returns the reason if a cluster may already exist.
    pub(super) async fn claim(&mut self) -> Result<(), String> {
        if self.conflict_seen_at.is_some_and(|seen| seen.elapsed() < RECHECK_INTERVAL) {
            return Err(recovery_message(Some(&self.name)));
        }
        let started = *self.first_attempt_at.get_or_insert_with(Instant::now);
        let nonce = self.own_nonce().map_err(|error| exit::explain_error(&error))?;
        if self.known_founder.as_ref().is_some_and(|founder| *founder != nonce) {
            return Err(recovery_message(Some(&self.name)));
        }
        let created = self.create(FOUNDER_KEY, &nonce).await;
        if created == Ok(true) {
            return Ok(());
        }
        // Read the marker, because a failure to create it (an exceeded quota, for example) does not reveal whether it
        // exists.
        let found = self.read().await;
        if found.is_err() && self.known_founder.is_some() {
            return Ok(());
        }
        match &found {
            Ok(marker) => self.exists = marker.is_some(),
            Err(_) => self.exists |= created.is_ok(),
        }
        let problem = match (created, found) {
            (_, Ok(Some(marker))) if text_at(&marker, "/data/founder") == Some(&nonce) => return Ok(()),
            (_, Ok(Some(_))) | (Ok(_), Err(ApiError::Permanent(_))) => {
                self.conflict_seen_at = Some(Instant::now());
                return Err(recovery_message(Some(&self.name)));
            }
            (Ok(_), Ok(None)) => return Err(format!("the ConfigMap {} was deleted concurrently", self.name)),
            (Ok(_), Err(ApiError::Transient(problem))) => return Err(problem),
            (Err(_), _) if self.exists => return Err(recovery_message(Some(&self.name))),
            (Err(ApiError::Permanent(problem)), Ok(None) | Err(ApiError::Permanent(_))) => problem,
            // Keep retrying until the timeout, because the Kubernetes API server may recover.
            (Err(ApiError::Permanent(problem) | ApiError::Transient(problem)), _)
                if started.elapsed() < API_RETRY_TIMEOUT =>
            {
                return Err(problem);
            }
            (Err(ApiError::Permanent(problem) | ApiError::Transient(problem)), _) => problem,
        };
        output::note(&format!(
            "bootstrapping without the ConfigMap {}, which guards against creating an empty cluster if \
             volumes are lost: {problem}. Create it manually: kubectl create configmap {} \
             --from-literal=TESSERA_CLUSTER_JOIN={PLACEHOLDER_PEER}",
            self.name, self.name
        ));
        Ok(())
    }

    /// Creates the marker for an existing cluster if it is missing. A failure is reported but not fatal, as this runs
    /// again on the next start.
    pub(super) async fn ensure_exists(&self) {
        // Do not warn if the pod has no service account: that is a deliberate configuration.
        if self.api.is_err() {
            return;
        }
        if let Err(ApiError::Permanent(problem) | ApiError::Transient(problem)) =
            self.create("TESSERA_CLUSTER_JOIN", PLACEHOLDER_PEER).await
        {
            output::note(&format!("failed to create the ConfigMap {}: {problem}", self.name));
        }
    }

    /// Deletes the nonce, so that this machine can never resume a bootstrap.
    pub(super) fn delete_nonce(&self) -> anyhow::Result<()> {
        private_file::remove(&self.nonce_file)
            .with_context(|| format!("cannot remove {}", self.nonce_file.display()))
    }

    fn own_nonce(&self) -> anyhow::Result<String> {
        match secret_file::read_secret(&self.nonce_file, NONCE_BYTES_MAX) {
            Ok(nonce) => Ok(String::from_utf8_lossy(&nonce).into_owned()),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                let nonce = uuid::Uuid::new_v4().to_string();
                secret_file::replace_secret(&self.nonce_file, nonce.as_bytes())?;
                Ok(nonce)
            }
            Err(error) => Err(error.into()),
        }
    }

    fn api(&self) -> Result<&KubernetesApi, ApiError> {
        self.api.as_ref().map_err(|problem| ApiError::Permanent(problem.clone()))
    }

    /// Creates the `ConfigMap`. Returns `false` if it already exists.
    async fn create(&self, key: &str, value: &str) -> Result<bool, ApiError> {
        let object = json!({
            "apiVersion": "v1",
            "kind": "ConfigMap",
            // No labels: GitOps tools delete objects that have a release's labels but are not in its manifests.
            "metadata": { "name": self.name },
            "data": { key: value },
        });
        let (status, reply) = self.api()?.send(Method::POST, None, Some(&object)).await?;
        match status {
            status if status.is_success() => Ok(true),
            // Check the reason too, because quota conflicts also return 409.
            StatusCode::CONFLICT if text_at(&reply, "/reason") == Some("AlreadyExists") => Ok(false),
            _ => Err(api_error(status, &reply)),
        }
    }

    /// Fetches the `ConfigMap`, if it exists. It has no nonce if it was created manually or after the
    /// bootstrap.
    async fn read(&self) -> Result<Option<Value>, ApiError> {
        let (status, reply) = self.api()?.send(Method::GET, Some(&self.name), None).await?;
        match status {
            StatusCode::OK => Ok(Some(reply)),
            // Check the reason too, because a proxy could also return 404.
            StatusCode::NOT_FOUND if text_at(&reply, "/reason") == Some("NotFound") => Ok(None),
            _ => Err(api_error(status, &reply)),
        }
    }
}

fn text_at<'a>(reply: &'a Value, pointer: &str) -> Option<&'a str> {
    reply.pointer(pointer)?.as_str()
}

fn api_error(status: StatusCode, reply: &Value) -> ApiError {
    let text =
        format!("the Kubernetes API returned {status}: {}", text_at(reply, "/message").unwrap_or_default());
    if status == StatusCode::FORBIDDEN { ApiError::Permanent(text) } else { ApiError::Transient(text) }
}

/// A client for the `ConfigMaps` in the pod's namespace.
struct KubernetesApi {
    http: reqwest::Client,
    url: String,
    /// The service account token file. It is read for each request because Kubernetes rotates the token.
    token: PathBuf,
}

impl KubernetesApi {
    fn in_cluster() -> anyhow::Result<Self> {
        let env_var = |name: &str| std::env::var(name).context("not running in a Kubernetes pod");
        let (host, port) = (env_var("KUBERNETES_SERVICE_HOST")?, env_var("KUBERNETES_SERVICE_PORT")?);
        let host = if host.contains(':') { format!("[{host}]") } else { host };
        Self::new(&format!("https://{host}:{port}"), Path::new(SERVICE_ACCOUNT_DIR))
    }

    fn new(server: &str, account: &Path) -> anyhow::Result<Self> {
        let read = |name: &str| {
            let path = account.join(name);
            crate::command::prompt::read_text(path)
        };
        let (ca, namespace) = (read("ca.crt")?, read("namespace")?);
        let http = reqwest::Client::builder()
            .tls_backend_preconfigured(tessera_client::tls_config(Some(ca.as_bytes()), false)?)
            .timeout(REQUEST_TIMEOUT)
            .no_proxy()
            .redirect(Policy::none())
            .build()?;
        let url = format!("{server}/api/v1/namespaces/{}/configmaps", namespace.trim());
        Ok(Self { http, url, token: account.join("token") })
    }

    /// Sends a request and returns the response's status and body.
    async fn send(
        &self,
        method: Method,
        name: Option<&str>,
        object: Option<&Value>,
    ) -> Result<(StatusCode, Value), ApiError> {
        let failed = |error: anyhow::Error| ApiError::Transient(exit::explain_error(&error));
        let token = crate::command::prompt::read_text(&self.token)
            .with_context(|| format!("cannot read {}", self.token.display()))
            .map_err(failed)?;
        let url = name.map_or_else(|| self.url.clone(), |name| format!("{}/{name}", self.url));
        let mut request = self.http.request(method, url).bearer_auth(token.trim());
        if let Some(object) = object {
            request = request.header("Content-Type", "application/json").body(object.to_string());
        }
        let unreachable = |error: reqwest::Error| {
            failed(anyhow::Error::new(error).context("request to the Kubernetes API failed"))
        };
        let reply = request.send().await.map_err(unreachable)?;
        let status = reply.status();
        let body = reply.bytes().await.map_err(unreachable)?;
        // A response that is not JSON comes from a proxy; only its status matters.
        Ok((status, serde_json::from_slice(&body).unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader, Read as _, Write as _};
    use std::net::TcpListener;
    use std::sync::{Arc, Mutex};

    use super::*;

    /// A mock API server for the `ConfigMaps` of one namespace.
    struct MockApiServer {
        url: String,
        stored: Arc<Mutex<Option<Value>>>,
        /// Injected faults: the status to return for each HTTP method.
        injected_faults: Arc<Mutex<Vec<(&'static str, u16)>>>,
    }

    impl MockApiServer {
        fn start() -> Self {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            let url = format!("http://{}", listener.local_addr().unwrap());
            let stored = Arc::new(Mutex::new(None));
            let fault = Arc::new(Mutex::new(Vec::new()));
            let (objects, faults) = (stored.clone(), fault.clone());
            std::thread::spawn(move || {
                for stream in listener.incoming() {
                    let mut stream = BufReader::new(stream.unwrap());
                    let (mut line, mut length, mut token) = (String::new(), 0, false);
                    stream.read_line(&mut line).unwrap();
                    let mut header = String::new();
                    while stream.read_line(&mut header).unwrap() > 2 {
                        let lower = header.to_ascii_lowercase();
                        if let Some(value) = lower.strip_prefix("content-length:") {
                            length = value.trim().parse().unwrap();
                        }
                        token |= header.trim_end().ends_with("Bearer t0ken");
                        header.clear();
                    }
                    let mut body = vec![0; length];
                    stream.read_exact(&mut body).unwrap();
                    let mut stored = objects.lock().unwrap();
                    let path = line.split(' ').nth(1).unwrap();
                    let method = line.split(' ').next().unwrap();
                    let faults: Vec<(&str, u16)> = faults.lock().unwrap().clone();
                    let fault = faults.iter().find(|(broken, _)| *broken == method);
                    let (status, reply) = match (method, &*stored) {
                        _ if !token => (401, json!({ "reason": "Unauthorized" })),
                        _ if fault.is_some() => (fault.unwrap().1, json!({ "message": "not now" })),
                        ("POST", None) => {
                            assert_eq!(path, "/api/v1/namespaces/login/configmaps");
                            let object: Value = serde_json::from_slice(&body).unwrap();
                            *stored = Some(object.clone());
                            (201, object)
                        }
                        ("POST", Some(_)) => (409, json!({ "reason": "AlreadyExists" })),
                        (_, Some(object)) => {
                            assert_eq!(path, "/api/v1/namespaces/login/configmaps/otp-founded");
                            (200, object.clone())
                        }
                        (_, None) => (404, json!({ "reason": "NotFound" })),
                    };
                    let reply = reply.to_string();
                    let head = format!(
                        "HTTP/1.1 {status} x\r\nConnection: close\r\nContent-Length: {}\r\n\r\n",
                        reply.len()
                    );
                    stream.get_mut().write_all((head + &reply).as_bytes()).unwrap();
                }
            });
            Self { url, stored, injected_faults: fault }
        }

        /// Returns the marker as seen by a freshly started machine that uses the given volume.
        fn marker(&self, volume: &Path) -> Marker {
            let ca = tessera_node::certificates::new_ca("0f8b6d5e-3c1a-4b7e-9a51-7d6d2f2c1b10").unwrap();
            for (name, text) in [("ca.crt", &*ca.certificate_pem), ("namespace", "login"), ("token", "t0ken")]
            {
                std::fs::write(volume.join(name), text).unwrap();
            }
            let api = KubernetesApi::new(&self.url, volume).map_err(|error| exit::explain_error(&error));
            Marker::with_api("otp-founded", volume.join("number"), api)
        }
    }

    #[tokio::test]
    async fn only_one_volume_bootstraps_and_resumes_after_a_crash() {
        let server = MockApiServer::start();
        let (first, second) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        for _ in 0..2 {
            assert_eq!(server.marker(first.path()).claim().await, Ok(()));
        }
        let refused = server.marker(second.path()).claim().await.unwrap_err();
        assert!(refused.contains("a cluster already exists") && refused.contains("otp-founded"), "{refused}");
        // The nonce is deleted once the machine is a member. After that, an empty data directory means data loss, so
        // the claim must fail.
        server.marker(first.path()).delete_nonce().unwrap();
        assert_eq!(server.marker(first.path()).claim().await, Err(refused));
        // Simulate an operator deleting the marker to start over.
        *server.stored.lock().unwrap() = None;
        assert_eq!(server.marker(second.path()).claim().await, Ok(()));
    }

    #[tokio::test]
    async fn a_marker_added_to_an_existing_cluster_cannot_be_claimed() {
        let server = MockApiServer::start();
        let volume = tempfile::tempdir().unwrap();
        for _ in 0..2 {
            server.marker(volume.path()).ensure_exists().await;
        }
        let stored = server.stored.lock().unwrap().clone().unwrap();
        assert_eq!(stored["data"], json!({ "TESSERA_CLUSTER_JOIN": PLACEHOLDER_PEER }));
        assert!(server.marker(volume.path()).claim().await.is_err());
    }

    #[tokio::test]
    async fn bootstrap_proceeds_without_api_access() {
        let volume = tempfile::tempdir().unwrap();
        let server = MockApiServer::start();
        *server.injected_faults.lock().unwrap() = vec![("POST", 403), ("GET", 403)];
        assert_eq!(server.marker(volume.path()).claim().await, Ok(()));
        let mut without_api =
            Marker::with_api("otp-founded", volume.path().join("number"), Err("no account".to_owned()));
        assert_eq!(without_api.claim().await, Ok(()));
        // A temporarily failing API server is retried, but only until the timeout.
        for faults in
            [vec![("POST", 500), ("GET", 500)], vec![("POST", 403), ("GET", 429)], vec![("POST", 401)]]
        {
            *server.injected_faults.lock().unwrap() = faults;
            let mut marker = server.marker(volume.path());
            assert!(marker.claim().await.is_err());
            marker.first_attempt_at = Instant::now().checked_sub(API_RETRY_TIMEOUT);
            assert_eq!(marker.claim().await, Ok(()));
        }
    }

    #[tokio::test]
    async fn an_existing_marker_blocks_bootstrap_despite_api_errors() {
        let server = MockApiServer::start();
        let (first, second) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        assert_eq!(server.marker(first.path()).claim().await, Ok(()));
        for status in [401, 403, 429, 500] {
            *server.injected_faults.lock().unwrap() = vec![("POST", status)];
            let mut marker = server.marker(second.path());
            marker.first_attempt_at = Instant::now().checked_sub(API_RETRY_TIMEOUT);
            assert!(marker.claim().await.unwrap_err().contains("a cluster already exists"), "{status}");
            // Once the marker is known to exist, it blocks the bootstrap even if it can no longer be read.
            *server.injected_faults.lock().unwrap() = vec![("POST", status), ("GET", status)];
            marker.conflict_seen_at = None;
            assert!(marker.claim().await.is_err(), "{status}");
            // The marker does not block the machine that created it.
            *server.injected_faults.lock().unwrap() = vec![("POST", status)];
            assert_eq!(server.marker(first.path()).claim().await, Ok(()), "{status}");
        }
    }

    #[tokio::test]
    async fn a_marker_in_the_environment_is_honored_without_api_access() {
        let volume = tempfile::tempdir().unwrap();
        let nonce = volume.path().join("number");
        for (founder, may_bootstrap) in [("7c9e6679-7425-40de-944b-e07fc1f90ae7", false), ("own", true)] {
            let mut marker = Marker::with_api("otp-founded", nonce.clone(), Err("no account".to_owned()));
            let own = marker.own_nonce().unwrap();
            marker.known_founder = Some(if founder == "own" { own } else { founder.to_owned() });
            assert_eq!(marker.claim().await.is_ok(), may_bootstrap, "{founder}");
        }
    }
}
