//! A development cluster with tokens, for testing operator commands.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use rustix::process::Signal;
use tessera_client::{CheckRequest, Client, InitRequest, Secret, ShowRequest, Verdict};
use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;
use tessera_test_ports::free_ports;

pub(crate) use crate::dev::PASSWORD;
use crate::dev::{Dev, cluster_file, run, signal};
use crate::support::{WAIT_TIMEOUT, stderr, stdout};

pub(crate) const PIN: &str = "1234";
/// The seed of the test vectors in RFC 4226, 6238 and 6287: `12345678901234567890`.
pub(crate) const SEED: &str = "3132333435363738393031323334353637383930";
const CONCURRENCY: usize = 8;

type Environment = &'static [(&'static str, &'static str)];

/// A development cluster that can be stopped and restarted from its data directory.
pub(crate) struct DevCluster {
    pub(crate) directory: PathBuf,
    pub(crate) urls: Vec<String>,
    home: PathBuf,
    options: Vec<String>,
    environment: Environment,
    dev: Option<Dev>,
    /// Whether commands share one session. Hashing the password costs ten times as much as most of them.
    has_session: bool,
}

impl DevCluster {
    /// Starts a cluster of `nodes` nodes in a new directory.
    pub(crate) fn start(temp: &Path, name: &str, nodes: u16) -> Self {
        Self::start_with(temp, name, nodes, &[])
    }

    pub(crate) fn start_with(temp: &Path, name: &str, nodes: u16, environment: Environment) -> Self {
        let (http, cluster) = (free_ports(nodes), free_ports(nodes));
        let options = [
            ("--nodes", nodes.to_string()),
            ("--http-port", http.to_string()),
            ("--cluster-port", cluster.to_string()),
            ("--admin-password", PASSWORD.to_owned()),
        ];
        let mut options: Vec<String> =
            options.into_iter().flat_map(|(name, value)| [name.to_owned(), value]).collect();
        options.push("--no-demo".to_owned());
        let urls = (http..http + nodes).map(|port| format!("http://127.0.0.1:{port}")).collect();
        let home = temp.join(format!("{name}-home"));
        let mut env = Self {
            directory: temp.join(name),
            urls,
            home,
            options,
            environment,
            dev: None,
            has_session: false,
        };
        env.resume();
        env.run_ok(&["login"]);
        env.has_session = true;
        env
    }

    /// Starts the cluster with its existing data.
    pub(crate) fn resume(&mut self) {
        let options: Vec<&str> = self.options.iter().map(String::as_str).collect();
        let mut dev = Dev::start_with(&self.directory, &options, self.environment);
        dev.wait_until_ready();
        self.dev = Some(dev);
    }

    pub(crate) fn stop(&mut self) {
        self.dev.take().unwrap().stop();
        // A restore or recovery of the stopped nodes ends it.
        self.has_session = false;
    }

    /// The cluster's latest term, which changes with every election.
    pub(crate) fn term(&self) -> u64 {
        let status = self.run_for_json(&["cluster", "status"]);
        let nodes = status["nodes"].as_array().unwrap();
        nodes.iter().filter_map(|node| node["term"].as_u64()).max().unwrap()
    }

    pub(crate) fn kill(&self, id: u64) {
        let file = cluster_file(&self.directory);
        let node = file["nodes"].as_array().unwrap().iter().find(|node| node["id"] == id).unwrap();
        signal(Signal::KILL, node["pid"].as_u64().unwrap().try_into().unwrap());
    }

    pub(crate) fn path(&self, name: &str) -> String {
        self.directory.join(name).to_str().unwrap().to_owned()
    }

    /// Runs a command as this cluster's administrator, expects success and returns the output.
    #[track_caller]
    pub(crate) fn run_ok(&self, arguments: &[&str]) -> String {
        let output = self.output(arguments);
        assert!(output.status.success(), "{arguments:?}: {}", stderr(&output));
        stdout(&output)
    }

    /// Like [`Self::run_ok`] with `--json`.
    #[track_caller]
    pub(crate) fn run_for_json(&self, arguments: &[&str]) -> serde_json::Value {
        serde_json::from_str(&self.run_ok(&[arguments, &["--json"]].concat())).unwrap()
    }

