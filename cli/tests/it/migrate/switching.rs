//! `migrate sync`, `compare` and `back`.

use std::time::UNIX_EPOCH;

use serde_json::json;
use tessera_client::{CheckRequest, Method, Verdict};

use super::fixture::{Migration, text};

async fn accepts(migration: &Migration, serial: &str, password: &str) -> bool {
    matches!(
        migration.client.check_s(&CheckRequest::serial(serial, password)).await.unwrap(),
        Verdict::Accepted { .. }
    )
}

#[tokio::test]
async fn sync_only_raises_counters_and_compare_finds_differences() {
    let migration = Migration::start_without_servers("linotp").await;
    migration.run();
    migration.old.update_token("OATH0001", "LinOtpCount = 7").await;
    migration.old.update_token("OATH0012", "LinOtpCount = 303").await;
    assert!(migration.accepts("OATH0012", 304).await);
    assert_eq!(migration.migrate_ok(&["compare"])["behind"], 1);
    migration.migrate_ok(&["sync"]);
    for (serial, next) in [("OATH0001", 7), ("OATH0012", 305)] {
        assert!(!migration.accepts(serial, next - 1).await, "{serial}");
        assert!(migration.accepts(serial, next).await, "{serial}");
    }

    let other_seed =
        "(LinOtpKeyEnc, LinOtpKeyIV) = (SELECT LinOtpKeyEnc, LinOtpKeyIV FROM Token WHERE LinOtpTokenId = 1)";
    migration.old.update_token("OATH0004", other_seed).await;
    migration.old.update_token("OATH0005", "LinOtpTokenSerialnumber = 'NEW'").await;
    migration.old.update_token("OATH0002", "LinOtpUserid = '1005'").await;
    let (output, error) = migration.migrate(&["compare"]);
    let expected = json!({
        "NEW": "missing in Tessera",
        "OATH0002": "differs in owner",
        "OATH0004": "differs in seed",
        "OATH0005": "deleted or unreadable on the old server",
    });
    assert_eq!(output["errors"], expected);
    assert!(error.is_some());
    assert!(migration.migrate(&["sync"]).1.unwrap().contains("token:OATH0005"));
}

#[tokio::test]
async fn the_statements_of_back_invalidate_the_otps_used_in_tessera() {
    for (name, counter, pin) in
        [("linotp", "LinOtpCount", "LinOtpPinHash"), ("privacyidea", "count", "pin_hash")]
    {
        let mut migration = Migration::start_without_servers(name).await;
        let serials = ["OATH0001", "OATH0008", "TOTP0001"];
        for serial in serials {
            // PINs do not matter here, and Argon2 is slow.
            migration.old.update_token(serial, &format!("{counter} = 1, {pin} = ''")).await;
            migration.old.expected["tokens"][serial]["pin"] = json!("");
        }
        migration.run();
        let step = UNIX_EPOCH.elapsed().unwrap().as_secs() / 30;
        for (serial, counter) in serials.into_iter().zip([5, 2, step]) {
            assert!(migration.accepts(serial, counter).await, "{name} {serial}");
        }
        migration.client.call(Method::Post, "/admin/remove", &[("serial", "OATH0004")]).await.unwrap();
        let output = migration.migrate_ok(&["back", "--sql=back.sql"]);
        assert_eq!(output["counters"], 3);
        assert_eq!(output["changes"]["OATH0004"], "deleted in Tessera");

        migration.old.update_token("OATH0008", &format!("{counter} = 9")).await;
        migration.old.execute(&std::fs::read_to_string(migration.old.path("back.sql")).unwrap()).await;
        let tokens = migration.old.read().await.tokens;
        let next =
            |serial: &str| tokens.iter().find(|token| token.serial == serial).unwrap().usage.next_counter;
        assert_eq!(serials.map(next), [6, 9, step + 1], "{name}");
    }
}

#[tokio::test]
async fn single_use_credentials_are_used_up_on_both_servers() {
    let migration = Migration::start_without_servers("privacyidea").await;
    // The SHA-256 of 111111 and 222222, each followed by its salt.
    let tans =
        "DELETE FROM tokeninfo WHERE Key LIKE 'tan.tan%'; INSERT INTO tokeninfo (token_id, Key, Value) VALUES
        (31, 'tan.tan0', 'aa:ed1dad90cc277aa80dc86163ded41fc0ba1b1d46d1431845af2cbaca5841d12c'),
        (31, 'tan.tan1', 'bb:fb09273f650842e22f4cc163819cb88f9d15a70dadf2b6a9eedbc1d14976f1c1')";
    migration.old.execute(tans).await;
    migration.old.update_token("PITN0001", "pin_hash = '', otplen = 6").await;
    migration.run();

    // privacyIDEA deletes a registration token when it is used.
    migration.old.execute("PRAGMA foreign_keys = OFF; DELETE FROM token WHERE serial = 'REG0001'").await;
    migration.migrate_ok(&["sync", "--accept=all"]);
    let code = text(&migration.old.expected["tokens"]["REG0001"]["password"]);
    assert!(!accepts(&migration, "REG0001", code).await);
    migration.migrate_ok(&["compare"]);
    migration.client.call(Method::Post, "/admin/enable", &[("serial", "REG0001")]).await.unwrap();
    assert!(accepts(&migration, "REG0001", code).await);

    let tans_after_back = async || {
        migration.migrate_ok(&["back", "--sql=back.sql"]);
        migration.old.execute(&std::fs::read_to_string(migration.old.path("back.sql")).unwrap()).await;
        let tokens = migration.old.read().await.tokens;
        let list = tokens.into_iter().find(|token| token.serial == "PITN0001").unwrap().seed.unwrap();
        ["aa:", "bb:"].map(|salt| list.expose().contains(salt))
    };
    assert!(accepts(&migration, "PITN0001", "111111").await);
    assert_eq!(tans_after_back().await, [false, true]);
    migration.client.call(Method::Post, "/admin/remove", &[("serial", "PITN0001")]).await.unwrap();
    assert_eq!(tans_after_back().await, [false, false]);
}
