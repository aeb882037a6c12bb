//! End-to-end tests of `tessera backup`: back up a running three-node cluster, then restore it into new clusters.

use std::fs;
use std::path::Path;
use std::time::Instant;

use crate::dev_cluster::{DevCluster, enroll, for_each_token, serial, try_login};
use crate::support::{stderr, tessera};

/// Runs `work` and prints how long it took.
#[expect(clippy::print_stdout, reason = "the test prints its measurements")]
fn timed<T>(description: &str, work: impl FnOnce() -> T) -> T {
    let started = Instant::now();
    let result = work();
    println!("{description}: {} ms", started.elapsed().as_millis());
    result
}

/// Returns how many of a token's OTPs were used before the backup.
const fn used_otp_count(number: usize) -> usize {
    number % 4
}

/// Creates a stopped cluster with empty data directories and another cluster's key.
pub(crate) fn empty_cluster(temp: &Path, name: &str, nodes: u16, key_source: &DevCluster) -> DevCluster {
    let mut env = DevCluster::start(temp, name, nodes);
    env.stop();
    for id in 1..=nodes {
        fs::remove_dir_all(env.directory.join(format!("node-{id}/data"))).unwrap();
    }
    fs::copy(key_source.path("cluster.key"), env.path("cluster.key")).unwrap();
    env
}

#[test]
fn a_dash_never_becomes_a_file() {
    let temp = tempfile::tempdir().unwrap();
    for command in [
        "backup create - --backup-key key",
        "backup new-key -",
        "key new -",
        "audit export -",
        "token export -o -",
    ] {
        let arguments: Vec<_> = command.split(' ').collect();
        let output = tessera(&arguments).current_dir(&temp).output().unwrap();
        assert!(!output.status.success() && stderr(&output).contains("expected a file name"), "{command}");
    }
    assert_eq!(fs::read_dir(&temp).unwrap().count(), 0);
}

#[test]
fn a_live_backup_restores_into_a_new_cluster() {
    back_up_and_restore(24);
}

mod long {
    /// `TESSERA_BACKUP_TOKENS` sets another size, for measurements.
    #[test]
    #[ignore = "long: hundreds of logins"]
    fn a_backup_of_many_tokens_restores_into_a_new_cluster() {
        super::back_up_and_restore(
            std::env::var("TESSERA_BACKUP_TOKENS").map_or(200, |text| text.parse().unwrap()),
        );
    }
}

#[expect(clippy::print_stdout, reason = "the test prints its measurements")]
fn back_up_and_restore(tokens: usize) {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let temp = tempfile::tempdir().unwrap();
    let mut source = DevCluster::start(temp.path(), "source", 3);
    let client = runtime.block_on(source.client());
    runtime.block_on(async {
        enroll(&client, tokens).await;
        for_each_token(&client, tokens, |client, number| async move {
            for counter in 0..used_otp_count(number) {
                assert!(try_login(&client, number, counter).await, "{} at {counter}", serial(number));
            }
        })
        .await;
    });
    let (key, file) = (source.path("backup.key"), source.path("tessera.backup"));
    source.run_ok(&["backup", "new-key", &key]);
    timed("create", || source.run_ok(&["backup", "create", &file, "--backup-key", &key]));
    println!("{tokens} tokens: {} bytes", fs::metadata(&file).unwrap().len());
    let old_session = client.session().unwrap();
    runtime.block_on(async { assert!(try_login(&client, 0, used_otp_count(0)).await, "after the backup") });

    let cluster_key = source.path("cluster.key");
    let verify = ["backup", "verify", &file, "--backup-key", &key, "--cluster-key", &cluster_key];
    let content = timed("verify", || source.run_for_json(&verify));
    assert_eq!(content["counts"]["tokens"], tokens);
    assert_eq!((&content["keys"][0]["id"], &content["keys"][0]["opened"]), (&1.into(), &true.into()));
    assert_eq!(content["keys"][0]["pins"], tokens);
    let output = source.run_ok(&["key", "show", &cluster_key]);
    assert!(output.contains(content["keys"][0]["check"].as_str().unwrap()), "{output}");
    let bytes = fs::read(&file).unwrap();
    assert!(!bytes.windows(4).any(|window| window == b"HOTP"), "serials are readable in the file");

    let restore = |config: &str, extra_args: &[&str]| -> Vec<String> {
        let base_args = ["backup", "restore", &file, "--backup-key", &key, "--config", config];
        base_args.iter().chain(extra_args).map(|text| (*text).to_owned()).collect()
    };
    let same_cluster_args = restore(&source.path("node-1/node.toml"), &[]);
    let message = source.run_expecting_failure(&as_arguments(&same_cluster_args));
    assert!(message.contains("the cluster that the backup was taken from"), "{message}");

    let mut target = empty_cluster(temp.path(), "target", 3, &source);
    let arguments = restore(&target.path("node-1/node.toml"), &["--advance-counters", "0"]);
    let report = timed("restore", || target.run_for_json(&as_arguments(&arguments)));
    assert_eq!(report["from_cluster"], content["cluster"]);
    assert_ne!(report["cluster"], content["cluster"]);
    let message = target.run_expecting_failure(&as_arguments(&arguments));
    assert!(message.contains("is not empty"), "{message}");
    timed("start of three nodes", || target.resume());
    runtime.block_on(async {
        let stale = target.client().await;
        stale.set_session(Some(old_session));
        assert!(stale.run(&tessera_client::GetKeyStatus).await.is_err(), "old sessions must be rejected");
        let client = target.client().await;
        for_each_token(&client, tokens, |client, number| async move {
            let next = used_otp_count(number);
            if next > 0 {
                assert!(!try_login(&client, number, next - 1).await, "{} before the backup", serial(number));
            }
            assert!(try_login(&client, number, next).await, "{} next", serial(number));
            assert!(!try_login(&client, number, next).await, "{} twice", serial(number));
        })
        .await;
    });
    source.stop();
    target.stop();
    restore_with_advanced_counters(&runtime, temp.path(), &source, tokens, &restore);
}

