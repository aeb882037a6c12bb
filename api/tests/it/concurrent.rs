//! Concurrent clients on all nodes: writes are immediately visible on other nodes, and every node's audit log has the
//! same single row per request.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use http::StatusCode;
use serde_json::json;
use tessera_core::audit::HistoryRow;

use crate::everywhere::Trio;
use crate::server::{Admin, PATIENCE, SEED, Server};

const CLIENTS: usize = 20;
const ROUNDS: usize = 3;

/// A client that cycles through the nodes.
struct Tour<'a> {
    admins: Vec<Admin<'a>>,
    step: usize,
}

impl<'a> Tour<'a> {
    /// Each request goes to a different node than the one before.
    fn next(&mut self) -> &Admin<'a> {
        self.step += 1;
        &self.admins[self.step % self.admins.len()]
    }

    async fn done(&mut self, path: &str, form: &str, value: serde_json::Value) {
        assert_eq!(self.next().post(path, form).await.value(), value, "{path} {form}");
    }

    /// Returns the number of tokens with this serial and the first one's owner.
    async fn seen(&mut self, serial: &str) -> (u64, Option<String>) {
        let page = self.next().get(&format!("/admin/show?serial={serial}")).await.value();
        let owner = page["data"][0]["User.username"].as_str().map(str::to_owned);
        (page["resultset"]["tokens"].as_u64().unwrap(), owner)
    }
}

/// Creates and removes a client's tokens; returns the number of its requests.
async fn client(mut tour: Tour<'_>, client: usize) -> usize {
    let first = tour.step;
    for round in 0..ROUNDS {
        let serial = format!("C{client}R{round}");
        let form = format!("type=hmac&serial={serial}&otpkey={SEED}");
        tour.done("/admin/init", &form, json!(true)).await;
        assert_eq!(tour.seen(&serial).await, (1, Some(String::new())));
        tour.done("/admin/assign", &format!("serial={serial}&user=alice"), json!(true)).await;
        assert_eq!(tour.seen(&serial).await, (1, Some("alice".to_owned())));
        tour.done("/admin/remove", &format!("serial={serial}"), json!(1)).await;
        assert_eq!(tour.seen(&serial).await, (0, None));
    }
    tour.step - first
}

/// Returns the row hashes and per-action counts for a range of a node's audit log.
async fn trail(server: &Server, from: u64, to: u64) -> (Vec<[u8; 32]>, BTreeMap<String, usize>) {
    let history = server.node.store().history();
    let begin = Instant::now();
    let rows = loop {
        let rows = history.range(from, to, usize::MAX).unwrap();
        if rows.len() == usize::try_from(to + 1 - from).unwrap() {
            break rows;
        }
        assert!(begin.elapsed() < PATIENCE, "{} of rows {from} to {to}", rows.len());
        tokio::time::sleep(Duration::from_millis(20)).await;
    };
    let mut actions = BTreeMap::new();
    for row in &rows {
        if let Some(HistoryRow::Audit(audit)) = history.row(row.number).unwrap() {
            *actions.entry(audit.action.to_string()).or_default() += 1;
        }
    }
    (rows.into_iter().map(|row| row.hash).collect(), actions)
}

#[tokio::test(flavor = "multi_thread")]
async fn twenty_clients_at_three_nodes_see_each_others_writes_and_leave_one_row_per_request() {
    let trio = Trio::start().await;
    let session = trio.servers[0].admin().await;
    trio.servers[0].realm(&session).await;
    let before = trio.servers[0].node.store().barrier().await.unwrap().history().number;
    let clients = (0..CLIENTS).map(|number| {
        let admins = trio.servers.iter().map(|server| session.at(server)).collect();
        client(Tour { admins, step: number }, number)
    });
    let requests: usize = futures::future::join_all(clients).await.into_iter().sum();
    assert_eq!(requests, CLIENTS * ROUNDS * 6);
    let after = trio.servers[0].node.store().barrier().await.unwrap().history().number;
    let first = trail(&trio.servers[0], before + 1, after).await;
    let each = CLIENTS * ROUNDS;
    let expected =
        [("admin/assign", each), ("admin/init", each), ("admin/remove", each), ("admin/show", 3 * each)];
    assert_eq!(first.1, expected.map(|(action, count)| (action.to_owned(), count)).into());
    for other in &trio.servers[1..] {
        assert_eq!(trail(other, before + 1, after).await, first);
    }
    assert_eq!(session.get("/admin/logout").await.value(), true);
    for server in &trio.servers {
        assert_eq!(session.at(server).get("/admin/show").await.status, StatusCode::UNAUTHORIZED);
    }
}
