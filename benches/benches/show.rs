//! Measures token list queries over 100,000 tokens, using the leader's web API in a durable three-node cluster that
//! runs in-process.
//!
//! Run `cargo bench -p tessera-benches --bench show`. Set `TESSERA_BENCH_TOKENS=1000000` for more tokens.
//! Besides latency, the benchmark reports CPU time, which is more reliable on a busy machine.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::indexing_slicing,
    reason = "benchmarks print their results and panic on failure"
)]

#[path = "support/cluster.rs"]
mod cluster;

use std::fmt::Write as _;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use hdrhistogram::Histogram;
use http::header::{CONTENT_TYPE, COOKIE, SET_COOKIE};
use http::{Request, Response, StatusCode};
use http_body_util::BodyExt as _;
use serde_json::Value;
use tessera_api::{Api, ApiSettings, Routes, services};
use tessera_benches::{full_or_brief, size};
use tessera_core::record::{Key, Record, TokenV1, UsageV1};
use tessera_core::state::StateRead as _;
use tessera_core::state::txn::{Outcome, Txn};
use tessera_core::user::{Owner, RealmName, ResolverSpec, Serial, UserId};
use tessera_node::Node;

/// Uses the same allocator as the server, because allocation is a significant part of the cost of listing tokens.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const PASSWORD: &str = "benchmark+only";
const RESOLVER: &str = "useridresolver.PasswdIdResolver.IdResolver.pwres";
const USERS: usize = 50_000;
const BATCH_SIZE: usize = 1000;

/// Typical queries from the admin UI and from scripts, and the page that each asks for.
const QUERIES: [(&str, &str, u32); 6] = [
    ("by description, text", "filter=spare", 1),
    ("by serial, realm and text", "viewrealm=staff&filter=key&sortby=TokenSerialnumber&sortdir=desc", 3),
    ("by fail counter, text", "filter=key&sortby=FailCount&sortdir=desc", 1),
    ("by owner, active only", "filter=/:active:/&sortby=Userid", 100),
    ("one user's tokens", "user=user7919&realm=staff", 1),
    ("everything, last page", "sortby=CreationDate", 2000),
];

const PEER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 4711);

/// An administrator session on one node.
struct Admin {
    router: Routes,
    cookies: String,
    csrf: String,
}

impl Admin {
    async fn login(router: Routes) -> Self {
        let request = form("/admin/login").body(Body::from(format!("username=admin&password={PASSWORD}")));
        let reply = router.handle(PEER, request.unwrap()).await;
        let cookies: Vec<String> = reply
            .headers()
            .get_all(SET_COOKIE)
            .iter()
            .map(|line| line.to_str().unwrap().split(';').next().unwrap().to_owned())
            .collect();
        let csrf = cookies.iter().find_map(|cookie| cookie.strip_prefix("csrf_access_token=")).unwrap();
        Self { router, csrf: csrf.to_owned(), cookies: cookies.join("; ") }
    }

    async fn set(&self, path: &str, parameters: &str) {
        let request = form(path).header(COOKIE, &self.cookies).header("X-CSRF-TOKEN", &self.csrf);
        let reply = self.router.handle(PEER, request.body(Body::from(parameters.to_owned())).unwrap());
        assert_eq!(value(reply.await).await, true, "{path}");
    }

    async fn show(&self, query: &str) -> Value {
        let request = Request::get(format!("/admin/show?{query}")).header(COOKIE, &self.cookies);
        value(self.router.handle(PEER, request.body(Body::empty()).unwrap()).await).await
    }
}

fn form(path: &str) -> http::request::Builder {
    Request::post(path).header(CONTENT_TYPE, "application/x-www-form-urlencoded")
}

async fn value(reply: Response<Body>) -> Value {
    assert_eq!(reply.status(), StatusCode::OK);
    let body = reply.into_body().collect().await.unwrap().to_bytes();
    let json: Value = serde_json::from_slice(&body).unwrap();
    json["result"]["value"].clone()
}

