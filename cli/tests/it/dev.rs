//! End-to-end tests of `tessera dev`, using real processes and connections.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Output, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tessera_test_ports::free_ports;

use crate::dev_cluster::wait_until;
use crate::support::{TIMEOUT_ARG, WAIT_TIMEOUT, stderr, stdout, tessera};
use crate::tools::require_program;

pub(crate) const PASSWORD: &str = "geheim geheim";

pub(crate) fn command(directory: &Path, args: &[&str]) -> Command {
    tessera(&[&["dev", "--data-dir", directory.to_str().unwrap()], args].concat())
}

/// Creates the files of a cluster without starting it.
///
/// To make `tessera dev` write its files and then exit, this puts a directory where the first node's log file should be.
pub(crate) fn generate_node_files(directory: &Path, args: &[&str]) {
    let log = directory.join("node-1/node.log");
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&log).unwrap();
    let output = command(directory, args).output().unwrap();
    assert!(directory.join("dev.json").exists(), "{}", stderr(&output));
    std::fs::remove_dir(log).unwrap();
}

/// A running `tessera dev`, killed when dropped.
pub(crate) struct Dev {
    child: Child,
    lines: std::io::Lines<BufReader<ChildStdout>>,
}

impl Dev {
    pub(crate) fn start(directory: &Path, args: &[&str]) -> Self {
        Self::start_with(directory, args, &[])
    }

    /// Starts one node on free ports and waits until it is ready. Returns it with its HTTP port.
    pub(crate) fn serve(directory: &Path, args: &[&str], environment: &[(&str, &str)]) -> (Self, u16) {
        let port = free_ports(2);
        let (http, cluster) = (port.to_string(), (port + 1).to_string());
        let options = ["--http-port", &http, "--cluster-port", &cluster, "--admin-password", PASSWORD];
        let mut dev = Self::start_with(directory, &[args, &options].concat(), environment);
        dev.wait_until_ready();
        (dev, port)
    }

    /// Starts the cluster with extra environment variables.
    pub(crate) fn start_with(directory: &Path, args: &[&str], environment: &[(&str, &str)]) -> Self {
        let mut command = command(directory, args);
        command.envs(environment.iter().copied());
        Self::spawn(command)
    }

    /// Spawns a command that runs `tessera dev`, possibly through a wrapper.
    pub(crate) fn spawn(mut command: Command) -> Self {
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        Self { child, lines }
    }

    /// Waits for the startup banner and returns its lines.
    pub(crate) fn wait_until_ready(&mut self) -> Vec<String> {
        let mut banner = Vec::new();
        for line in self.lines.by_ref() {
            let line = line.unwrap();
            let last = line.starts_with("Ctrl-C");
            banner.push(line);
            if last {
                return banner;
            }
        }
        panic!("`tessera dev` exited during startup: {banner:?}");
    }

    pub(crate) fn stop(mut self) {
        signal(Signal::TERM, self.child.id());
        wait_until("the cluster stops", || self.child.try_wait().unwrap().is_some());
        let status = self.child.wait().unwrap();
        assert!(status.success(), "{status}");
    }
}

