//! Runs concurrent clients against all nodes. Writes must be visible on other nodes immediately, and all audit logs
//! must be identical, with one row per request.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use http::StatusCode;
use serde_json::json;
use tessera_core::audit::AuditLogRow;

use crate::server::{Admin, SEED, Server, TEST_TIMEOUT};
use crate::test_cluster::TestCluster;

const CLIENTS: usize = 20;
const ROUNDS: usize = 3;

/// A client that cycles through the nodes.
struct RoundRobin<'a> {
    admins: Vec<Admin<'a>>,
    step: usize,
}

impl<'a> RoundRobin<'a> {
    /// Each request goes to a different node than the one before.
    fn next(&mut self) -> &Admin<'a> {
        self.step += 1;
        &self.admins[self.step % self.admins.len()]
    }

    async fn post_expecting(&mut self, path: &str, form: &str, value: serde_json::Value) {
        assert_eq!(self.next().post(path, form).await.value(), value, "{path} {form}");
    }

    /// Returns the number of tokens with this serial and the first one's owner.
    async fn lookup(&mut self, serial: &str) -> (u64, Option<String>) {
        let page = self.next().get(&format!("/admin/show?serial={serial}")).await.value();
        let owner = page["data"][0]["User.username"].as_str().map(str::to_owned);
        (page["resultset"]["tokens"].as_u64().unwrap(), owner)
    }
}

/// Creates and removes one client's tokens. Returns the number of requests sent.
async fn client(mut nodes: RoundRobin<'_>, client: usize) -> usize {
    let first = nodes.step;
    for round in 0..ROUNDS {
        let serial = format!("C{client}R{round}");
        let form = format!("type=hmac&serial={serial}&otpkey={SEED}");
        nodes.post_expecting("/admin/init", &form, json!(true)).await;
        assert_eq!(nodes.lookup(&serial).await, (1, Some(String::new())));
        nodes.post_expecting("/admin/assign", &format!("serial={serial}&user=alice"), json!(true)).await;
        assert_eq!(nodes.lookup(&serial).await, (1, Some("alice".to_owned())));
        nodes.post_expecting("/admin/remove", &format!("serial={serial}"), json!(1)).await;
        assert_eq!(nodes.lookup(&serial).await, (0, None));
    }
    nodes.step - first
}

/// Returns the row hashes and per-action counts for a range of a node's audit log.
async fn audit_range(server: &Server, from: u64, to: u64) -> (Vec<[u8; 32]>, BTreeMap<String, usize>) {
    let audit_log = server.node.store().audit_log();
    let begin = Instant::now();
    let rows = loop {
        let rows = audit_log.range(from, to, usize::MAX).unwrap();
        if rows.len() == usize::try_from(to + 1 - from).unwrap() {
            break rows;
        }
        assert!(begin.elapsed() < TEST_TIMEOUT, "{} of rows {from} to {to}", rows.len());
        tokio::time::sleep(Duration::from_millis(20)).await;
    };
    let mut actions = BTreeMap::new();
    for row in &rows {
        if let Some(AuditLogRow::Audit(audit)) = audit_log.row(row.number).unwrap() {
            *actions.entry(audit.action.to_string()).or_default() += 1;
        }
    }
    (rows.into_iter().map(|row| row.hash).collect(), actions)
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_clients_read_their_writes_and_are_audited_once() {
    let cluster = TestCluster::start().await;
    let session = cluster.servers[0].admin().await;
    cluster.servers[0].realm(&session).await;
    let before = cluster.servers[0].node.store().barrier().await.unwrap().audit_head().number;
    let clients = (0..CLIENTS).map(|number| {
        let admins = cluster.servers.iter().map(|server| session.on_node(server)).collect();
        client(RoundRobin { admins, step: number }, number)
    });
    let requests: usize = futures::future::join_all(clients).await.into_iter().sum();
    assert_eq!(requests, CLIENTS * ROUNDS * 6);
    let after = cluster.servers[0].node.store().barrier().await.unwrap().audit_head().number;
    let first = audit_range(&cluster.servers[0], before + 1, after).await;
    let total_rounds = CLIENTS * ROUNDS;
    let expected = [
        ("admin/assign", total_rounds),
        ("admin/init", total_rounds),
        ("admin/remove", total_rounds),
        ("admin/show", 3 * total_rounds),
    ];
    assert_eq!(first.1, expected.map(|(action, count)| (action.to_owned(), count)).into());
    for other in &cluster.servers[1..] {
        assert_eq!(audit_range(other, before + 1, after).await, first);
    }
    assert_eq!(session.get("/admin/logout").await.value(), true);
    for server in &cluster.servers {
        assert_eq!(session.on_node(server).get("/admin/show").await.status, StatusCode::UNAUTHORIZED);
    }
}
