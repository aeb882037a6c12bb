//! `tessera cluster recover`, and the other commands that read a stopped node.

use std::fs;
use std::process::{Child, Stdio};

use serde_json::Value;
use tessera_client::Client;

use crate::dev_cluster::{DevCluster, enroll, serial, try_login, wait_until};
use crate::support::{WAIT_TIMEOUT, stderr, tessera};

/// A server that is killed when the value is dropped.
struct Server(Child);

impl Server {
    fn start(config: &str) -> Self {
        Self(tessera(&["server", "--config", config]).stdout(Stdio::null()).spawn().unwrap())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn wait_for_voters(cluster: &DevCluster, count: usize) {
    wait_until("the cluster has its voters", || {
        let status: Value = serde_json::from_slice(&cluster.output(&["cluster", "status", "--json"]).stdout)
            .unwrap_or_default();
        status["nodes"].as_array().into_iter().flatten().filter(|node| node["voter"] == true).count() == count
    });
}

fn config_of(cluster: &DevCluster, id: u64) -> String {
    cluster.path(&format!("node-{id}/node.toml"))
}

fn edit(path: &str, change: impl FnOnce(&str) -> String) {
    fs::write(path, change(&fs::read_to_string(path).unwrap())).unwrap();
}

fn cluster_id(cluster: &DevCluster) -> String {
    let state: Value = serde_json::from_slice(&fs::read(cluster.path("dev.json")).unwrap()).unwrap();
    state["cluster_id"].as_str().unwrap().to_owned()
}

/// Gives node 2's machine a new ID and an empty data directory, and lets it join.
fn join_with(cluster: &DevCluster, token: &Value) -> Server {
    let config = config_of(cluster, 2);
    fs::remove_dir_all(cluster.path("node-2/data")).unwrap();
    let join = format!(
        "[cluster]\nca_key_file = '../ca-key.pem'\njoin = [{}]\njoin_token = {}",
        token["address"], token["token"]
    );
    edit(&config, |text| {
        let own = text.split("[[members]]").next().unwrap();
        own.replace("id = 2", &format!("id = {}", token["node"])).replace("[cluster]", &join)
    });
    Server::start(&config)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_survivor_becomes_a_cluster_that_old_nodes_cannot_disturb() {
    let temp = tempfile::tempdir().unwrap();
    let mut cluster = DevCluster::start(temp.path(), "dev", 3);
    let (client, config) = (cluster.client().await, config_of(&cluster, 1));
    let old_urls = cluster.urls.split_off(1);
    let recover = ["cluster", "recover", "--config", &config, "--other-nodes-are-off"];
    enroll(&client, 2).await;
    cluster.run_ok(&["token", "disable", &serial(1)]);
    let audit_key = cluster.run_ok(&["audit", "key"]);
    assert!(cluster.run_expecting_failure(&recover).contains("in use by a running node"));
    cluster.kill(1);
    assert!(try_login(&client, 0, 0).await, "a login that the survivor misses");
    assert!(cluster.run_expecting_failure(&recover).contains("is still running"));
    cluster.stop();
    assert_eq!(cluster.output(&recover[..4]).status.code(), Some(2), "not confirmed");

    let (first, repeated) = (cluster.run_for_json(&recover), cluster.run_for_json(&recover));
    assert_eq!((&first["advanced"], &repeated["advanced"]), (&2.into(), &Value::Null));
    for field in ["tokens", "old_data", "last_entry_at"] {
        assert!(!first[field].is_null() && first[field] == repeated[field], "{first} {repeated}");
    }
    let _survivor = Server::start(&config);
    wait_for_voters(&cluster, 1);
    let old_nodes = [2, 3].map(|id| Server::start(&config_of(&cluster, id)));
    let old_client = Client::builder().urls(old_urls).timeout(WAIT_TIMEOUT).build().unwrap();
    // They either elect a leader, which contacts the survivor, or learn from it that they were removed.
    let [mut second, mut third] = old_nodes;
    wait_until("the old nodes have made contact", || {
        let ready =
            tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(old_client.readyz()));
        ready.iter().all(|node| node.healthy)
            || [&mut second, &mut third].into_iter().any(|node| node.0.try_wait().unwrap().is_some())
    });

    let client = cluster.client().await;
    for counter in 0..10 {
        assert!(!try_login(&client, 0, counter).await, "skipped counter {counter}");
    }
    assert!(try_login(&client, 0, 10).await, "the token is not locked");
    assert!(!try_login(&client, 1, 10).await, "the token stays disabled");
    drop(second);
    wait_until("a lone old node stops", || third.0.try_wait().unwrap().is_some());
    let _joined = join_with(&cluster, &first["tokens"][0]);
    wait_for_voters(&cluster, 2);
    wait_until("both audit logs verify", || cluster.output(&["audit", "verify"]).status.success());
    assert_eq!(cluster.run_ok(&["audit", "key"]), audit_key);
    for action in ["admin/disable", "cluster/recover"] {
        assert_eq!(
            cluster.run_for_json(&["audit", "search", "--action", action])["totalRecords"],
            1,
            "{action}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_node_with_a_wrapped_key_yields_a_backup_and_its_audit_log() {
    let temp = tempfile::tempdir().unwrap();
    let mut cluster = DevCluster::start(temp.path(), "dev", 1);
    enroll(&cluster.client().await, 1).await;
    cluster.run_ok(&["cluster", "snapshot"]);
    cluster.run_ok(&["admin", "api-key", "create", "robot", "--scope", "admin"]);
    let audit_key = cluster.run_ok(&["audit", "key"]);
    cluster.stop();
    let config = config_of(&cluster, 1);
    let [key, backup, export, pem] = ["backup.key", "backup", "export", "pem"].map(|name| cluster.path(name));
    let rot13 = "['/usr/bin/tr', 'A-Za-z', 'N-ZA-Mn-za-m']";
    edit(&config, |text| format!("{text}[key_wrap]\nwrap_command = {rot13}\nunwrap_command = {rot13}\n"));
    cluster.run_ok(&["key", "wrap", &cluster.path("cluster.key"), "--config", &config]);

    assert_eq!(cluster.run_ok(&["audit", "key", "--config", &config]), audit_key);
    fs::write(&pem, audit_key).unwrap();
    cluster.run_ok(&["audit", "export", &export, "--config", &config]);
    assert_eq!(cluster.run_for_json(&["audit", "verify", "--file", &export, "--key", &pem])["first"], 1);
    assert!(fs::read_to_string(&export).unwrap().contains("robot"));

    assert_eq!(cluster.run_for_json(&["backup", "new-key", &key])["file"], key);
    let created = cluster.output(&["backup", "create", &backup, "--backup-key", &key, "--config", &config]);
    assert!(created.status.success() && stderr(&created).contains("may be stale"), "{}", stderr(&created));
    fs::remove_dir_all(cluster.path("node-1/data")).unwrap();
    change_cluster_id(&cluster);
    cluster.run_ok(&[
        "backup",
        "restore",
        "--advance-counters=0",
        &backup,
        "--backup-key",
        &key,
        "--config",
        &config,
    ]);
    cluster.resume();
    assert!(try_login(&cluster.client().await, 0, 0).await);
    let keys = cluster.run_ok(&["admin", "api-key", "list"]);
    assert!(keys.contains("expired") && !keys.contains("never"), "{keys}");
}

fn change_cluster_id(cluster: &DevCluster) {
    edit(&config_of(cluster, 1), |text| {
        text.replace(&cluster_id(cluster), "7c9e6679-7425-40de-944b-e07fc1f90ae7")
            .replace("[cluster]", "[cluster]\nca_key_file = '../ca-key.pem'")
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn provisioning_recovers_into_a_new_cluster_id_once() {
    let temp = tempfile::tempdir().unwrap();
    let mut cluster = DevCluster::start(temp.path(), "dev", 1);
    enroll(&cluster.client().await, 1).await;
    cluster.stop();
    let (config, ca_key) = (config_of(&cluster, 1), cluster.path("ca-key.pem"));
    change_cluster_id(&cluster);
    edit(&config, |text| text.replace("[node]\nid = 1", "[node]\nid_file = 'node-id'"));
    fs::write(cluster.path("node-1/node-id"), "1").unwrap();
    let provision = ["cluster", "provision", "--config", &config, "--ca-key", &ca_key];
    let recover = [&provision[..], &["--recover", "--advance-counters", "2"]].concat();
    cluster.run_ok(&recover);

    // As if the command had been killed before its last step.
    fs::rename(cluster.path("node-1/data/before-recovery-1"), cluster.path("node-1/data/recovery")).unwrap();
    assert!(cluster.run_expecting_failure(&provision).contains("not finished"));
    cluster.run_ok(&recover);
    cluster.resume();
    let client = cluster.client().await;
    assert!(!try_login(&client, 0, 1).await && try_login(&client, 0, 2).await);
    cluster.run_ok(&["audit", "verify"]);
    cluster.stop();
    fs::remove_dir_all(cluster.path("node-1/data")).unwrap();
    assert!(cluster.run_expecting_failure(&recover).contains("no data to recover"));
}

#[test]
fn recovery_warns_about_what_it_cannot_bring_back() {
    let temp = tempfile::tempdir().unwrap();
    let mut cluster = DevCluster::start(temp.path(), "dev", 1);
    cluster.run_ok(&["cluster", "snapshot"]);
    cluster.stop();
    let config = config_of(&cluster, 1);
    let recover = ["cluster", "recover", "--config", &config, "--other-nodes-are-off"];
    assert!(!stderr(&cluster.output(&recover[..4])).contains("lacks audit log rows"));
    fs::remove_dir_all(cluster.path("node-1/data/history")).unwrap();
    assert!(stderr(&cluster.output(&recover[..4])).contains("lacks audit log rows 1 to"));
    assert!(cluster.run_ok(&recover).contains("tessera token resync"));
}