fn as_arguments(list: &[String]) -> Vec<&str> {
    list.iter().map(String::as_str).collect()
}

/// By default, OTPs used after the backup are not accepted again.
fn restore_with_advanced_counters(
    runtime: &tokio::runtime::Runtime,
    temp: &Path,
    source: &DevCluster,
    tokens: usize,
    restore: &dyn Fn(&str, &[&str]) -> Vec<String>,
) {
    let mut advanced = empty_cluster(temp, "careful", 1, source);
    let arguments = restore(&advanced.path("node-1/node.toml"), &[]);
    let report = advanced.run_for_json(&as_arguments(&arguments));
    assert_eq!(report["advanced"], tokens);
    advanced.resume();
    runtime.block_on(async {
        let client = advanced.client().await;
        for number in 0..4 {
            let next = used_otp_count(number);
            assert!(!try_login(&client, number, next).await, "{} may have been used", serial(number));
            assert!(try_login(&client, number, next + 10).await, "{}", serial(number));
        }
    });
    advanced.stop();
}

#[test]
fn corrupt_files_and_wrong_secrets_are_rejected_with_a_reason() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let temp = tempfile::tempdir().unwrap();
    let mut env = DevCluster::start(temp.path(), "source", 1);
    runtime.block_on(async { enroll(&env.client().await, 5).await });
    let (passphrase, wrong) = (env.path("passphrase"), env.path("wrong"));
    let file = env.path("tessera.backup");
    for (path, text) in [(&passphrase, "correct horse battery\n"), (&wrong, "correct horse batterz\n")] {
        write_private(path, text.as_bytes());
    }
    let create = ["backup", "create", &file, "--passphrase-file", &passphrase];
    env.run_ok(&create);
    let message = env.run_expecting_failure(&create);
    assert!(message.contains("exists"), "an existing file must never be overwritten: {message}");
    env.run_ok(&["backup", "verify", &file, "--passphrase-file", &passphrase]);
    let message = env.run_expecting_failure(&["backup", "verify", &file, "--passphrase-file", &wrong]);
    assert!(message.contains("wrong passphrase"), "{message}");

    let bytes = fs::read(&file).unwrap();
    let corrupt_backup = env.path("damaged.backup");
    let mut flipped = bytes.clone();
    flipped[1000] ^= 1;
    for (content, text) in [
        (flipped, "is corrupt"),
        (bytes[..bytes.len() - 40].to_vec(), "corrupt or truncated"),
        (bytes[..60].to_vec(), "not a Tessera backup"),
        (b"something else".to_vec(), "not a Tessera backup"),
    ] {
        fs::write(&corrupt_backup, content).unwrap();
        let message = env.run_expecting_failure(&[
            "backup",
            "verify",
            &corrupt_backup,
            "--passphrase-file",
            &passphrase,
        ]);
        assert!(message.contains(text), "{message}");
    }

    write_private(&wrong, b"short\n");
    let other = env.path("other.backup");
    let message = env.run_expecting_failure(&["backup", "create", &other, "--passphrase-file", &wrong]);
    assert!(message.contains("at least 12 characters"), "{message}");
    assert!(!Path::new(&other).exists() && !Path::new(&format!("{other}.part")).exists());

    let (backup_key, cluster_key) = (env.path("backup.key"), env.path("cluster.key"));
    env.run_ok(&["backup", "new-key", &backup_key]);
    let create =
        ["backup", "create", &other, "--backup-key", &backup_key, "--include-cluster-key", &cluster_key];
    env.run_ok(&create);
    let content = env.run_for_json(&["backup", "verify", &other, "--backup-key", &backup_key]);
    assert_eq!((&content["included_keys"][0], &content["keys"][0]["opened"]), (&1.into(), &true.into()));
    env.stop();
    restore_with_included_key(temp.path(), &env, &other, &backup_key);
}

