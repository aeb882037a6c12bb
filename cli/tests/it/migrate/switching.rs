//! `migrate sync`, `compare` and `back`.

use std::time::UNIX_EPOCH;

use serde_json::json;
use tessera_client::Method;

use super::fixture::Migration;

#[tokio::test]
async fn mg40_mg41_mg44_sync_only_raises_counters_and_compare_finds_differences() {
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
async fn mg45_the_statements_of_back_invalidate_the_otps_used_in_tessera() {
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
