//! Tests the promises of `docs/reference/threat-model.md` with seeded random walks, each on its own node.
//!
//! Every step is a lasting change by an administrator of any role, a user or a password thief. The actors then try the
//! secrets that they know, and the oracle must be able to justify every success. The model learns only from the replies
//! to these requests. Each world enables a random subset of the routes and policies (swarm testing), so that long chains
//! of a few operations are likely.
//!
//! `TESSERA_MODEL_WORLDS` sets the number of worlds, and `TESSERA_MODEL_SEED` the seed of the first.
//!
//! A failure prints its seed and steps. `./test soak` draws other worlds.
//!
//! Add a new writing route to `model/changes/` or, with a reason, to `excluded_routes.txt`. `oracle.rs` follows the
//! manual, never the code. `applications.rs` is a separate walk, whose callers pose as a laxer application.

mod applications;
mod changes;
mod entry_points;
mod keys;
mod old_server;
mod oracle;
mod random;
mod routes;
mod site;
mod state;
mod walk;

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::thread;

use self::entry_points::EntryPoint;
use self::oracle::Justification;
use self::walk::Report;

const WORLDS: u64 = 40;
/// Worlds mostly wait, because the server delays its rejections.
const CONCURRENT_WORLDS: usize = 8;

fn env_number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|text| text.parse().unwrap())
}

/// Runs a world on its own runtime, whose threads are named after the seed so that a panic reveals it.
fn run_world(seed: u64) -> Report {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let runtime = builder.worker_threads(1).thread_name(format!("seed {seed}")).enable_all().build().unwrap();
    runtime.block_on(runtime.spawn(walk::run(seed))).unwrap()
}

#[test]
fn random_changes_never_grant_unjustified_access() {
    let first = env_number("TESSERA_MODEL_SEED").unwrap_or(0);
    let worlds = env_number("TESSERA_MODEL_WORLDS").unwrap_or(WORLDS);
    let seeds = Mutex::new(first..first + worlds);
    let run = |seed| {
        let report = run_world(seed);
        if report.failure.is_some() {
            // Start no further worlds.
            *seeds.lock().unwrap() = 0..0;
        }
        report
    };
    let work = || std::iter::from_fn(|| seeds.lock().unwrap().next()).map(run).collect::<Vec<_>>();
    let reports: Vec<Report> = thread::scope(|scope| {
        let workers: Vec<_> = (0..CONCURRENT_WORLDS).map(|_| scope.spawn(work)).collect();
        workers.into_iter().flat_map(|worker| worker.join().unwrap()).collect()
    });

    let mut failures: Vec<&str> = reports.iter().filter_map(|report| report.failure.as_deref()).collect();
    failures.sort_by_key(|failure| failure.len());
    assert!(failures.is_empty(), "{} worlds failed:\n\n{}", failures.len(), failures.join("\n\n"));

    // Guard against a vacuous pass in which requests are rejected for being malformed.
    let successes: BTreeSet<&String> = reports.iter().flat_map(|report| &report.successes).collect();
    let entry_points = EntryPoint::ALL.into_iter().filter(|entry| entry.takes_code());
    let expected = changes::routes()
        .map(|route| route.path.to_owned())
        .chain(["single sign-on".to_owned()])
        .chain(entry_points.map(|entry| format!("{entry:?}")))
        .chain(Justification::ALL.map(|justification| format!("{justification:?}")));
    let missing: Vec<String> = expected.filter(|name| !successes.contains(name)).collect();
    assert!(worlds < WORLDS || missing.is_empty(), "never succeeded: {missing:?}");
}
