//! Restores the golden backup of each format level, and checks the cases that must be rejected.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use tessera_core::decide::login::validate::{Check, CheckSerial};
use tessera_core::decision::facts::Caller;
use tessera_core::record::{Key, Record};
use tessera_core::secret::KeyId;
use tessera_core::state::StateRead as _;
use tessera_core::time::UnixMillis;
use tessera_node::backup::{
    BackupError, BackupKey, BackupSecret, RestoreOptions, RestoreReport, encrypt_stream, inspect, restore,
};
use tessera_node::config::testing::single_node_config;
use tessera_node::keys::StoredKeys;
use tessera_node::{Node, NodeConfig};

use crate::start::start_and_wait;

/// A backup written by the version that introduced its format level. Never regenerate these files.
///
/// Each contains the cluster key, an HOTP token (RFC 4226 seed, PIN 1234, first OTP already used) and a TOTP token with
/// the same seed.
struct GoldenBackup {
    level: u32,
    revision: u64,
    path: &'static str,
    key: &'static str,
    token: &'static str,
    secret_count: u64,
    counts: &'static [(&'static str, u64)],
}

/// Backup of a three-node cluster with a resolver, a realm and an encrypted setting.
const LEVEL_1: GoldenBackup = GoldenBackup {
    level: 1,
    revision: 8,
    path: concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/level-1.backup"),
    key: "dd4ae99e252fea37f7cfc8b0b89b854dcc9ea722f8265a5ecccfb900066880ce",
    token: "GOLDH1",
    secret_count: 6,
    counts: &[
        ("administrators", 1),
        ("cluster secrets", 2),
        ("realms", 2),
        ("resolvers", 2),
        ("settings", 35),
        ("token usages", 2),
        ("tokens", 2),
    ],
};

/// Backup of a single node with the policy `challenge_response=hmac`.
const LEVEL_3: GoldenBackup = GoldenBackup {
    level: 3,
    revision: 6,
    path: concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/level-3.backup"),
    key: "49bd6919593e45bc1bc6f11e854ae65e7d81ed83239d1955f19c12e1a5e21852",
    token: "GOLDH3",
    secret_count: 6,
    counts: &[
        ("administrators", 1),
        ("cluster secrets", 3),
        ("format levels", 1),
        ("lists of nodes", 1),
        ("lists of upgrades", 1),
        ("policies", 1),
        ("realms", 1),
        ("resolvers", 1),
        ("settings", 36),
        ("token usages", 2),
        ("tokens", 2),
    ],
};

/// Backup of a single node with a RADIUS client.
const LEVEL_4: GoldenBackup = GoldenBackup {
    level: 4,
    revision: 6,
    path: concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/level-4.backup"),
    key: "48ae2919a980271a83394ea448f5c442e888359f37d33edce719def21e188b10",
    token: "GOLDH4",
    secret_count: 7,
    counts: &[
        ("RADIUS clients", 1),
        ("administrators", 1),
        ("cluster secrets", 3),
        ("format levels", 1),
        ("lists of nodes", 1),
        ("lists of upgrades", 1),
        ("realms", 1),
        ("resolvers", 1),
        ("settings", 36),
        ("token usages", 2),
        ("tokens", 2),
    ],
};

fn backup_secret(dir: &Path, backup: &GoldenBackup) -> BackupSecret {
    let path = dir.join("backup.key");
    std::fs::write(&path, format!("tessera-backup-key 1\n{}\n", backup.key)).unwrap();
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600)).unwrap();
    BackupSecret::Key(BackupKey::load(&path).unwrap())
}

/// Returns a bootstrap node's configuration, without a key file.
fn config_without_key_file(dir: &Path) -> NodeConfig {
    let config = single_node_config(dir).unwrap();
    std::fs::remove_file(&config.cluster.key_file).unwrap();
    config
}

fn restore_golden(
    backup: &GoldenBackup,
    config: &NodeConfig,
    dir: &Path,
) -> Result<RestoreReport, BackupError> {
    let options = RestoreOptions { now: UnixMillis::from_seconds(1_900_000_000), otps_to_skip: 0 };
    restore(Path::new(backup.path), &backup_secret(dir, backup), config, options)
}

async fn is_accepted(node: &Node, serial: &str, pass: &str) -> bool {
    let (serial, pass) = (Some(serial.to_owned()), Some(pass.into()));
    let request = CheckSerial(Check { serial, pass, ..Check::default() });
    node.run(request, Caller::default()).await.unwrap().unwrap().accepted()
}

/// Restores a backup, and logs in with the restored token's next OTP.
async fn restore_and_verify(backup: &GoldenBackup) -> (Node, tempfile::TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let content = inspect(Path::new(backup.path), &backup_secret(dir.path(), backup), None).unwrap();
    assert_eq!((content.header.level, content.header.revision), (backup.level, backup.revision));
    assert_eq!(content.counts, backup.counts.iter().copied().collect::<BTreeMap<_, _>>());
    assert_eq!(content.included_keys, Some(vec![KeyId(1)]));
    let [key] = content.keys.as_slice() else { panic!("{:?}", content.keys) };
    assert_eq!((key.sealed, key.unreadable_count), (backup.secret_count, 0));

    let config = config_without_key_file(dir.path());
    assert!(restore_golden(backup, &config, dir.path()).unwrap().wrote_key_file);
    let node = start_and_wait(config).await;
    assert!(!is_accepted(&node, backup.token, "1234755224").await, "a used OTP must stay invalid");
    assert!(!is_accepted(&node, backup.token, "1235287082").await, "wrong PIN");
    assert!(is_accepted(&node, backup.token, "1234287082").await);
    (node, dir)
}