impl Drop for Dev {
    fn drop(&mut self) {
        // The nodes exit when their parent process does.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub(crate) fn cluster_file(directory: &Path) -> Value {
    serde_json::from_slice(&std::fs::read(directory.join("cluster.json")).unwrap()).unwrap()
}

pub(crate) fn signal(signal: Signal, pid: u32) {
    kill_process(Pid::from_raw(pid.try_into().unwrap()).unwrap(), signal).unwrap();
}

/// Treats zombies as dead, because a container may never reap them.
fn is_alive(pid: u64) -> bool {
    std::fs::read_to_string(format!("/proc/{pid}/status")).is_ok_and(|status| !status.contains("State:\tZ"))
}

fn run_in_shell(line: &str) -> Value {
    let output = Command::new("/bin/sh").args(["-c", line]).output().unwrap();
    let text = stdout(&output);
    serde_json::from_str(&text).unwrap_or_else(|_| panic!("{line}\n{text}{}", stderr(&output)))
}

pub(crate) fn json(arguments: &[&str], home: &Path) -> Value {
    let output = run(arguments, home);
    assert!(output.status.success(), "{arguments:?}: {}", stderr(&output));
    serde_json::from_str(&stdout(&output)).unwrap()
}

pub(crate) fn run(arguments: &[&str], home: &Path) -> Output {
    tessera(arguments).arg(TIMEOUT_ARG).env("XDG_STATE_HOME", home).output().unwrap()
}

fn curl_lines(banner: &[String]) -> Vec<&str> {
    banner.iter().map(|line| line.trim()).filter(|line| line.starts_with("curl ")).collect()
}

#[test]
#[ignore = "servers: needs curl"]
fn the_printed_curl_commands_work() {
    require_program("curl", &["--version"]);
    let temp = tempfile::tempdir().unwrap();
    let mut dev = Dev::start(
        temp.path(),
        &["--http-port", &free_ports(1).to_string(), "--cluster-port", &free_ports(1).to_string()],
    );
    let banner = dev.wait_until_ready();
    let curl = curl_lines(&banner);
    assert_eq!(run_in_shell(curl[0])["result"]["value"], true, "the first login");
    assert_eq!(run_in_shell(curl[1])["result"]["value"], false, "the replay");
    dev.stop();
}

#[test]
fn a_single_node_cluster_serves_stops_and_restarts() {
    let temp = tempfile::tempdir().unwrap();
    let (directory, home) = (temp.path().join("cluster"), temp.path().join("home"));
    let (http, cluster) = (free_ports(1).to_string(), free_ports(1).to_string());
    let url = format!("http://127.0.0.1:{http}");
    let options = ["--http-port", &http, "--cluster-port", &cluster, "--admin-password", PASSWORD];
    // Start `tessera dev` as a user would: in a new directory, with the default timeouts.
    let mut dev = Dev::spawn(command(&directory, &options));
    let banner = dev.wait_until_ready();
    assert!(banner.iter().any(|line| line.contains(&url)), "{banner:#?}");
    assert!(banner.iter().any(|line| line.contains(PASSWORD)), "{banner:#?}");

    let file = cluster_file(&directory);
    assert_eq!(file["nodes"][0]["http"], url);
    assert_eq!(file["admin"]["password"], PASSWORD);
    let pid = file["nodes"][0]["pid"].as_u64().unwrap();
    assert!(is_alive(pid));

    assert_eq!(curl_lines(&banner).len(), 2);
    assert!(banner.iter().any(|line| line.starts_with("  oathtool --hotp -c 1 ")), "{banner:#?}");
    run_admin_commands(&url, &home);
    check_demo_company(&banner, &url, &home);

    dev.stop();
    assert!(!is_alive(pid), "the node must exit with its parent");
    let mut dev = Dev::start(&directory, &["--no-demo"]);
    dev.wait_until_ready();
    let rows = json(
        &[
            "token",
            "list",
            "--serial",
            "DEMO-*",
            "--url",
            &url,
            "--user",
            "admin",
            "--password",
            PASSWORD,
            "--json",
        ],
        &home,
    );
    let serials: Vec<&str> =
        rows.as_array().unwrap().iter().map(|row| row["serial"].as_str().unwrap()).collect();
    assert_eq!(serials, ["DEMO-HOTP", "DEMO-TOTP"]);
    dev.stop();
}

/// A ready cluster stops cleanly even if `tessera dev` has not yet noticed that it is ready.
#[test]
fn a_ready_cluster_stops_cleanly() {
    let temp = tempfile::tempdir().unwrap();
    let (http, cluster) = (free_ports(1).to_string(), free_ports(1).to_string());
    for _ in 0..5 {
        let dev = Dev::start(temp.path(), &["--no-demo", "--http-port", &http, "--cluster-port", &cluster]);
        let started = Instant::now();
        while !is_ready(&http) {
            assert!(started.elapsed() < WAIT_TIMEOUT, "timed out waiting for readiness");
            std::thread::park_timeout(Duration::from_millis(1));
        }
        dev.stop();
    }
}

pub(crate) fn is_ready(port: &str) -> bool {
    let Ok(mut node) = TcpStream::connect(format!("127.0.0.1:{port}")) else { return false };
    let request = format!("GET /readyz HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nConnection: close\r\n\r\n");
    let mut reply = String::new();
    node.write_all(request.as_bytes()).and_then(|()| node.read_to_string(&mut reply)).is_ok()
        && reply.starts_with("HTTP/1.1 200")
}

/// Logs in with the helpdesk password from the banner and checks the demo company's users.
fn check_demo_company(banner: &[String], url: &str, home: &Path) {
    let (_, password) = banner.iter().find_map(|line| line.split_once("helpdesk (password ")).unwrap();
    let login =
        ["--url", url, "--user", "demo-helpdesk", "--password", password.trim_end_matches(')'), "--json"];
    for (user, reason) in [
        ("carla", "ready"),
        ("noah", "locked"),
        ("petra", "disabled"),
        ("ivan", "unconfirmed"),
        ("zoe", "no_token"),
    ] {
        let output = run(&[&["why", user, "--realm", "demo-corp"], &login[..]].concat(), home);
        assert_eq!(serde_json::from_str::<Value>(&stdout(&output)).unwrap()["reason"], reason, "{user}");
    }
    assert!(!run(&[&["config", "set", "site_name", "x"], &login[..]].concat(), home).status.success());
}

fn run_admin_commands(url: &str, home: &Path) {
    let login = ["login", "--url", url, "--user", "admin", "--password"];
    assert_eq!(run(&[&login[..], &["wrong"]].concat(), home).status.code(), Some(4));
    json(&[&login[..], &[PASSWORD, "--json"]].concat(), home);
    let status = json(&["cluster", "status", "--json"], home);
    assert_eq!(status["nodes"][0]["role"], "leader", "{status}");
    assert_eq!(status["nodes"][0]["reachable"], true);
    let comparison = json(&["cluster", "compare", "--json"], home);
    assert_eq!((&comparison["equal"], &comparison["complete"]), (&Value::Bool(true), &Value::Bool(true)));
    let audit = json(&["audit", "verify", "--json"], home);
    assert_eq!((&audit["ok"], &audit["nodes"][0]["check"]["fault"]), (&Value::Bool(true), &Value::Null));
    assert!(audit["nodes"][0]["rows"].as_u64().unwrap() > 0, "{audit}");
    let ssh = json(&["app", "show", "demo-ssh", "--json"], home);
    assert_eq!(ssh["recent_logins"][0]["result"], "accepted", "{ssh}");
    let users = json(&["user", "list", "--realm", "demo", "--json"], home);
    let logins: Vec<&str> =
        users.as_array().unwrap().iter().map(|user| user["username"].as_str().unwrap()).collect();
    assert_eq!(logins, ["alice", "bob"]);
    let token = json(&["token", "init", "--genkey", "--owner", "bob", "--realm", "demo", "--json"], home);
    let serial = token["serial"].as_str().unwrap();
    json(&["token", "set-pin", serial, "99", "--json"], home);
    json(&["token", "disable", serial, "--json"], home);
    let rows = json(&["token", "list", "--serial", serial, "--json"], home);
    assert_eq!(rows[0]["active"], false);
    json(&["token", "remove", serial, "--json"], home);
    assert_eq!(run(&["token", "show", serial], home).status.code(), Some(1));
    let check = ["token", "check", "--owner", "bob", "--realm", "demo", "1234000000"];
    assert_eq!(run(&check, home).status.code(), Some(1));
    json(&["logout", "--json"], home);
    assert_eq!(run(&["token", "list", "--url", url], home).status.code(), Some(4));
}

#[test]
fn no_node_outlives_its_parent() {
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path().join("cluster");
    let (dev, _) = Dev::serve(&directory, &["--no-demo"], &[]);
    let pid = cluster_file(&directory)["nodes"][0]["pid"].as_u64().unwrap();
    signal(Signal::KILL, dev.child.id());
    wait_until("the node exits with its parent", || !is_alive(pid));
}
