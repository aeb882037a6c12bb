//! `tessera dev`: run a cluster of real server processes on this machine.
//!
//! One directory holds the keys, certificates, configuration files, data and logs. A restart with the same
//! directory keeps the data.

mod data_dir;
mod demo;
mod demo_company;
mod demo_directory;
mod demo_intranet;
mod process;

use rustix::process::{Pid, Signal, kill_process};
use tessera_client::Method;
use tokio::runtime::Builder;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, sleep, timeout};

use self::data_dir::{ADMIN, DEFAULT_PATH, DevDir, Options};
use self::process::Children;
use super::connection;
use crate::command::prelude::*;

/// How long the cluster may take to become ready.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
const DEMO_ATTEMPTS: usize = 5;
/// Pause between readiness checks.
const READY_POLL_INTERVAL: Duration = Duration::from_millis(40);
/// Timeout for the final readiness check when a signal arrives during startup.
const FINAL_CHECK_TIMEOUT: Duration = Duration::from_secs(1);
const EXIT_TIMEOUT: Duration = Duration::from_secs(60);
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(5);

#[derive(Args, Debug)]
#[command(
    args_conflicts_with_subcommands = true,
    after_help = "Examples:\n  tessera dev\n  tessera dev --nodes 3 --data-dir /tmp/otp --admin-password my-password\n\nAdditional \
        nodes use consecutive ports. If a node exits, the command to restart it is printed. Ctrl-C stops \
        all nodes; their data is kept for the next `tessera dev`.\n\nA new development cluster has no policies, and \
        its application `linotp` admits LinOTP's clients on this machine without a key.\n\nThe data directory contains \
        cluster.json, with process IDs, URLs and administrator credentials, each node's log in \
        node-<i>/node.log, and env, which you can `source` to use `tessera` as the administrator.\n\nOf the node configuration variables, only TESSERA_HTTP_COMPATIBILITY, \
        TESSERA_HTTP_DISABLED_CONTROLLERS and TESSERA_CLUSTER_COMMIT_TIMEOUT_MS are passed on to the nodes."
)]
pub(crate) struct Dev {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    options: Options,
    /// Do not create the demo realms, users, groups, tokens, applications and helpdesk account
    ///
    /// Every demo user has the password `demo` and the PIN 1234. The demo portal asks for no second factor.
    #[arg(long)]
    no_demo: bool,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Kill the leader of a running development cluster, as a crash would
    #[command(after_help = "Example:\n  tessera dev kill-leader")]
    KillLeader(KillLeader),
}

impl Dev {
    pub(super) fn run(self) -> anyhow::Result<()> {
        if let Some(Command::KillLeader(command)) = self.command {
            return connection::block_on(command.run());
        }
        let directory = DevDir::plan(self.options)?;
        directory.check_ports()?;
        let directory = directory.prepare()?;
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        runtime.block_on(run(directory, !self.no_demo))
    }
}

async fn run(mut directory: DevDir, with_demo: bool) -> anyhow::Result<()> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut children = Children::start(&directory)?;
    directory.write_cluster_file(&children.pids)?;
    directory.write_shell_environment(&std::env::current_exe()?)?;
    let result = tokio::select! {
        result = bring_up(&mut directory, &mut children, with_demo) => result.map(|()| true),
        _ = interrupt.recv() => handle_early_signal("interrupted", &directory, with_demo).await,
        _ = terminate.recv() => handle_early_signal("terminated", &directory, with_demo).await,
    };
    if matches!(result, Ok(true)) {
        loop {
            tokio::select! {
                Some(exited) = children.exits.recv() => output::note(&exited),
                _ = interrupt.recv() => break,
                _ = terminate.recv() => break,
            }
        }
    }
    output::note("stopping");
    children.stop().await;
    result.map(drop)
}

/// Handles a signal during startup. Returns `Ok(false)` if startup had in fact finished, and an error
/// otherwise.
async fn handle_early_signal(cause: &str, directory: &DevDir, with_demo: bool) -> anyhow::Result<bool> {
    let client = Client::builder().urls(directory.urls()).build()?;
    let nodes = timeout(FINAL_CHECK_TIMEOUT, client.readyz()).await.unwrap_or_default();
    let is_ready = !nodes.is_empty() && nodes.iter().all(|node| node.healthy);
    anyhow::ensure!(is_ready && !with_demo, "{cause} before the cluster was ready");
    Ok(false)
}