#[tokio::test(flavor = "multi_thread")]
async fn restores_format_level_1_backup() {
    let (node, _dir) = restore_and_verify(&LEVEL_1).await;
    let restore_row = node.store().audit_log().range(1, 1, 1).unwrap();
    let text = String::from_utf8_lossy(&restore_row[0].bytes).into_owned();
    assert!(
        text.contains("4c687883-7865-426f-827e-fdb6437b1555"),
        "the audit log should name the original cluster: {text}"
    );
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restores_level_3_backup() {
    let (node, _dir) = restore_and_verify(&LEVEL_3).await;
    let policy = node.store().view().record(&Key::Policy("pins".into())).map(|slot| slot.record);
    assert!(matches!(policy, Some(Record::Policy(policy)) if &*policy.action == "challenge_response=hmac"));
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restores_level_4_backup() {
    let (node, _dir) = restore_and_verify(&LEVEL_4).await;
    node.shutdown().await;
}

#[test]
fn nothing_is_written_if_keys_do_not_match() {
    let dir = tempfile::tempdir().unwrap();
    let config = single_node_config(dir.path()).unwrap();
    let error = restore_golden(&LEVEL_1, &config, dir.path()).unwrap_err();
    assert!(
        matches!(&error, BackupError::WrongKeys(text) if text.contains("does not match the backup")),
        "{error}"
    );
    assert!(!config.node.data_dir.exists());
    // Create a key file that has a newer key but not the one the backup needs.
    let mut keys = StoredKeys::read(&config.cluster.key_file).unwrap().open(None).unwrap();
    keys.add().unwrap();
    keys.remove(KeyId(1)).unwrap();
    StoredKeys::Plain(keys).replace(&config.cluster.key_file).unwrap();
    let error = restore_golden(&LEVEL_1, &config, dir.path()).unwrap_err();
    assert!(matches!(&error, BackupError::WrongKeys(text) if text.contains("is missing key 1")), "{error}");
    assert!(!config.node.data_dir.exists());
}

#[test]
fn restore_rejects_old_cluster_id_and_existing_data_directory() {
    let dir = tempfile::tempdir().unwrap();
    let mut config = config_without_key_file(dir.path());
    config.cluster.id = "4c687883-7865-426f-827e-fdb6437b1555".to_owned();
    let error = restore_golden(&LEVEL_1, &config, dir.path()).unwrap_err();
    assert!(error.to_string().contains("old nodes cannot connect"), "{error}");
    config.cluster.id = tessera_node::config::testing::CLUSTER_ID.to_owned();
    std::fs::create_dir(&config.node.data_dir).unwrap();
    let left: PathBuf = config.node.data_dir.join("wal.lock");
    std::fs::write(&left, "").unwrap();
    let error = restore_golden(&LEVEL_1, &config, dir.path()).unwrap_err();
    assert!(error.to_string().contains("is not empty"), "{error}");
    std::fs::remove_file(&left).unwrap();
    assert!(!config.cluster.key_file.exists(), "the key file must not be written before all checks pass");
    restore_golden(&LEVEL_1, &config, dir.path()).unwrap();
}

/// A browser download has the same format as a file created by the CLI.
#[tokio::test(flavor = "multi_thread")]
async fn backup_encrypted_by_the_node_is_complete() {
    let dir = tempfile::tempdir().unwrap();
    let node = start_and_wait(single_node_config(dir.path()).unwrap()).await;
    let path = dir.path().join("downloaded.backup");
    let secret = || BackupSecret::Passphrase("correct horse battery".into());
    let stream = node.backup(Caller::default()).await.unwrap();
    let (file, sealing) = (std::fs::File::create(&path).unwrap(), secret());
    tokio::task::spawn_blocking(move || encrypt_stream(stream, &sealing, file)).await.unwrap().unwrap();
    let content = inspect(&path, &secret(), None).unwrap();
    assert_eq!((content.counts["administrators"], content.included_keys), (1, None));

    // A truncated stream must never produce a valid file.
    let mut stream = node.backup(Caller::default()).await.unwrap();
    let first = stream.recv().await.unwrap().unwrap();
    let (sender, cut) = tokio::sync::mpsc::channel(1);
    sender.send(Ok(first[..first.len() / 2].to_vec())).await.unwrap();
    drop(sender);
    let mut sealed = Vec::new();
    let result = tokio::task::spawn_blocking(move || (encrypt_stream(cut, &secret(), &mut sealed), sealed));
    let (result, sealed) = result.await.unwrap();
    assert!(result.is_err());
    std::fs::write(&path, sealed).unwrap();
    assert!(inspect(&path, &BackupSecret::Passphrase("correct horse battery".into()), None).is_err());
    node.shutdown().await;
}
