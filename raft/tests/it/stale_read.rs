//! A leader that is cut off from the majority must not confirm a linearizable read.

use std::{collections::BTreeMap, net::SocketAddr, time::Duration};

use tessera_raft::cluster::{CommitError, Member};
use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream},
    sync::watch,
};

use crate::support::{
    TestCluster, barrier_with_retry, commit_with_retry, counter, set, use_quick_elections, wait_until,
};

/// What happens to a connection that crosses the partition.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Cut {
    Closed,
    /// It stays open and delivers nothing, so the sender sees no error.
    Stalled,
}

/// The nodes that are separated from the others.
type Minority = watch::Sender<Vec<u64>>;

/// Listens on a new port until the test ends, and returns its address.
async fn serve<F>(handle: impl Fn(TcpStream) -> F + Send + 'static) -> String
where
    F: Future<Output = ()> + Send + 'static,
{
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(handle(stream));
        }
    });
    address
}

async fn relay(mut source: TcpStream, target: SocketAddr, ends: [u64; 2], minority: Minority, cut: Cut) {
    let Ok(mut target) = TcpStream::connect(target).await else { return };
    let mut minority = minority.subscribe();
    let is_cut = |nodes: &[u64]| nodes.contains(&ends[0]) != nodes.contains(&ends[1]);
    tokio::select! {
        biased;
        _ = minority.wait_for(|nodes| is_cut(nodes)) => {}
        _ = copy_bidirectional(&mut source, &mut target) => return,
    }
    if cut == Cut::Stalled {
        let _ = minority.wait_for(|nodes| !is_cut(nodes)).await;
    }
}

/// Starts a cluster with one relay per link. The stored addresses close every connection, so a node reaches its peers
/// only through its seeds, which are its own relays.
async fn start_behind_relays(count: u64, minority: &Minority, cut: Cut) -> TestCluster {
    let mut nodes = TestCluster::new(|config| {
        use_quick_elections(config);
        config.commit_timeout = Duration::from_secs(2);
    });
    let mut members = BTreeMap::new();
    for node in 1..=count {
        let mut config = nodes.config(node);
        config.advertise = serve(|_| async {}).await;
        for peer in (1..=count).filter(|peer| *peer != node) {
            let (target, minority) = (nodes.config(peer).listen, minority.clone());
            let link = move |source| relay(source, target, [node, peer], minority.clone(), cut);
            config.seeds.insert(serve(link).await);
        }
        members.insert(node, Member { raft_addr: config.advertise.clone(), api_url: String::new() });
        nodes.start_with(node, config).await;
    }
    nodes.get(1).bootstrap(members).await.unwrap();
    nodes
}

async fn assert_reads_fail(nodes: &TestCluster, ids: &[u64]) {
    let read = async |id: &u64| nodes.get(*id).barrier().await.map(|state| counter(&*state, "t"));
    let results = futures::future::join_all(ids.iter().map(read)).await;
    assert!(
        results.iter().all(|result| *result == Err(CommitError::Unavailable)),
        "{ids:?} read {results:?}"
    );
}

async fn assert_minority_serves_no_read(count: u64, cut: Cut) {
    let partition = Minority::new(Vec::new());
    let nodes = start_behind_relays(count, &partition, cut).await;
    // Opens the replication streams and the connections that reads use.
    for store in nodes.all() {
        commit_with_retry(&store, &set("t", 1)).await;
        assert_eq!(counter(&*barrier_with_retry(&store).await, "t"), 1);
    }
    let leader = nodes.leader().await;
    let mut ids: Vec<u64> = (1..=count).collect();
    ids.sort_by_key(|id| *id != leader);
    let (minority, majority) = ids.split_at(ids.len() / 2);

    partition.send_replace(minority.to_vec());
    // No timeout has expired yet, so only the missing acknowledgements can stop this read.
    assert_reads_fail(&nodes, minority).await;

    let writer = nodes.get(majority[0]);
    wait_until("the majority has a leader", || {
        writer.status().leader.is_some_and(|id| majority.contains(&id))
    })
    .await;
    commit_with_retry(&writer, &set("t", 2)).await;
    assert_eq!(counter(&*nodes.get(leader).view(), "t"), 1, "the partition leaks");
    assert_reads_fail(&nodes, minority).await;

    partition.send_replace(Vec::new());
    for id in minority {
        assert_eq!(counter(&*barrier_with_retry(&nodes.get(*id)).await, "t"), 2);
    }
}

#[tokio::test]
async fn leader_with_closed_links_serves_no_read() {
    assert_minority_serves_no_read(3, Cut::Closed).await;
}

#[tokio::test]
async fn leader_with_stalled_links_serves_no_read() {
    assert_minority_serves_no_read(3, Cut::Stalled).await;
}

#[tokio::test]
async fn leader_that_reaches_one_of_four_followers_serves_no_read() {
    assert_minority_serves_no_read(5, Cut::Stalled).await;
}
