//! Behavior when the process runs out of file descriptors.

use std::{env, fs::File, process::Command, sync::mpsc::channel};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tessera_raft::format::type_config::ClusterId;
use tessera_raft::storage::wal::{Completion, EntryKind, EntryRecord, LogPosition, Wal, WalConfig};

use crate::support::TEST_TIMEOUT;

const CHILD_ENV_VAR: &str = "TESSERA_TEST_WITHOUT_FILE_HANDLES";

pub(crate) fn wait_durable(request: impl FnOnce(Completion)) {
    let (sender, receiver) = channel();
    request(Box::new(move |outcome| sender.send(outcome).unwrap()));
    receiver.recv_timeout(TEST_TIMEOUT).unwrap().unwrap();
}

const fn position(index: u64) -> LogPosition {
    LogPosition { term: 1, node: 1, index }
}

/// Appends an entry that fills a whole segment.
fn append(wal: &Wal, index: u64) {
    let entry =
        EntryRecord { position: position(index), kind: EntryKind::Normal, body: vec![7; 4096].into() };
    wait_durable(|done| wal.append(vec![entry], done));
}

#[test]
fn log_writes_succeed_when_file_descriptors_are_exhausted() {
    // Run in a child process, because the limit would also affect other tests.
    if env::var_os(CHILD_ENV_VAR).is_none() {
        let name = "file_handles::log_writes_succeed_when_file_descriptors_are_exhausted";
        let child = Command::new(env::current_exe().unwrap())
            .args(["--exact", name])
            .env(CHILD_ENV_VAR, "1")
            .output();
        let stdout = String::from_utf8(child.unwrap().stdout).unwrap();
        assert!(stdout.contains("ok. 1 passed"), "{stdout}");
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let config = WalConfig { segment_bytes: 4096, ..WalConfig::new(dir.path(), ClusterId(9), 1) };
    let (wal, _) = Wal::open(config.clone()).unwrap();
    (0..3).for_each(|index| append(&wal, index));

    // Open the directory before lowering the limit. Its entries are not read until they are counted.
    let segments = dir.path().join("wal").read_dir().unwrap();
    let limit = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: Some(0), ..limit }).unwrap();
    assert!(File::open(dir.path()).is_err());
    wait_durable(|done| wal.purge(position(1), done));
    (3..6).for_each(|index| append(&wal, index));
    assert_eq!(segments.count(), 3, "no segment was added or deleted");
    setrlimit(Resource::Nofile, limit).unwrap();

    append(&wal, 6);
    drop(wal);
    let (_wal, contents) = Wal::open(config).unwrap();
    assert!(contents.entries.iter().map(|entry| entry.position.index).eq(2..=6));
    assert_eq!(
        dir.path().join("wal").read_dir().unwrap().count(),
        2,
        "the deferred rollover and deletion have run"
    );
}
