//! Golden tests for log contents: transactions, audit log rows, commands, batches and replies.

use std::sync::Arc;

use bytes::Bytes;
use tessera_core::audit::signature::SealV1;
use tessera_core::audit::{AuditLogRow, AuditRowV1, ReportRowV1};
use tessera_core::record::{IndexKey, Key, Record};
use tessera_core::state::txn::{Dependency, Expectation, Outcome, Revision, Txn, TxnId};
use tessera_raft::format::batch::{Batch, Command, CommandReply, decode_command, encode_command};
use tessera_raft::format::codec;
use tessera_raft::format::type_config::Payload;

use super::{NOW, check, check_enum, read_golden_file, usage};

fn audit() -> AuditRowV1 {
    AuditRowV1 {
        at: NOW,
        action: "validate/check".into(),
        success: true,
        serial: "HOTP1".into(),
        token_type: "hmac".into(),
        user: "alice".into(),
        realm: "corp".into(),
        administrator: "'admin@linotp_admins (LinOTP_local_admins)'".into(),
        action_detail: "wrong otp value".into(),
        info: "info".into(),
        server: "node-1".into(),
        client: "192.0.2.7".into(),
        request_id: "0f8fad5bd9cb469f".into(),
        account: "".into(),
        reason: "".into(),
    }
}

fn txn() -> Txn {
    let usage_key = Key::Usage("HOTP1".into());
    Txn {
        now: NOW,
        expects: vec![
            Expectation { dependency: Dependency::Record(usage_key.clone()), revision: Revision(7) },
            Expectation { dependency: Dependency::Index(IndexKey::Configuration), revision: Revision(0) },
        ],
        writes: vec![
            (usage_key, Some(Record::Usage(Arc::new(usage())))),
            (Key::Challenge("77.01".into()), None),
        ],
        audit_rows: vec![AuditLogRow::Audit(audit())],
    }
}

fn conflict() -> Outcome {
    Outcome::Conflict(Dependency::Record(Key::Usage("HOTP1".into())), Revision(8))
}

fn commands() -> Vec<(&'static str, Command)> {
    let id = TxnId { session: 3, sequence: 900 };
    vec![
        ("txn", Command::Txn { id, acked_below: 899, txn: txn() }),
        ("open_session", Command::OpenSession { node: 2, incarnation: [7; 16] }),
        ("expire_sessions", Command::ExpireSessions { idle_since: NOW }),
        ("checkpoint", Command::Checkpoint),
        ("set_time_back", Command::SetTimeBack { time: NOW }),
    ]
}

#[test]
fn transactions_and_outcomes_match_golden_bytes() {
    check("txn", vec![("full", txn()), ("empty", Txn::default())]);
    check_enum(
        "dependency",
        vec![
            ("record", Dependency::Record(Key::Usage("HOTP1".into()))),
            ("index", Dependency::Index(IndexKey::Configuration)),
        ],
    );
    let report = ReportRowV1 {
        at: NOW,
        event: "token_init".into(),
        realm: "corp".into(),
        status: "active&assigned".into(),
        count: 300,
    };
    let seal = SealV1 { at: NOW, number: 300, hash: [9; 32], signature: Box::new([8; 64]) };
    check_enum(
        "history_row",
        vec![
            ("audit", AuditLogRow::Audit(audit())),
            ("report", AuditLogRow::Report(report)),
            ("seal", AuditLogRow::Seal(seal)),
            (
                "audit_with_account",
                AuditLogRow::Audit(AuditRowV1 { account: "staff:1001".into(), ..audit() }),
            ),
            (
                "audit_with_reason",
                AuditLogRow::Audit(AuditRowV1 {
                    account: "staff:1001".into(),
                    reason: "wrong_otp".into(),
                    ..audit()
                }),
            ),
        ],
    );
    let committed = Outcome::Committed(Revision(9));
    check_enum(
        "outcome",
        vec![
            ("committed", committed.clone()),
            ("conflict", conflict()),
            ("duplicate", Outcome::Duplicate(Box::new(committed))),
            ("unknown_session", Outcome::UnknownSession),
        ],
    );
}

#[test]
fn commands_and_batches_match_golden_bytes() {
    check_enum("command", commands());
    for (name, bytes) in read_golden_file("command") {
        let (_, command) = commands().into_iter().find(|(known, _)| *known == name).unwrap();
        assert_eq!(decode_command(&bytes).unwrap(), command);
        assert!((0..bytes.len()).all(|end| decode_command(&bytes[..end]).is_err()), "truncated {name}");
        assert!(decode_command(&[&bytes[..], &[0]].concat()).is_err(), "{name} with trailing data");
    }
    check_enum(
        "command_reply",
        vec![
            ("txn", CommandReply::Txn(conflict())),
            ("session", CommandReply::Session(4)),
            ("done", CommandReply::Done),
            ("checkpoint", CommandReply::Checkpoint(300)),
        ],
    );
    let commands: Vec<Bytes> =
        commands().iter().take(4).map(|(_, command)| encode_command(command).unwrap()).collect();
    let batch = Batch { time: NOW, commands };
    let bytes = read_golden_file("batch").remove("all").unwrap();
    assert_eq!(batch.encode().unwrap().0, bytes, "the batch encoding has changed");
    for bytes in read_golden_file("batch").into_values() {
        assert_eq!(Batch::decode(&Payload(bytes.into())).unwrap(), batch);
    }
}

#[test]
fn only_a_batch_that_shrinks_is_compressed() {
    let batch = |command: Vec<u8>| Batch { time: NOW, commands: vec![command.into()] };
    let repetitive = batch(b"alice".repeat(1000));
    let compressed = repetitive.encode().unwrap().compressed();
    assert!(compressed.0.len() < 500, "{compressed:?}");
    assert_eq!(Batch::decode(&compressed).unwrap(), repetitive);
    let without_repetition = (0..=255).flat_map(|byte: u8| [byte, byte.reverse_bits(), !byte]).collect();
    for command in [vec![0; 400], vec![0; 200_000], without_repetition] {
        let plain = batch(command).encode().unwrap();
        assert_eq!(plain.clone().compressed(), plain);
    }
}

/// Rows inside commands use a separate decoder, and an undecodable command would stop the node.
#[test]
fn every_row_kind_decodes_inside_a_command() {
    let audit_rows =
        read_golden_file("history_row").values().map(|row| codec::decode_plain(row).unwrap()).collect();
    let command = Command::Txn {
        id: TxnId { session: 1, sequence: 2 },
        acked_below: 1,
        txn: Txn { audit_rows, ..txn() },
    };
    assert_eq!(decode_command(&encode_command(&command).unwrap()).unwrap(), command);
}

#[test]
fn unknown_command_fails_to_decode() {
    assert!(decode_command(&[4, 0]).is_ok(), "the last known command");
    for number in 5..=250 {
        assert!(decode_command(&[number]).is_err() && decode_command(&[number, 0]).is_err());
    }
}