/// Creates the users and their realm, and gives them copies of one enrolled token.
async fn populate(dir: &Path, node: &Node, admin: &Admin, tokens: usize) {
    let mut passwd = String::new();
    for user in 0..USERS {
        writeln!(passwd, "user{user}:x:{user}:100:User {user},,,,user{user}@example.com:/:/bin/sh").unwrap();
    }
    let file = dir.join("passwd");
    std::fs::write(&file, passwd).unwrap();
    let parameters = format!("name=pwres&type=passwdresolver&fileName={}", file.display());
    admin.set("/system/setResolver", &parameters).await;
    admin.set("/system/setRealm", &format!("realm=staff&resolvers={RESOLVER}")).await;
    admin.set("/admin/init", "type=hmac&genkey=1&serial=ZERO").await;
    let store = node.store();
    let template = store.view().record(&Key::Token("ZERO".into())).unwrap().record;
    let Record::Token(template) = template else { unreachable!("a token key always holds a token record") };
    for first in (0..tokens).step_by(BATCH_SIZE) {
        let numbers = first..(first + BATCH_SIZE).min(tokens);
        let writes = numbers.flat_map(|number| records(&template, number)).collect();
        let txn = Txn { now: store.now(), writes, ..Txn::default() };
        assert!(matches!(store.commit(txn).await.unwrap(), Outcome::Committed(_)));
    }
}

/// Builds a token and its usage record. Serials are scrambled so that a page's tokens are not adjacent in
/// storage.
fn records(template: &TokenV1, number: usize) -> [(Key, Option<Record>); 2] {
    let shuffled_id = number.wrapping_mul(7919) % 1_000_003;
    let serial = Serial::from(format!("OATH{shuffled_id:08}"));
    let token = TokenV1 {
        description: format!("{} {shuffled_id}", ["key ring", "spare", "phone", "Hardware Key"][number % 4])
            .into(),
        owner: (!number.is_multiple_of(5)).then(|| Owner {
            resolver: ResolverSpec::from(RESOLVER),
            user_id: UserId::from((shuffled_id % USERS).to_string()),
        }),
        realms: if number.is_multiple_of(5) { Vec::new() } else { vec![RealmName::from("staff")] },
        active: !number.is_multiple_of(10),
        ..template.clone()
    };
    let usage = UsageV1 { fail_count: u32::try_from(shuffled_id % 7).unwrap(), ..UsageV1::default() };
    [
        (Key::Token(serial.clone()), Some(Record::Token(Arc::new(token)))),
        (Key::Usage(serial), Some(Record::Usage(Arc::new(usage)))),
    ]
}

/// Returns this process's CPU time, which the kernel reports in hundredths of a second.
fn cpu_time() -> Duration {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap();
    let fields: Vec<&str> = stat.rsplit_once(") ").unwrap().1.split(' ').collect();
    let ticks: u64 = fields[11..13].iter().map(|field| field.parse::<u64>().unwrap()).sum();
    Duration::from_millis(ticks * 10)
}

async fn measure(admin: &Admin, name: &str, query: &str, iterations: u32) {
    let mut times = Histogram::<u64>::new(3).unwrap();
    let found = admin.show(query).await;
    assert!(found["resultset"]["tokens"].as_u64().unwrap() > 0, "{name}");
    let cpu = cpu_time();
    for _ in 0..iterations {
        let start = Instant::now();
        admin.show(query).await;
        times.record(u64::try_from(start.elapsed().as_micros()).unwrap()).unwrap();
    }
    let cpu = (cpu_time() - cpu) / iterations;
    println!(
        "{name:26} {:>6} of {:>6} tokens, p50 {:>6} us, p99 {:>6} us, max {:>6} us, CPU {:>6} us",
        found["data"].as_array().unwrap().len(),
        found["resultset"]["tokens"],
        times.value_at_quantile(0.5),
        times.value_at_quantile(0.99),
        times.max(),
        cpu.as_micros(),
    );
}

fn main() {
    let tokens = size("TESSERA_BENCH_TOKENS", 100_000, 100).unwrap();
    let iterations = full_or_brief(200, 1);
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let dir = tempfile::tempdir().unwrap();
        let nodes = cluster::start(dir.path(), "").await;
        let leader = nodes[0].store().status().leader.unwrap();
        let node = &nodes[usize::try_from(leader).unwrap() - 1];
        let api = Api { node: node.clone(), settings: ApiSettings::default() };
        let admin = Admin::login(services(api).unwrap().0).await;
        populate(dir.path(), node, &admin, tokens).await;
        println!("{tokens} tokens of {USERS} users, {iterations} requests each, sent sequentially");
        for (name, query, page) in QUERIES {
            let query = format!("{query}&pagesize=50&page={}", full_or_brief(page, 1));
            measure(&admin, name, &query, iterations).await;
        }
        for node in &nodes {
            node.shutdown().await;
        }
    });
}
