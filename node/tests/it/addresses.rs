//! Nodes whose addresses change.

use tessera_core::decide::system::doctor::members::address_unconfirmed;
use tessera_node::Node;

use crate::cluster::{Cluster, free_address, wait_for_problem, wait_until};

fn stored_addresses(node: &Node) -> Vec<String> {
    node.store().status().members.into_values().map(|member| member.raft_addr).collect()
}

async fn move_all(cluster: &mut Cluster, addresses: &[String; 3], join: &[String]) {
    cluster.stop(&[3, 2, 1]).await;
    for (id, address) in (1..).zip(addresses) {
        let mut config = cluster.config(id, address);
        config.cluster.join = join.to_vec();
        cluster.start(config).await;
    }
    let is_stored = |id| stored_addresses(cluster.node(id)) == addresses;
    wait_until("the new addresses are stored", async || (1..=3).all(is_stored)).await;
    cluster.wait_until_ready().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_find_each_other_at_new_and_at_swapped_addresses() {
    let mut cluster = Cluster::new(&[(); 3].map(|()| free_address())).await;
    let mut addresses = [(); 3].map(|()| free_address());
    move_all(&mut cluster, &addresses, &addresses).await;
    addresses.rotate_left(1);
    move_all(&mut cluster, &addresses, &[]).await;
    cluster.stop(&[3, 2, 1]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn address_at_which_the_node_does_not_answer_is_reported_and_not_stored() {
    let addresses = [(); 3].map(|()| free_address());
    let mut cluster = Cluster::new(&addresses).await;
    cluster.stop(&[2]).await;
    let (mut config, wrong) = (cluster.config(2, &addresses[1]), free_address());
    config.cluster.advertised_address = wrong.clone();
    cluster.start(config).await;
    wait_for_problem(cluster.node(1), address_unconfirmed(2, &wrong)).await;

    // The leader moves nodes in the order of their IDs, so it has skipped node 2 once it has moved node 3.
    cluster.stop(&[3]).await;
    let [first, second, _] = addresses;
    let expected = [first, second, free_address()];
    cluster.start(cluster.config(3, &expected[2])).await;
    wait_until("only node 3 has moved", async || stored_addresses(cluster.node(1)) == expected).await;
    cluster.stop(&[3, 2, 1]).await;
}
