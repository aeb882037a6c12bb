//! Serializes the state to and from snapshot sections.
//!
//! Index members and expiries are rebuilt from the records. Index revisions must be stored, because transactions in the
//! log compare against them.

use tessera_core::record::IndexKey;
use tessera_core::state::txn::Revision;

use crate::format::codec;
use crate::format::type_config::{LogId, StoredMembership};
use crate::snapshot::{SnapshotDir, SnapshotError, SnapshotFile, SnapshotHeader, SnapshotReader};
use crate::state::{RecordLoader, State};

const COUNTERS_SECTION: u8 = 1;
const RECORDS_SECTION: u8 = 2;
const INDEX_REVISIONS_SECTION: u8 = 3;
const SESSIONS_SECTION: u8 = 4;

/// Writes a state as a snapshot.
pub(crate) fn store(
    dir: &SnapshotDir,
    state: &State,
    last_applied: Option<LogId>,
    membership: &StoredMembership,
) -> Result<SnapshotFile, SnapshotError> {
    let counts = vec![
        (COUNTERS_SECTION, 1),
        (RECORDS_SECTION, state.len() as u64),
        (INDEX_REVISIONS_SECTION, state.index_revisions().count() as u64),
        (SESSIONS_SECTION, state.sessions().count() as u64),
    ];
    let mut writer = dir.begin(SnapshotHeader {
        cluster: dir.cluster,
        last_log_id: last_applied.map(Into::into),
        membership_log_id: membership.log_id().map(Into::into),
        membership: membership.membership().into(),
        format_level: state.format_level(),
        counts,
    })?;
    let mut push = |section: u8, bytes: Result<Vec<u8>, codec::CodecError>| {
        let bytes = bytes.map_err(SnapshotError::Record)?;
        writer.push(section, &bytes)
    };
    push(COUNTERS_SECTION, codec::encode_plain(&(state.counters(), state.audit_head())))?;
    for record in state.records() {
        let mut bytes = Vec::with_capacity(256);
        push(RECORDS_SECTION, record.write(&mut bytes).map(|()| bytes))?;
    }
    for head in state.index_revisions() {
        push(INDEX_REVISIONS_SECTION, codec::encode_plain(&head))?;
    }
    for (id, session) in state.sessions() {
        push(SESSIONS_SECTION, codec::encode_plain(&(id, session)))?;
    }
    writer.finish()
}

/// Loads a snapshot and returns the state, the last applied log ID and the membership.
pub(crate) fn load(
    dir: &SnapshotDir,
    file: &SnapshotFile,
    supported_level: u32,
) -> Result<(State, Option<LogId>, StoredMembership), SnapshotError> {
    let mut reader = SnapshotReader::open(&file.path, dir.cluster)?;
    let header = reader.file.header.clone();
    if header.format_level > supported_level {
        return Err(SnapshotError::UnsupportedLevel {
            found: header.format_level,
            expected: supported_level,
        });
    }
    let (mut state, mut records) = (State::default(), RecordLoader::new(header.format_level));
    while let Some((section, bytes)) = reader.next_record()? {
        load_record(&mut state, &mut records, section, bytes).map_err(SnapshotError::Record)?;
    }
    state.load_records(records);
    let membership =
        StoredMembership::new(header.membership_log_id.map(LogId::from), header.membership.into());
    Ok((state, header.last_log_id.map(LogId::from), membership))
}

fn load_record(
    state: &mut State,
    records: &mut RecordLoader,
    section: u8,
    bytes: &[u8],
) -> Result<(), codec::CodecError> {
    match section {
        COUNTERS_SECTION => {
            let (counters, audit_head) = codec::decode_plain(bytes)?;
            *state = State::restore(counters, audit_head);
        }
        RECORDS_SECTION => records.add_record(bytes)?,
        INDEX_REVISIONS_SECTION => {
            let (index, revision): (IndexKey, Revision) = codec::decode_plain(bytes)?;
            records.add_index(&index, revision)?;
        }
        // This must be the sessions section, because the format level check rules out unknown sections.
        _ => {
            let (id, session) = codec::decode_plain(bytes)?;
            state.restore_session(id, session);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use tessera_core::time::UnixMillis;

    use super::*;
    use crate::format::type_config::ClusterId;
    use crate::state::tests::{any_decision, run};

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

        /// A snapshot plus the rest of the log must produce the same state as the full log.
        #[test]
        fn snapshot_plus_log_equals_full_replay(
            decisions in proptest::collection::vec(any_decision(), 2..30),
            cut in 0..30usize,
        ) {
            let (versions, log, rows) = run(&decisions);
            let cut = cut.min(log.len());
            let temp_dir = tempfile::tempdir().unwrap();
            let dir = SnapshotDir::open(temp_dir.path(), ClusterId(7)).unwrap();
            let file = store(&dir, &versions[cut], None, &StoredMembership::default()).unwrap();
            let (mut state, last_applied, _) = load(&dir, &file, 1).unwrap();
            prop_assert_eq!(last_applied, None);
            prop_assert_eq!(state.digest(), versions[cut].digest());
            prop_assert_eq!(state.expired_keys(UnixMillis(25), 100), versions[cut].expired_keys(UnixMillis(25), 100));
            let mut tail = Vec::new();
            for (at, (command, reply)) in log.into_iter().enumerate().skip(cut) {
                let time = UnixMillis(u64::try_from(at).unwrap());
                prop_assert_eq!(state.apply(time, command, &mut tail), reply);
            }
            prop_assert_eq!(state.digest(), versions[versions.len() - 1].digest());
            prop_assert_eq!(&tail[..], &rows[rows.len() - tail.len()..]);
        }
    }

    #[test]
    fn newer_format_level_is_rejected() {
        let temp_dir = tempfile::tempdir().unwrap();
        let dir = SnapshotDir::open(temp_dir.path(), ClusterId(7)).unwrap();
        let header = SnapshotHeader { cluster: dir.cluster, format_level: 2, ..SnapshotHeader::default() };
        let file = dir.begin(header).unwrap().finish().unwrap();
        assert!(matches!(
            load(&dir, &file, 1),
            Err(SnapshotError::UnsupportedLevel { found: 2, expected: 1 })
        ));
        assert!(load(&dir, &file, 2).is_ok());
    }
}
