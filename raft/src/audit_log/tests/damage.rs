//! Flipped bits, interrupted writes and deleted files.

use super::*;

fn flip(path: &Path, at: impl FnOnce(usize) -> usize) {
    let mut bytes = fs::read(path).unwrap();
    let at = at(bytes.len());
    bytes[at] ^= 1;
    fs::write(path, bytes).unwrap();
}

/// Returns a closed audit log with two complete segments, and one to which rows were only appended.
fn closed_audit_log() -> tempfile::TempDir {
    let (dir, audit_log) = audit_log_with_rows(170);
    tidy(&audit_log);
    dir
}

fn readable_rows(path: &Path) -> Vec<ChainedRow> {
    let (blocks, _) = segment_file::open(path).unwrap();
    blocks.into_iter().flat_map(|block| segment_file::read(path, block).unwrap_or_default()).collect()
}

#[test]
fn flipped_bit_anywhere_costs_at_most_its_block() {
    let (dir, all) = (tempfile::tempdir().unwrap(), rows(30));
    let path = dir.path().join("segment");
    let (listed, _) = segment_file::encode(&all[..15]).unwrap();
    fs::write(&path, &listed).unwrap();
    segment_file::append(&path, listed.len() as u64, &all[15..]).unwrap();
    let intact = fs::read(&path).unwrap();
    // Every byte of the table and of the first headers, and a sample of the others.
    for at in (0..intact.len())
        .filter(|at| *at < 40 || (listed.len()..listed.len() + 16).contains(at) || at % 37 == 0)
    {
        fs::write(&path, &intact).unwrap();
        flip(&path, |_| at);
        let left = readable_rows(&path);
        assert!(left.len() >= 30 - 12 && left.iter().all(|row| all.contains(row)), "byte {at}: {left:?}");
    }
}

#[test]
fn block_hidden_in_a_row_is_not_believed_after_an_interrupted_write() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("segment");
    segment_file::append(&path, 0, &rows(1)).unwrap();
    let block = fs::read(&path).unwrap();
    fs::write(&path, [&block[..20], &block, b"more of the row"].concat()).unwrap();
    assert_eq!(readable_rows(&path), []);
}

#[test]
fn interrupted_write_is_overwritten_by_the_replay() {
    let dir = closed_audit_log();
    let path = segment_path(dir.path(), 2);
    let bytes = fs::read(&path).unwrap();
    fs::write(&path, &bytes[..bytes.len() - 5]).unwrap();
    let audit_log = reopen(dir.path());
    assert!((158..170).contains(&audit_log.reader().tail().unwrap().number));
    audit_log.append_applied(rows(180)).unwrap();
    drop(audit_log);
    let audit_log = reopen(dir.path());
    tidy(&audit_log);
    assert_eq!((all_rows(&audit_log), audit_log.reader().status().chain_mismatches), (rows(180), 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn damage_is_reported_kept_as_evidence_and_can_be_repaired() {
    type Damage = fn(&Path);
    let cases: [(_, Damage, _); 5] = [
        (0, |path| flip(path, |len| len / 2), 12),
        (2, |path| flip(path, |len| len / 3), 12),
        (1, |path| fs::write(path, &fs::read(path).unwrap()[..1000]).unwrap(), 64),
        (1, |path| fs::write(path, b"").unwrap(), 64),
        (1, |path| fs::remove_file(path).unwrap(), 64),
    ];
    for (segment, damage, lost_max) in cases {
        let dir = closed_audit_log();
        let path = segment_path(dir.path(), segment);
        damage(&path);
        let damaged = fs::read(&path).ok();
        let audit_log = Arc::new(reopen(dir.path()));
        let reader = audit_log.reader();
        assert!(reader.verify(1, 170, 999).unwrap().error.is_some());
        let scrub = tokio::spawn(audit_log.clone().scrub_periodically());
        wait_for("the damage is reported", || reader.status().chain_mismatches > 0);
        audit_log.drain().unwrap();
        let evidence = dir.path().join("history.damaged-1").join(path.file_name().unwrap());
        assert_eq!(fs::read(evidence).ok(), damaged);
        let missing = reader.first_gap(170).unwrap().unwrap();
        let (lost, left): (Vec<_>, _) = rows(170).into_iter().partition(|row| missing.contains(&row.number));
        assert!(lost.len() <= lost_max, "{missing:?}");
        assert_eq!(all_rows(&audit_log), left);
        audit_log.insert_verified(lost).unwrap();
        assert_eq!((all_rows(&audit_log), reader.status().contiguous_up_to), (rows(170), 170));
        scrub.abort();
    }
}

#[test]
fn replay_restores_the_rows_of_a_damaged_block() {
    let dir = closed_audit_log();
    flip(&segment_path(dir.path(), 1), |len| len / 2);
    let audit_log = reopen(dir.path());
    audit_log.append_applied(rows(170)).unwrap();
    audit_log.flush().unwrap();
    assert_eq!((all_rows(&audit_log), audit_log.reader().status().contiguous_up_to), (rows(170), 170));
}

#[test]
fn damaged_last_block_or_manifest_does_not_prevent_a_start() {
    let (dir, audit_log) = audit_log_with_rows(128);
    audit_log.trim(head_at(70)).unwrap();
    tidy(&audit_log);
    drop(audit_log);
    flip(&segment_path(dir.path(), 1), |len| len - 1);
    flip(&dir.path().join("history/segments/manifest"), |len| len / 2);
    let audit_log = reopen(dir.path());
    audit_log.trim(head_at(70)).unwrap();
    let tail = audit_log.reader().tail().unwrap().number;
    assert!((116..128).contains(&tail));
    assert_eq!(
        (all_rows(&audit_log), audit_log.reader().status().contiguous_up_to),
        (rows(tail).split_off(70), tail)
    );
}
