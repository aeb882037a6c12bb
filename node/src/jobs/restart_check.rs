//! Runs the checks of `tessera server --check-config` while the node is up, so that nobody learns of a problem by restarting.

use std::path::PathBuf;
use std::time::Duration;

use tessera_connectors::error_chain;
use tessera_core::decide::system::doctor::FaultKind;
use tessera_raft::concurrency::ticks::next_tick;
use tokio::task::spawn_blocking;

use crate::config::{ConfigError, NodeConfig};
use crate::keys::StoredKeys;
use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(5);

/// `environment` is that with which `file` was loaded.
pub async fn run(node: Node, file: PathBuf, environment: Vec<(String, String)>) {
    let mut had_problem = [false; 2];
    loop {
        let (reader, file, environment) = (node.clone(), file.clone(), environment.clone());
        if let Ok(problems) =
            spawn_blocking(move || check(&reader, NodeConfig::load(&file, environment))).await
        {
            for ((kind, problem), had_problem) in problems.into_iter().zip(&mut had_problem) {
                // A certificate and its key are not replaced at the same instant.
                match (problem.as_deref(), std::mem::replace(had_problem, problem.is_some())) {
                    (Some(problem), true) => node.faults().record(kind, "", problem),
                    (Some(_) | None, _) => node.faults().clear(kind, ""),
                }
            }
        }
        next_tick(INTERVAL).await;
    }
}

fn check(node: &Node, config: Result<NodeConfig, ConfigError>) -> [(FaultKind, Option<String>); 2] {
    let (mut problems, https) = match config {
        Ok(config) => (
            key_problem(node, &config).into_iter().chain(config.check_tls_files()).collect(),
            https_problem(node, &config),
        ),
        Err(error) => (vec![error_chain(&error)], None),
    };
    problems.extend(node.store().check_identity_file().err().map(|error| error_chain(&error)));
    let lines: Vec<_> = problems.iter().flat_map(|problem: &String| problem.lines()).map(str::trim).collect();
    [(FaultKind::Startup, (!lines.is_empty()).then(|| lines.join(" "))), (FaultKind::HttpsFiles, https)]
}

/// A running node does not switch to an expired certificate, but it would start with one.
fn https_problem(node: &Node, config: &NodeConfig) -> Option<String> {
    match config.load_https_files()? {
        Ok(files) => files
            .expires_at
            .filter(|end| *end < node.store().now())
            .map(|_| "the certificate has expired".to_owned()),
        Err(problem) => Some(problem),
    }
}

/// Relies on the key file job for opening the keys, so that an HSM or KMS is not asked every time.
fn key_problem(node: &Node, config: &NodeConfig) -> Option<String> {
    let is_same_file = config.cluster.key_file == node.config().cluster.key_file;
    let problem = match StoredKeys::read(&config.cluster.key_file) {
        Err(error) => error_chain(&error),
        Ok(_) if is_same_file && !node.inner.key_loader.is_readable() => {
            "the keys cannot be opened; see the node's log".to_owned()
        }
        Ok(_) => return None,
    };
    Some(format!("cluster.key_file: {problem}"))
}
