//! Write-ahead log recovery after `kill -9` and corruption.

use std::{
    collections::BTreeMap,
    fs::{self, OpenOptions},
    io::{BufRead, BufReader, Write},
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::mpsc::channel,
};

use bytes::Bytes;
use tessera_raft::format::type_config::ClusterId;
use tessera_raft::storage::wal::{
    Completion, EntryKind, EntryRecord, LogContents, LogPosition, OpenError, VoteRecord, Wal, WalConfig,
};

use crate::file_handles::wait_durable;

const CHILD_DIR_ENV_VAR: &str = "TESSERA_KILL_CHILD";
const CHILD_SEED_ENV_VAR: &str = "TESSERA_KILL_SEED";
const ROUNDS_ENV_VAR: &str = "TESSERA_KILL_ROUNDS";
/// Maximum number of requests that the child has in flight.
const IN_FLIGHT: usize = 4;
const COPIES: u64 = 12;

/// The `SplitMix64` generator by Steele, Lea and Flood, which is good enough for choosing operations.
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    fn next_below(&mut self, limit: u64) -> u64 {
        self.next() % limit
    }
}

#[derive(Clone, Debug)]
enum Operation {
    Append(Vec<EntryRecord>),
    Vote(VoteRecord),
    Truncate { from: u64, last: Option<LogPosition> },
    Purge(LogPosition),
}

/// The expected contents of the log.
#[derive(Clone, PartialEq, Debug, Default)]
struct Model {
    entries: BTreeMap<u64, EntryRecord>,
    purged: Option<LogPosition>,
    vote: Option<VoteRecord>,
}

impl Model {
    fn from_log(contents: &LogContents) -> Self {
        let entries = contents.entries.iter().map(|entry| (entry.position.index, entry.clone())).collect();
        Self { entries, purged: contents.purged, vote: contents.vote }
    }

    fn last(&self) -> Option<LogPosition> {
        self.entries.values().next_back().map(|entry| entry.position).or(self.purged)
    }

    /// Generates a random operation: an append of 1 to 8 entries, a vote, a truncation or a purge.
    fn next(&self, random: &mut Random) -> Operation {
        let count = u64::try_from(self.entries.len()).unwrap();
        let first = self.entries.keys().next().copied().unwrap_or(0);
        let vote = self.vote.unwrap_or_default();
        match random.next_below(12) {
            0 => Operation::Vote(VoteRecord {
                term: vote.term + 1,
                node: random.next_below(5),
                committed: false,
            }),
            1 if count > 2 => {
                let from = first + count - 1 - random.next_below(count.min(20) - 1);
                let last =
                    self.entries.range(..from).next_back().map(|(_, entry)| entry.position).or(self.purged);
                Operation::Truncate { from, last }
            }
            2 if count > 60 => {
                let upto = first + random.next_below(count - 10);
                Operation::Purge(self.entries[&upto].position)
            }
            _ => {
                let next = self.last().map_or(0, |last| last.index + 1);
                let entries = (0..=random.next_below(8)).map(|offset| {
                    let position = LogPosition { term: vote.term, node: 1, index: next + offset };
                    let word = random.next().to_le_bytes();
                    let length = usize::try_from(random.next_below(600)).unwrap();
                    let body: Bytes = word.iter().copied().cycle().take(length).collect();
                    EntryRecord { position, kind: EntryKind::Normal, body }
                });
                Operation::Append(entries.collect())
            }
        }
    }

    /// Applies an operation and returns each intermediate on-disk state, ending with the final one.
    fn apply(&mut self, operation: &Operation) -> Vec<Self> {
        let mut states = Vec::new();
        match operation {
            Operation::Append(entries) => {
                for entry in entries {
                    self.entries.insert(entry.position.index, entry.clone());
                    states.push(self.clone());
                }
                return states;
            }
            Operation::Vote(vote) => self.vote = Some(*vote),
            Operation::Truncate { from, .. } => drop(self.entries.split_off(from)),
            Operation::Purge(upto) => {
                self.entries = self.entries.split_off(&(upto.index + 1));
                self.purged = Some(*upto);
            }
        }
        states.push(self.clone());
        states
    }
}

fn config(dir: &Path) -> WalConfig {
    WalConfig { segment_bytes: 64 * 1024, ..WalConfig::new(dir, ClusterId(9), 1) }
}

fn request(wal: &Wal, operation: Operation, done: Completion) {
    match operation {
        Operation::Append(entries) => wal.append(entries, done),
        Operation::Vote(vote) => wal.save_vote(vote, done),
        Operation::Truncate { from, last } => wal.truncate(from, last, done),
        Operation::Purge(upto) => wal.purge(upto, done),
    }
}

