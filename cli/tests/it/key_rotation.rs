//! End-to-end tests of `tessera key rotate` with concurrent logins.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use tessera_client::Client;
use tokio::task::JoinSet;

use crate::dev_cluster::{DevCluster, UNANSWERED_LOGINS, enroll, otp, serial, try_login, wait_until};

const TOKENS: usize = 300;
/// Number of tokens left unused until after the rotation.
const UNUSED_TOKENS: usize = 10;
const TASKS: usize = 6;

/// Users who log in repeatedly until told to stop.
struct Load {
    stop: Arc<AtomicBool>,
    login_count: Arc<AtomicUsize>,
    tasks: JoinSet<()>,
}

impl Load {
    fn start(client: &Client) -> Self {
        let (stop, login_count) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicUsize::new(0)));
        let mut tasks = JoinSet::new();
        for task in 0..TASKS {
            let (client, stop, login_count) = (client.clone(), stop.clone(), login_count.clone());
            tasks.spawn(async move {
                for counter in 0..usize::MAX {
                    for number in (UNUSED_TOKENS + task..TOKENS).step_by(TASKS) {
                        if stop.load(Ordering::Relaxed) {
                            return;
                        }
                        assert!(try_login(&client, number, counter).await, "{} at {counter}", serial(number));
                        login_count.fetch_add(1, Ordering::Relaxed);
                    }
                }
            });
        }
        Self { stop, login_count, tasks }
    }

    fn logins(&self) -> usize {
        self.login_count.load(Ordering::Relaxed)
    }

    /// Stops the load and asserts that every login was accepted.
    async fn finish(mut self) {
        self.stop.store(true, Ordering::Relaxed);
        while let Some(result) = self.tasks.join_next().await {
            result.unwrap();
        }
    }
}

/// Gives node 3 its own key file.
fn give_node_3_its_own_key_file(env: &mut DevCluster) {
    env.stop();
    fs::copy(env.path("cluster.key"), env.path("node-3/own.key")).unwrap();
    let config = env.path("node-3/node.toml");
    let text = fs::read_to_string(&config).unwrap();
    let changed = text.replace("\"../cluster.key\"", "\"own.key\"");
    assert_ne!(text, changed);
    fs::write(&config, changed).unwrap();
    env.resume();
}

/// Rotation progress is part of the replicated state, so any leader can resume it.
#[test]
fn a_rotation_continues_if_the_leader_dies_after_the_switch() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "cluster", 3);
    let client = runtime.block_on(env.client());
    runtime.block_on(enroll(&client, 50));
    env.run_ok(&["key", "add", &env.path("cluster.key")]);
    let new_key_loaded_on = |count: usize| {
        let status = runtime.block_on(client.run(&tessera_client::GetKeyStatus)).unwrap();
        status.nodes.iter().filter(|node| node.keys.contains(&2)).count() == count
    };
    wait_until("all nodes have read the new key", || new_key_loaded_on(3));
    let leader = env.run_for_json(&["cluster", "status"])["nodes"]
        .as_array()
        .unwrap()
        .iter()
        .find(|node| node["role"] == "leader")
        .and_then(|node| node["id"].as_u64())
        .unwrap();
    let rotation = runtime.block_on(client.run(&tessera_client::RotateKey { key: Some(2) })).unwrap();
    assert_eq!((rotation.from, rotation.to), (1, 2));
    env.kill(leader);
    wait_until("everything is sealed under the new key", || {
        runtime
            .block_on(client.run(&tessera_client::GetKeyStatus))
            .is_ok_and(|status| status.current == Some(2) && status.stale == 0)
    });
    for number in 0..50 {
        assert!(runtime.block_on(try_login(&client, number, 0)), "{}", serial(number));
    }
}

#[test]
fn the_cluster_key_is_replaced_while_users_log_in() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let temp = tempfile::tempdir().unwrap();
    let mut env = DevCluster::start(temp.path(), "cluster", 3);
    give_node_3_its_own_key_file(&mut env);
    let client = runtime.block_on(env.client());
    runtime.block_on(enroll(&client, TOKENS));

    let message = env.run_expecting_failure(&["key", "rotate"]);
    assert!(message.contains("add a new key"), "{message}");
    let (shared, own) = (env.path("cluster.key"), env.path("node-3/own.key"));
    env.run_ok(&["key", "add", &shared]);
    let nodes_with_key = |env: &DevCluster, key: u64| {
        let status = env.run_for_json(&["key", "status"]);
        let nodes = status["nodes"].as_array().unwrap().clone();
        let has_key = |node: &serde_json::Value| node["keys"].as_array().unwrap().contains(&key.into());
        nodes.iter().filter(|node| has_key(node)).count()
    };
    wait_until("two nodes have read the new key", || nodes_with_key(&env, 2) == 2);
    let message = env.run_expecting_failure(&["key", "rotate", "--to", "2"]);
    assert!(
        message.contains("missing on node 3") || message.contains("this node does not have key 2"),
        "{message}"
    );
    assert_eq!(env.run_for_json(&["key", "status"])["current"], 1, "nothing may have changed");
    fs::copy(&shared, &own).unwrap();

    let _guard = runtime.enter();
    let (term, unanswered) = (env.term(), UNANSWERED_LOGINS.load(Ordering::Relaxed));
    let load = Load::start(&client);
    wait_until("users log in", || load.logins() >= 60);
    let rotation = env.run_for_json(&["key", "rotate", "--to", "2"]);
    let logins_so_far = load.logins();
    assert_eq!((&rotation["current"], &rotation["removable"]), (&2.into(), &serde_json::json!([1])));
    wait_until("logins continue", || load.logins() >= logins_so_far + 60);
    runtime.block_on(load.finish());
    let unanswered = UNANSWERED_LOGINS.load(Ordering::Relaxed) - unanswered;
    assert!(unanswered == 0 || env.term() != term, "{unanswered} logins without an answer, and no election");

    let status = env.run_for_json(&["key", "status"]);
    let old = status["keys"].as_array().unwrap().iter().find(|key| key["id"] == 1).unwrap().clone();
    assert_eq!((&old["sealed"], &old["needed"]), (&0.into(), &false.into()));
    assert_eq!((&old["pins"], &old["pin_key_stored"]), (&TOKENS.into(), &true.into()));
    for file in [&shared, &own] {
        env.run_ok(&["key", "remove", file, "1"]);
    }
    wait_until("all nodes have unloaded the old key", || nodes_with_key(&env, 1) == 0);
    let check = |client: &Client, counter: usize| {
        for number in 0..UNUSED_TOKENS {
            assert!(runtime.block_on(try_login(client, number, counter)), "{}", serial(number));
        }
    };
    check(&client, 0);
    env.stop();
    env.resume();
    let client = runtime.block_on(env.client());
    check(&client, 1);
    let message =
        env.run_expecting_failure(&["token", "check", "--serial", &serial(0), &format!("1235{}", otp(2))]);
    assert!(message.contains("rejected"), "a wrong PIN: {message}");
    env.stop();
}
