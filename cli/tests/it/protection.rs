//! Tests `tessera protection`, and `tessera why` after an attack.

use tessera_client::Method;

use crate::dev_cluster::DevCluster;
use crate::policies::{OTPS, SEED, USERS};

#[tokio::test(flavor = "multi_thread")]
async fn an_attack_is_explained_and_its_block_and_lock_are_lifted() {
    let temp = tempfile::tempdir().unwrap();
    let users = temp.path().join("users");
    std::fs::write(&users, USERS).unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    let run = |command: &str| env.run_ok(&command.split(' ').collect::<Vec<_>>());
    env.run_ok(&["resolver", "add-passwd", "files", users.to_str().unwrap()]);
    run("realm set office --resolver files");
    run(&format!("token init --type hmac --serial H1 --otpkey {SEED} --owner hans"));
    run("token set H1 --fail-limit 1");
    run("app set linotp --address 127.0.0.1 --address 203.0.113.66");
    run("config set protection.gateways 127.0.0.1");
    run("config set protection.spraying_users 2");
    let client = env.client().await;
    for (user, pass, station) in
        [("hans", OTPS[0], "198.51.100.7"), ("hans", "0", "203.0.113.66"), ("root", "0", "203.0.113.66")]
    {
        let form = [("user", user), ("pass", pass), ("calling_station_id", station)];
        client.call(Method::Post, "/validate/check", &form).await.unwrap();
    }
    for (command, expected) in [
        ("protection list", "203.0.113.66"),
        (
            "why hans",
            "familiar networks: 198.51.100.0/24\nfailed attempts on H1 from other networks: 1; it is locked",
        ),
        ("why hans --client 203.0.113.66", "the address is blocked"),
        ("protection unblock 203.0.113.66", "unblocked"),
        ("protection list", "no source is blocked"),
        ("why hans --client 203.0.113.66", "cannot log in: the token is locked"),
    ] {
        let output = run(command);
        assert!(output.contains(expected), "{command}: {output}");
    }
    run("token reset H1");
    assert_eq!(env.run_for_json(&["why", "hans", "--client", "203.0.113.66"])["reason"], "ready");
    assert!(env.run_expecting_failure(&["protection", "unblock", "203.0.113.66"]).contains("is not blocked"));
}