/// Checks that a missing cluster key file is restored from the backup.
fn restore_with_included_key(temp: &Path, source: &DevCluster, file: &str, backup_key: &str) {
    let mut target = empty_cluster(temp, "target", 1, source);
    let key_file = target.path("cluster.key");
    let config = target.path("node-1/node.toml");
    let restore = ["backup", "restore", file, "--backup-key", backup_key, "--config", &config];
    fs::remove_file(&key_file).unwrap();
    target.run_ok(&["key", "new", &key_file]);
    let message = target.run_expecting_failure(&restore);
    assert!(message.contains("does not match the backup"), "{message}");
    fs::remove_file(&key_file).unwrap();
    assert_eq!(target.run_for_json(&restore)["wrote_key_file"], true);
    target.resume();
    let status = target.run_for_json(&["key", "status"]);
    assert_eq!((&status["current"], &status["keys"][0]["pins"]), (&1.into(), &5.into()));
    target.stop();
}

fn write_private(path: &str, content: &[u8]) {
    use std::os::unix::fs::PermissionsExt as _;
    fs::write(path, content).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o600)).unwrap();
}

#[test]
fn retention_deletes_only_older_good_backups_of_the_same_cluster() {
    let temp = tempfile::tempdir().unwrap();
    let [ours, theirs] = ["ours", "theirs"].map(|name| DevCluster::start(temp.path(), name, 1));
    let [directory, key, other_key] = ["backups", "backup.key", "other.key"].map(|name| ours.path(name));
    fs::create_dir(&directory).unwrap();
    ours.run_ok(&["backup", "new-key", &key]);
    ours.run_ok(&["backup", "new-key", &other_key]);
    let dated = |year: u32| format!("{directory}/tessera-{year}0101T000000Z.backup");
    let create = |cluster: &DevCluster, path: String, key: &str| {
        cluster.run_ok(&["backup", "create", &path, "--backup-key", key]);
        path
    };
    let exists = |path: &String| fs::symlink_metadata(path).is_ok();

    let named_by_hand = create(&ours, format!("{directory}/tessera-before-upgrade-Z.backup"), &key);
    let [wrong_clock, previous, truncated] = [2999, 2001, 2002].map(|year| create(&ours, dated(year), &key));
    let bytes = fs::read(&truncated).unwrap();
    fs::write(&truncated, &bytes[..bytes.len() - 1]).unwrap();
    let (link, subdirectory) = (dated(1990), dated(1991));
    std::os::unix::fs::symlink(&named_by_hand, &link).unwrap();
    fs::create_dir(&subdirectory).unwrap();
    let [abandoned, in_progress] = [1992, 1993].map(|year| format!("{}.part", dated(year)));
    fs::File::create(&abandoned).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    fs::write(&in_progress, "").unwrap();
    let mut untouched = vec![named_by_hand, truncated, link, subdirectory, in_progress];
    untouched.extend([create(&theirs, dated(1994), &key), create(&ours, dated(1995), &other_key)]);

    let back_up = |keep: &str| {
        let summary =
            ours.run_for_json(&["backup", "create", &directory, "--backup-key", &key, "--keep", keep]);
        summary["file"].as_str().unwrap().to_owned()
    };
    let first = back_up("2");
    assert_eq!([&first, &previous, &wrong_clock, &abandoned].map(exists), [true, true, false, false]);
    let second = back_up("1");
    assert_eq!([&second, &first, &previous].map(exists), [true, false, false]);
    for path in &untouched {
        assert!(exists(path), "{path}");
    }
}
