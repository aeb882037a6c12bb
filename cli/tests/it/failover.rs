//! The product's main promise, on three real processes.

use serde_json::Value;
use tessera_client::Client;

use crate::dev_cluster::{DevCluster, enroll, try_login, wait_until};
use crate::support::WAIT_TIMEOUT;

#[tokio::test(flavor = "multi_thread")]
async fn an_otp_works_once_at_any_node_and_logins_survive_the_leaders_death() {
    let temp = tempfile::tempdir().unwrap();
    let cluster = DevCluster::start(temp.path(), "cluster", 3);
    let admin = cluster.client().await;
    enroll(&admin, 1).await;
    let client_of = |url: &String| {
        let builder = Client::builder().urls([url.clone()]).timeout(WAIT_TIMEOUT);
        builder.session(admin.session().unwrap()).build().unwrap()
    };
    let mut followers: Vec<Client> = cluster.urls.iter().map(client_of).collect();
    let leader_id = cluster.run_for_json(&["cluster", "status"])["leader"].as_u64().unwrap();
    let leader = followers.remove(usize::try_from(leader_id).unwrap() - 1);

    assert!(try_login(&leader, 0, 0).await, "the first login");
    assert!(!try_login(&followers[0], 0, 0).await, "a replay at another node");

    cluster.kill(leader_id);
    wait_until("another node leads", || {
        let status =
            serde_json::from_slice::<Value>(&cluster.output(&["cluster", "status", "--json"]).stdout);
        status.is_ok_and(|status| status["leader"].as_u64().is_some_and(|id| id != leader_id))
    });
    assert!(!try_login(&followers[1], 0, 0).await, "a replay after the leader's death");
    assert!(try_login(&followers[0], 0, 1).await, "the next OTP");
    assert!(!try_login(&followers[1], 0, 1).await, "its replay");
}