/// Waits until every node is ready, creates the demo data, and prints usage instructions.
async fn bring_up(directory: &mut DevDir, children: &mut Children, with_demo: bool) -> anyhow::Result<()> {
    let client = Client::builder().urls(directory.urls()).build()?;
    wait_until_ready(&client, directory, children).await?;
    let demo = if with_demo {
        Some(set_up_demo(&client, directory).await.context("failed to create the demo data")?)
    } else {
        None
    };
    let intranet = match directory.demo_seeds().filter(|_| with_demo) {
        Some(seeds) => {
            lead_from_last_node(&client, directory).await;
            Some(demo_intranet::start(demo_company::public_url(directory), &seeds.totp_seed).await?)
        }
        None => None,
    };
    output::line(&format!("Tessera {} is ready.", env!("CARGO_PKG_VERSION")));
    for (id, url) in (1..).zip(directory.urls()) {
        output::line(&format!("  node {id}: {url}"));
    }
    let radius: Vec<String> =
        directory.node_ids().filter_map(|id| directory.node(id).radius_address).collect();
    if !radius.is_empty() {
        output::line(&format!("  RADIUS: {}", radius.join(", ")));
    }
    output::line(&format!("  administrator: {ADMIN}, password: {}", directory.admin_password()));
    output::line("Open any of these addresses in a browser to administer the cluster.");
    output::line(&format!(
        "To use `tessera` in another terminal: source {}",
        directory.quoted_environment_file()
    ));
    let user = if demo.is_some() { " (alice, password: demo)" } else { "" };
    output::line(&format!("Users sign in at {}/selfservice/{user}", demo_company::public_url(directory)));
    if let Some(demo) = demo {
        for line in demo::company_lines(directory) {
            output::line(&line);
        }
        intranet.iter().for_each(|url| output::line(&format!("  sign in to a web application at {url}")));
        output::line("The README shows a login at an application, and a failover.");
        output::line(
            "Or log in as a LinOTP client does, with alice's PIN 1234 plus an OTP, then replay the OTP:",
        );
        for line in demo.curl_lines(directory) {
            output::line(&format!("  {line}"));
        }
        output::line("Get her next OTP, for example to log in after killing a node:");
        output::line(&format!("  {}", demo.next));
    }
    output::line("Ctrl-C stops all nodes.");
    Ok(())
}

/// The demo's links go to the first node, and should survive when the leader is killed.
async fn lead_from_last_node(client: &Client, directory: &DevDir) {
    let last = directory.node_ids().end().to_string();
    if let Err(error) = client.call(Method::Post, "/cluster/transfer", &[("node", last.as_str())]).await {
        output::note(&format!("failed to make node {last} the leader: {error}"));
    }
}

/// Creates the demo data, starting over if a request times out, which can happen on a busy machine. Every step is safe
/// to repeat.
async fn set_up_demo(client: &Client, directory: &mut DevDir) -> anyhow::Result<demo::ExampleLogin> {
    for _ in 1..DEMO_ATTEMPTS {
        match demo::set_up(client, directory).await {
            Err(error) if error.downcast_ref().is_some_and(ClientError::outcome_is_unknown) => {
                output::note(&format!("failed to create the demo data, retrying: {error}"));
            }
            result => return result,
        }
    }
    demo::set_up(client, directory).await
}

async fn wait_until_ready(
    client: &Client,
    directory: &DevDir,
    children: &mut Children,
) -> anyhow::Result<()> {
    let deadline = Instant::now() + READY_TIMEOUT;
    loop {
        let nodes = client.readyz().await;
        if nodes.iter().all(|node| node.healthy) {
            return Ok(());
        }
        if let Ok(exited) = children.exits.try_recv() {
            anyhow::bail!("{exited}");
        }
        if Instant::now() > deadline {
            let waiting: Vec<String> = nodes
                .iter()
                .filter(|node| !node.healthy)
                .map(|node| format!("{} ({})", node.url, node.message))
                .collect();
            anyhow::bail!(
                "timed out waiting for {}; see the logs in {}",
                waiting.join(", "),
                directory.path().display()
            );
        }
        sleep(READY_POLL_INTERVAL).await;
    }
}

#[derive(Args, Debug)]
struct KillLeader {
    /// Directory of the running development cluster
    #[arg(long, value_name = "DIR", default_value = DEFAULT_PATH)]
    data_dir: PathBuf,
}

impl KillLeader {
    async fn run(self) -> anyhow::Result<()> {
        let directory = DevDir::open(&self.data_dir)?;
        let client = Client::builder().urls(directory.urls()).build()?;
        client.login(ADMIN, directory.admin_password()).await?;
        let leader = client.cluster_status().await?.leader.context("the cluster has no leader")?;
        let file = directory.node(leader.try_into()?).pid_file;
        let pid = std::fs::read_to_string(&file).ok().and_then(|text| Pid::from_raw(text.parse().ok()?));
        let pid = pid.with_context(|| format!("node {leader} leads, but `tessera dev` did not start it"))?;
        kill_process(pid, Signal::KILL).with_context(|| format!("failed to kill node {leader}"))?;
        // Until the process is gone, its port still accepts the next command's connection.
        let exited = async {
            while file.exists() {
                sleep(EXIT_POLL_INTERVAL).await;
            }
        };
        timeout(EXIT_TIMEOUT, exited).await.with_context(|| format!("node {leader} did not exit"))?;
        output::line(&format!("killed node {leader}, the leader"));
        Ok(())
    }
}