/// Not a real test: this is the child process that [`acknowledged_writes_survive_sigkill`] kills.
#[test]
fn child_process_for_kill_test() {
    let (Ok(dir), Ok(seed)) = (std::env::var(CHILD_DIR_ENV_VAR), std::env::var(CHILD_SEED_ENV_VAR)) else {
        return;
    };
    let (wal, contents) = Wal::open(config(Path::new(&dir))).unwrap();
    let mut model = Model::from_log(&contents);
    let mut random = Random(seed.parse().unwrap());
    let (sender, acknowledged) = channel();
    let mut in_flight = 0;
    let mut output = std::io::stdout().lock();
    loop {
        while in_flight < IN_FLIGHT {
            let operation = model.next(&mut random);
            model.apply(&operation);
            let sender = sender.clone();
            request(&wal, operation, Box::new(move |outcome| sender.send(outcome).unwrap()));
            in_flight += 1;
        }
        acknowledged.recv().unwrap().unwrap();
        in_flight -= 1;
        writeln!(output, "\nacknowledged").unwrap();
        output.flush().unwrap();
    }
}

/// Starts the child, kills it after some acknowledgements and returns how many operations it had acknowledged.
fn run_child(dir: &Path, seed: u64, kill_after: u64) -> u64 {
    let mut child = Command::new(std::env::current_exe().unwrap())
        .args(["durability::child_process_for_kill_test", "--exact", "--nocapture", "--test-threads=1"])
        .env(CHILD_DIR_ENV_VAR, dir)
        .env(CHILD_SEED_ENV_VAR, seed.to_string())
        .stdout(Stdio::piped())
        .stderr(Stdio::inherit())
        .spawn()
        .unwrap();
    let mut acknowledged = 0;
    let mut killed = false;
    for line in BufReader::new(child.stdout.take().unwrap()).lines() {
        if line.unwrap() == "acknowledged" {
            acknowledged += 1;
        }
        if acknowledged == kill_after && !killed {
            child.kill().unwrap();
            killed = true;
        }
    }
    child.wait().unwrap();
    assert!(killed, "the child exited unexpectedly after {acknowledged} operations");
    acknowledged
}

/// Runs one round and checks that no acknowledged operation was lost. The log must contain all acknowledged operations,
/// optionally followed by records that were still in flight.
fn run_kill_round(dir: &Path, model: &mut Model, seed: u64) -> u64 {
    let mut random = Random(seed);
    let acknowledged = run_child(dir, seed, 1 + Random(!seed).next_below(120));
    for _ in 0..acknowledged {
        let operation = model.next(&mut random);
        model.apply(&operation);
    }
    let mut possible = vec![model.clone()];
    for _ in 0..IN_FLIGHT * 2 {
        let operation = model.next(&mut random);
        possible.extend(model.apply(&operation));
    }
    let (wal, contents) = Wal::open(config(dir)).unwrap();
    drop(wal);
    let found = Model::from_log(&contents);
    assert!(
        possible.contains(&found),
        "seed {seed}: {acknowledged} operations acknowledged, found {found:?}"
    );
    *model = found;
    acknowledged
}

#[test]
fn acknowledged_writes_survive_sigkill() {
    let rounds = std::env::var(ROUNDS_ENV_VAR).map_or(20, |rounds| rounds.parse().unwrap());
    let dir = tempfile::tempdir().unwrap();
    let mut model = Model::default();
    let acknowledged: u64 = (0..rounds).map(|seed| run_kill_round(dir.path(), &mut model, seed)).sum();
    assert!(acknowledged >= rounds);
    assert!(model.purged.is_some() && model.vote.is_some() && !model.entries.is_empty());
}

/// Builds a log with a writer that is killed several times, and returns the log's expected contents. The newest segment
/// is large enough that random corruption hits the records rather than the header.
fn build_crashed_log(dir: &Path) -> Model {
    let mut model = Model::default();
    for seed in 100.. {
        run_kill_round(dir, &mut model, seed);
        if seed >= 103 && used_len(&newest_segment(dir)) > 16 * 1024 {
            break;
        }
    }
    model
}

fn copy_dir(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy_dir(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), target).unwrap();
        }
    }
}

fn segments(dir: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<PathBuf> =
        fs::read_dir(dir.join("wal")).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths
}

/// Returns the offset at which a segment's records end, ignoring trailing zeros in the body of the last record.
fn used_len(path: &Path) -> u64 {
    let bytes = fs::read(path).unwrap();
    u64::try_from(bytes.iter().rposition(|byte| *byte != 0).unwrap() + 1).unwrap()
}

/// Recovery results for one kind of corruption.
#[derive(Default, Debug)]
struct RecoveryCounts {
    opened: u64,
    rejected: u64,
}