    /// Runs a command, expects it to fail and returns the error message.
    #[track_caller]
    pub(crate) fn run_expecting_failure(&self, arguments: &[&str]) -> String {
        let output = self.output(arguments);
        assert_eq!(output.status.code(), Some(1), "{arguments:?}: {}", stderr(&output));
        stderr(&output)
    }

    pub(crate) fn output(&self, arguments: &[&str]) -> std::process::Output {
        let urls = self.urls.join(",");
        let password: &[&str] =
            if self.has_session { &[] } else { &["--user", "admin", "--password", PASSWORD] };
        run(&[arguments, &["--url", &urls], password].concat(), &self.home)
    }

    /// Returns a logged-in client for all nodes.
    pub(crate) async fn client(&self) -> Client {
        let client = Client::builder().urls(self.urls.iter().cloned()).timeout(WAIT_TIMEOUT).build().unwrap();
        client.login("admin", PASSWORD).await.unwrap();
        client
    }
}

/// Returns the OTP that tokens created by [`enroll`] generate at `counter`.
pub(crate) fn otp(counter: usize) -> String {
    let hotp = Hotp::new(b"12345678901234567890", HashAlgorithm::Sha1, 6).unwrap();
    hotp.code(counter.try_into().unwrap()).as_str().to_owned()
}

pub(crate) fn serial(number: usize) -> String {
    format!("HOTP{number:05}")
}

/// Enrolls tokens with the RFC 4226 seed and [`PIN`].
pub(crate) async fn enroll(client: &Client, count: usize) {
    for_each_token(client, count, |client, number| async move {
        let request = InitRequest {
            token_type: "hmac".to_owned(),
            serial: Some(serial(number)),
            otpkey: Some(Secret::new(SEED)),
            pin: Some(Secret::new(PIN)),
            ..InitRequest::default()
        };
        let started = Instant::now();
        // Retrying is safe, because enrolling the same token again is harmless.
        while let Err(error) = client.init_token(&request).await {
            assert!(
                error.outcome_is_unknown() && started.elapsed() < WAIT_TIMEOUT,
                "{}: {error}",
                serial(number)
            );
        }
    })
    .await;
}

/// Runs `work` for each number below `count`, several at a time.
pub(crate) async fn for_each_token<F>(
    client: &Client,
    count: usize,
    work: impl Fn(Client, usize) -> F + Send + Sync + Clone + 'static,
) where
    F: Future<Output = ()> + Send,
{
    let mut tasks = tokio::task::JoinSet::new();
    for task in 0..CONCURRENCY {
        let (client, work) = (client.clone(), work.clone());
        tasks.spawn(async move {
            for number in (task..count).step_by(CONCURRENCY) {
                work(client.clone(), number).await;
            }
        });
    }
    while let Some(result) = tasks.join_next().await {
        result.unwrap();
    }
}

/// Number of logins that received no response.
pub(crate) static UNANSWERED_LOGINS: AtomicUsize = AtomicUsize::new(0);

/// Returns true if the OTP for `counter` is accepted. If a leader change leaves the outcome unknown, as
/// happens on a busy machine, the result is inferred from the token's counter.
pub(crate) async fn try_login(client: &Client, number: usize, counter: usize) -> bool {
    let pass = format!("{PIN}{}", otp(counter));
    let started = Instant::now();
    loop {
        match client.check_s(&CheckRequest::serial(serial(number), pass.as_str())).await {
            Ok(Verdict::Accepted { .. }) => return true,
            Ok(Verdict::Rejected { .. }) => return false,
            Err(error) if error.outcome_is_unknown() && started.elapsed() < WAIT_TIMEOUT => {
                UNANSWERED_LOGINS.fetch_add(1, Ordering::Relaxed);
                if next_counter(client, number).await == Some(counter + 1) {
                    return true;
                }
            }
            other => panic!("token {number}, counter {counter}: {other:?}"),
        }
    }
}

async fn next_counter(client: &Client, number: usize) -> Option<usize> {
    let request = ShowRequest { serial: Some(serial(number)), ..ShowRequest::default() };
    let page = client.show_tokens(&request).await.ok()?;
    usize::try_from(page.rows.first()?.next_counter).ok()
}

#[track_caller]
pub(crate) fn wait_until(description: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "timed out after {WAIT_TIMEOUT:?}: {description}");
        std::thread::park_timeout(Duration::from_millis(200));
    }
}
