//! Measures how a snapshot affects login latency, on three durable in-process nodes with a million tokens.
//!
//! Run `cargo bench -p tessera-benches --bench snapshot`. Set `TESSERA_BENCH_TOKENS=100000` for a smaller
//! state.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::indexing_slicing,
    reason = "benchmarks print their results and panic on failure"
)]

#[path = "support/cluster.rs"]
mod cluster;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use tessera_benches::{full_or_brief, size};
use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;
use tessera_core::decide::login::validate::{Check, CheckSerial};
use tessera_core::decide::system::applications::SetApplication;
use tessera_core::decision::facts::Caller;
use tessera_core::record::ApplicationKind;
use tessera_core::secret::SecretText;
use tessera_core::token::init::{Init, SeedSource};
use tessera_node::Node;
use tokio::sync::Barrier;
use tokio::task::JoinSet;

/// Disables automatic snapshots, so that only the requested ones run.
const NO_AUTOMATIC_SNAPSHOTS: &str = "snapshot_transactions = 100000000\nsnapshot_log_mib = 65536";
/// The test key from RFC 4226 appendix D, and its hex form.
const KEY: &[u8] = b"12345678901234567890";
const SEED: &str = "3132333435363738393031323334353637383930";
const ENROLLMENT_WORKERS: u64 = 192;
const CLIENTS: usize = 64;

fn caller(action: &str) -> Caller {
    Caller { action: action.to_owned(), ..Caller::default() }
}

async fn enroll(nodes: &[Node], tokens: u64) {
    let (kind, address) = (Some(ApplicationKind::Linotp), Some(vec!["127.0.0.1".to_owned()]));
    let callers = SetApplication { name: "linotp".to_owned(), kind, address, ..SetApplication::default() };
    nodes[0].run(callers, caller("system/setApplication")).await.unwrap().unwrap();
    let next = Arc::new(AtomicU64::new(0));
    let mut workers = JoinSet::new();
    for (node, _) in nodes.iter().cycle().zip(0..ENROLLMENT_WORKERS) {
        let (node, next) = (node.clone(), next.clone());
        workers.spawn(async move {
            loop {
                let number = next.fetch_add(1, Ordering::Relaxed);
                if number >= tokens {
                    return;
                }
                let init = Init {
                    serial: Some(serial(number)),
                    seed: SeedSource { provided: Some(SecretText::from(SEED)), generate: false },
                    ..Init::default()
                };
                node.run(init, caller("admin/init")).await.unwrap().unwrap();
            }
        });
    }
    while let Some(result) = workers.join_next().await {
        result.unwrap();
    }
}

fn serial(number: u64) -> String {
    format!("B{number:07}")
}

/// Clients that keep logging in with fresh OTPs until stopped. Each client has its own tokens.
struct Load {
    stop: Arc<AtomicBool>,
    workers: JoinSet<Vec<(Instant, Duration)>>,
}

impl Load {
    /// Starts the clients, and returns once each has logged in. `counters` holds each token's next counter.
    async fn start(nodes: &[Node], counters: &Arc<[AtomicU64]>) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let started = Arc::new(Barrier::new(CLIENTS + 1));
        let mut workers = JoinSet::new();
        for client in 0..CLIENTS {
            let (nodes, counters, stop, started) =
                (nodes.to_vec(), counters.clone(), stop.clone(), started.clone());
            workers.spawn(async move {
                let hotp = Hotp::new(KEY, HashAlgorithm::Sha1, 6).unwrap();
                let mut samples = Vec::new();
                let own = (client..counters.len()).step_by(CLIENTS);
                for (number, node) in own.cycle().zip(nodes.iter().cycle()) {
                    if stop.load(Ordering::Relaxed) {
                        break;
                    }
                    let otp = hotp.code(counters[number].fetch_add(1, Ordering::Relaxed));
                    let check = CheckSerial(Check {
                        serial: Some(serial(u64::try_from(number).unwrap())),
                        pass: Some(SecretText::from(otp.as_str())),
                        ..Check::default()
                    });
                    let start = Instant::now();
                    let verdict = node.run(check, caller("validate/check_s")).await.unwrap().unwrap();
                    assert!(verdict.accepted(), "token {number}");
                    samples.push((start, start.elapsed()));
                    if samples.len() == 1 {
                        started.wait().await;
                    }
                }
                samples
            });
        }
        tokio::select! {
            _ = started.wait() => {}
            result = workers.join_next() => unreachable!("a client failed or has no token: {result:?}"),
        }
        Self { stop, workers }
    }

    async fn end(mut self) -> Vec<(Instant, Duration)> {
        self.stop.store(true, Ordering::Relaxed);
        let mut all = Vec::new();
        while let Some(samples) = self.workers.join_next().await {
            all.extend(samples.unwrap());
        }
        all
    }
}

fn print_latencies(name: &str, latencies: impl Iterator<Item = Duration>, time: Duration) -> u64 {
    let mut histogram = Histogram::<u64>::new(3).unwrap();
    for latency in latencies {
        histogram.record(u64::try_from(latency.as_micros()).unwrap().max(1)).unwrap();
    }
    assert!(!histogram.is_empty(), "no login ran {name}");
    let p99 = histogram.value_at_quantile(0.99);
    println!(
        "{name:24} {:>6} logins in {:>6} ms, p50 {:>6} us, p99 {p99:>6} us, max {:>7} us",
        histogram.len(),
        time.as_millis(),
        histogram.value_at_quantile(0.5),
        histogram.max(),
    );
    p99
}

/// Measures logins without a snapshot, then while all nodes take one. Returns both p99 latencies.
async fn run_round(nodes: &[Node], counters: &Arc<[AtomicU64]>) -> (u64, u64) {
    let start = Instant::now();
    let load = Load::start(nodes, counters).await;
    tokio::time::sleep(Duration::from_millis(full_or_brief(10_000, 200))).await;
    let requested_at = Instant::now();
    let before: Vec<u64> = nodes.iter().map(|node| node.store().status().snapshot_index).collect();
    for node in nodes {
        node.store().snapshot().await.unwrap();
    }
    let has_new_snapshot = |(node, before): (&Node, &u64)| node.store().status().snapshot_index > *before;
    while !nodes.iter().zip(&before).all(has_new_snapshot) {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let done = Instant::now();
    let samples = load.end().await;
    let baseline = samples.iter().filter(|(at, time)| *at + *time < requested_at).map(|(_, time)| *time);
    let during_snapshot =
        samples.iter().filter(|(at, time)| *at < done && *at + *time > requested_at).map(|(_, time)| *time);
    (
        print_latencies("without snapshot", baseline, requested_at - start),
        print_latencies("during snapshots", during_snapshot, done - requested_at),
    )
}

fn main() {
    let tokens = size("TESSERA_BENCH_TOKENS", 1_000_000, 256).unwrap();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let dir = tempfile::tempdir().unwrap();
        let nodes = cluster::start(dir.path(), NO_AUTOMATIC_SNAPSHOTS).await;
        let start = Instant::now();
        enroll(&nodes, tokens).await;
        println!("{tokens} tokens enrolled in {} s", start.elapsed().as_secs());
        let counters = (0..tokens).map(|_| AtomicU64::new(0)).collect();
        for _ in 0..full_or_brief(4, 1) {
            let (baseline, during) = run_round(&nodes, &counters).await;
            println!("p99 ratio: {}.{:02}", during / baseline, during % baseline * 100 / baseline);
        }
        for node in &nodes {
            node.shutdown().await;
        }
    });
}