/// Corrupts copies of a log. Opening each copy must either recover all acknowledged data or fail with recovery
/// instructions.
fn check_corruption(corrupt: impl Fn(&Path, &mut Random)) -> RecoveryCounts {
    let original = tempfile::tempdir().unwrap();
    let model = build_crashed_log(original.path());
    let mut counts = RecoveryCounts::default();
    for seed in 0..COPIES {
        let copy = tempfile::tempdir().unwrap();
        copy_dir(original.path(), copy.path());
        corrupt(copy.path(), &mut Random(seed));
        match Wal::open(config(copy.path())) {
            Ok((_wal, contents)) => {
                assert_eq!(Model::from_log(&contents), model, "seed {seed}: recovered different contents");
                counts.opened += 1;
            }
            Err(error @ OpenError::Corrupt { .. }) => {
                assert!(error.to_string().contains("tessera cluster join"), "{error}");
                counts.rejected += 1;
            }
            Err(error) => panic!("seed {seed}: {error}"),
        }
    }
    counts
}

/// Overwrites a byte range with zeros, or with random bytes that differ from the originals.
fn overwrite(path: &Path, from: u64, length: u64, random: Option<&mut Random>) {
    let file = OpenOptions::new().read(true).write(true).open(path).unwrap();
    let mut bytes = vec![0; usize::try_from(length).unwrap()];
    if let Some(random) = random {
        file.read_exact_at(&mut bytes, from).unwrap();
        for byte in &mut bytes {
            *byte ^= u8::try_from(1 + random.next_below(255)).unwrap();
        }
    }
    file.write_all_at(&bytes, from).unwrap();
}

fn newest_segment(dir: &Path) -> PathBuf {
    segments(dir).pop().unwrap()
}

#[test]
fn wal_with_corrupt_acknowledged_tail_is_rejected() {
    for garbled in [false, true] {
        let counts = check_corruption(|dir, random| {
            let (path, length) = (newest_segment(dir), 16 + random.next_below(4080));
            overwrite(&path, used_len(&path) - length, length, garbled.then_some(random));
        });
        assert_eq!(counts.rejected, COPIES, "garbled: {garbled}, {counts:?}");
    }
}

#[test]
fn trailing_garbage_is_discarded() {
    let counts = check_corruption(|dir, random| {
        let path = newest_segment(dir);
        let from = used_len(&path) + 16;
        overwrite(&path, from, 300, Some(random));
    });
    assert_eq!(counts.opened, COPIES, "{counts:?}");
}

#[test]
fn single_corrupt_byte_is_rejected() {
    let counts = check_corruption(|dir, random| {
        let paths = segments(dir);
        let count = u64::try_from(paths.len()).unwrap();
        let path = &paths[usize::try_from(random.next_below(count)).unwrap()];
        let offset = random.next_below(used_len(path));
        overwrite(path, offset, 1, Some(random));
    });
    assert_eq!(counts.rejected, COPIES, "{counts:?}");
}

#[test]
fn truncation_by_4_kib_is_rejected() {
    let counts = check_corruption(|dir, random| {
        let path = newest_segment(dir);
        let end = used_len(&path);
        let length = end - 4096 - random.next_below(512);
        OpenOptions::new().write(true).open(&path).unwrap().set_len(length).unwrap();
    });
    assert_eq!(counts.rejected, COPIES, "{counts:?}");
}

#[test]
fn truncation_at_block_boundary_is_rejected() {
    let counts = check_corruption(|dir, random| {
        let path = newest_segment(dir);
        let boundary = ((used_len(&path) - 1) / 4096 - random.next_below(2)) * 4096;
        OpenOptions::new().write(true).open(&path).unwrap().set_len(boundary).unwrap();
    });
    assert_eq!(counts.rejected, COPIES, "{counts:?}");
}

#[test]
fn missing_segment_is_rejected() {
    let counts = check_corruption(|dir, random| {
        let paths = segments(dir);
        let count = u64::try_from(paths.len()).unwrap();
        fs::remove_file(&paths[usize::try_from(random.next_below(count)).unwrap()]).unwrap();
    });
    // Not every copy is rejected, because the deleted segment may have contained only purged entries, which is
    // harmless.
    assert!(counts.rejected > 0, "{counts:?}");
}

/// Simulates restoring an old copy of the log. The newer high-water mark reveals that entries or votes are missing.
#[test]
fn stale_log_copy_is_rejected() {
    for only_vote in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        let backup = tempfile::tempdir().unwrap();
        let mut model = build_crashed_log(dir.path());
        copy_dir(&dir.path().join("wal"), &backup.path().join("wal"));
        let (wal, _) = Wal::open(config(dir.path())).unwrap();
        let vote = VoteRecord { term: model.vote.unwrap().term + 1, node: 3, committed: false };
        let operation = if only_vote {
            Operation::Vote(vote)
        } else {
            let mut random = Random(1);
            std::iter::repeat_with(|| model.next(&mut random))
                .find(|operation| matches!(operation, Operation::Append(_)))
                .unwrap()
        };
        model.apply(&operation);
        wait_durable(|done| request(&wal, operation, done));
        drop(wal);
        fs::remove_dir_all(dir.path().join("wal")).unwrap();
        copy_dir(&backup.path().join("wal"), &dir.path().join("wal"));
        let error = Wal::open(config(dir.path())).unwrap_err();
        assert!(error.to_string().contains("had been acknowledged"), "{error}");
    }
}
