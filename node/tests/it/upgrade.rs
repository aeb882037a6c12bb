//! Tests that a node can open data stored by an earlier version.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use tessera_core::record::{FORMAT_LEVEL, Key, Record, TokenV1};
use tessera_core::state::{StateRead, level_of};
use tessera_core::upgrade::{AFTER_RISE, BEFORE_SERVING};
use tessera_node::Node;
use tessera_node::config::testing::{configuration, single_node_config};

use crate::start::{TEST_TIMEOUT, start, wait_until_ready};

/// Golden data directory and key of one node, written by version 0.1.0. The realms `office` (the default) and
/// `branch` have the same users; each token is named after how it was set up:
///
/// | token | created with | realms |
/// |---|---|---|
/// | `DEFAULT` | `admin/init user=alice` | both |
/// | `NAMED` | `admin/init user=alice realm=branch` | both |
/// | `ASSIGNED` | `admin/init`, then `admin/assign user=bob@branch` | both |
/// | `CHOSEN` | `admin/init user=alice`, then `admin/tokenrealm realms=branch,office` | both |
/// | `FREE` | `admin/init realm=branch` | `branch` |
/// | `REMOTE` | `admin/init type=remote` with a password in `remote.server` | none |
///
/// The policy `elsewhere` has the same password in its `forward_server`.
const LEVEL_1_ARCHIVE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/level-1.tar.gz");

const URL_PASSWORD: &str = "rot13";

fn unpack(dir: &Path) {
    single_node_config(dir).unwrap();
    let status = Command::new("tar").arg("-xzf").arg(LEVEL_1_ARCHIVE).arg("-C").arg(dir).status();
    assert!(
        status.is_ok_and(|status| status.success()),
        "this test needs tar and gzip: run `./test servers`"
    );
}

fn tokens(node: &Node) -> BTreeMap<String, Arc<TokenV1>> {
    let state = node.store().view();
    let mut tokens = BTreeMap::new();
    state.scan(&Key::Token("".into()), &mut |key, slot| {
        if let (Key::Token(serial), Record::Token(token)) = (key, &slot.record) {
            tokens.insert(serial.to_string(), token.clone());
        }
        std::ops::ControlFlow::Continue(())
    });
    tokens
}

/// Returns the two stored values that contain the remote URL: the token's info and the policy's action.
fn urls(node: &Node) -> [String; 2] {
    let state = node.store().view();
    let Some(Record::Policy(policy)) = state.record(&Key::Policy("elsewhere".into())).map(|slot| slot.record)
    else {
        panic!("the policy is gone");
    };
    let token = tokens(node).remove("REMOTE");
    [format!("{:?}", token.map(|token| token.info.clone())), policy.action.to_string()]
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: needs tar and gzip"]
async fn migrates_version_0_1_data_without_other_changes() {
    let dir = tempfile::tempdir().unwrap();
    unpack(dir.path());
    let node = start(configuration(dir.path()).unwrap()).await.unwrap();
    let before = tokens(&node);
    assert!(urls(&node).iter().all(|url| url.contains(URL_PASSWORD)), "{:?}", urls(&node));
    wait_until_ready(&node).await;
    assert!(BEFORE_SERVING.iter().all(|conversion| conversion.is_done(&*node.store().view())));
    let migration_done = async {
        while !AFTER_RISE.iter().all(|conversion| conversion.is_done(&*node.store().view())) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, migration_done).await.unwrap();
    assert_eq!(level_of(&*node.store().view()), FORMAT_LEVEL);

    let after = tokens(&node);
    let realms =
        |token: &TokenV1| token.realms.iter().map(|realm| realm.as_str()).collect::<Vec<_>>().join(" ");
    let both = "branch office";
    assert_eq!((before.len(), after.len()), (6, 6));
    for (serial, stored, migration_done) in [
        ("ASSIGNED", both, "branch"),
        ("CHOSEN", both, both),
        ("DEFAULT", both, "office"),
        ("FREE", "branch", "branch"),
        ("NAMED", both, "branch"),
        ("REMOTE", "", ""),
    ] {
        assert_eq!([realms(&before[serial]), realms(&after[serial])], [stored, migration_done], "{serial}");
    }
    for (serial, token) in after.iter().filter(|(serial, _)| *serial != "REMOTE") {
        let old = TokenV1 { realms: token.realms.clone(), ..TokenV1::clone(&before[serial]) };
        assert_eq!(**token, old, "{serial}");
    }
    for url in urls(&node) {
        assert!(url.contains("login.example.com") && !url.contains(URL_PASSWORD), "{url}");
    }

    let audit_log = node.audit_log().await.unwrap();
    let mut audited = Vec::new();
    for (_, row) in audit_log.rows_with_hashes(1, 1000).await.unwrap() {
        if let tessera_core::audit::AuditLogRow::Audit(row) = row
            && &*row.action == "upgrade"
        {
            assert!(row.success, "{row:?}");
            if row.serial.is_empty() {
                assert!(row.action_detail.starts_with("added application linotp"), "{row:?}");
            } else {
                assert!(row.action_detail.starts_with("removed from realms"), "{row:?}");
                audited.push(row.serial.to_string());
            }
        }
    }
    audited.sort();
    assert_eq!(audited, ["ASSIGNED", "DEFAULT", "NAMED"]);
    node.shutdown().await;
}
